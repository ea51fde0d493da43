/**
 * Members of groups that are always there, without the code of the applications: what `flotilla member` runs. They vote
 * and lead like all members, and keep the log and copies of snapshots (`machine/stateless-machine.ts`).
 */
import { RaftError } from '../errors.ts';
import type { Group } from '../group/group.ts';
import type { GroupStatus } from '../group/status.ts';
import type { Host } from '../host/host.ts';
import type { OpeningOptions } from '../host/opening-options.ts';
import { accessKindOf } from '../identity/derived-keys.ts';
import { decodeInvites, type Invite } from '../identity/invite.ts';
import type { PeerStatus } from '../member/peer-reports.ts';
import type { GroupId } from '../ids.ts';
import { anyMachine } from '../machine/stateless-machine.ts';
import { anyVersion } from '../machine/log-command.ts';
import type { GroupRecord } from '../storage/database.ts';

/** What happens to a member, for a log. */
export type AlwaysOnEvent =
  | ({ readonly event: 'status'; readonly group: string } & GroupSummary)
  /** The group had lost its majority, and was begun anew from another member: this one follows. */
  | { readonly event: 'recovered'; readonly group: string; readonly message: string }
  | { readonly event: 'stopped'; readonly group: string; readonly code: string; readonly message: string };

export interface GroupSummary {
  readonly role: 'joining' | 'learner' | 'voter' | 'leader';
  readonly members: number;
  /** How many of the members vote. */
  readonly voters: number;
  /** Other members that are linked to this one. */
  readonly connected: number;
  /** Why the group cannot commit now, why this member stores nothing, or why the log grows; null when all is well. */
  readonly problem: string | null;
}

export type AnyGroup = Group<null, never, null>;

/** How long this member waits before it asks for the leadership again, in milliseconds. */
const askAgainMs = 10_000;

/** The most time for each step of handing over, in milliseconds. */
const handOverMs = 2000;

/** Nothing reads the history of commands here. */
export const withoutHistory: OpeningOptions<unknown> = { settings: { history: { commands: 1, bytes: 0 } } };

export class AlwaysOn {
  readonly #host: Host;
  readonly #report: (event: AlwaysOnEvent) => void;
  readonly #groups = new Set<AnyGroup>();
  readonly #timers = new Set<ReturnType<typeof setTimeout>>();
  /** Resolves when the last group has stopped for good, or everything is closed. */
  readonly ended: Promise<void>;
  #end: () => void = () => undefined;
  /** Groups that are being opened, so that closing can wait for them. */
  readonly #opening = new Set<Promise<void>>();
  #closing: Promise<void> | null = null;
  /** Whether the members stay the leaders of their groups when they close, instead of transferring leadership. */
  #keepsVote = false;

  private constructor(host: Host, report: (event: AlwaysOnEvent) => void) {
    this.#host = host;
    this.#report = report;
    this.ended = new Promise((resolve) => (this.#end = resolve));
  }

  /**
   * Opens the members that the host has stored, and joins the groups of the invites.
   * @param host is closed with the members, or if this call fails
   * @param invites texts with one or more
   * @param report gets what happens to the members from now on
   * @param ending closes the members, also while they are being opened
   * @throws RaftError INVALID_INVITE, INVALID_ARGUMENT without any group, STORAGE_FAILED, STORAGE_CORRUPT
   */
  static async start(
    host: Host,
    invites: readonly string[],
    report: (event: AlwaysOnEvent) => void,
    ending: AbortSignal = new AbortController().signal,
    keepsVote = false,
  ): Promise<AlwaysOn> {
    const members = new AlwaysOn(host, report);
    members.#keepsVote = keepsVote;
    const close = (): void => void members.close();
    ending.addEventListener('abort', close, { once: true });
    if (ending.aborted) close();
    try {
      await members.#while(members.#open(invites.flatMap(decodeInvites)));
    } catch (error) {
      if (members.#closing === null) {
        host.close();
        throw error;
      }
    }
    return members;
  }

  #while(opening: Promise<void>): Promise<void> {
    this.#opening.add(opening);
    const forget = (): void => void this.#opening.delete(opening);
    opening.then(forget, forget);
    return opening;
  }

  get #isClosing(): boolean {
    return this.#closing !== null;
  }

  async #open(invites: readonly Invite[]): Promise<void> {
    if (invites.some(({ access }) => accessKindOf(access) !== 'full')) {
      throw new RaftError(
        'INVALID_INVITE',
        'a read-only invite cannot be used for a voter: use an invite with write access',
      );
    }
    const known = await this.#host.groups();
    if (known.length + invites.length === 0) {
      throw new RaftError('INVALID_ARGUMENT', 'no group is stored yet: pass an invite');
    }
    for (const invite of invites) {
      if (this.#isClosing) return;
      this.#add(await this.#host.join(anyMachine, invite, withoutHistory));
    }
    const invited = new Set(invites.map(({ group }) => group));
    for (const record of known) {
      if (this.#isClosing) return;
      if (!invited.has(record.group)) await this.#reopen(record);
    }
    if (this.#groups.size === 0) throw new RaftError('STORAGE_FAILED', 'none of the groups could be opened');
  }

  /** The groups that have not stopped. */
  get groups(): readonly AnyGroup[] {
    return [...this.#groups];
  }

  /** A damaged group must not keep the others from running. */
  async #reopen(record: GroupRecord): Promise<void> {
    try {
      this.#add(await this.#host.open(anyMachine, record, withoutHistory));
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#stopped(record.group, error);
    }
  }

  #stopped(group: GroupId, { code, message }: RaftError): void {
    this.#report({ event: 'stopped', group, code, message });
  }

  /** A member whose group was begun anew goes on in the later one as soon as it is opened again. */
  async #follow(group: GroupId): Promise<void> {
    const record = (await this.#host.groups()).find((known) => known.group === group);
    if (record !== undefined && !this.#isClosing) await this.#reopen(record);
  }

  #endIfUnused(): void {
    if (this.#groups.size === 0 && this.#opening.size === 0) this.#end();
  }

  #add(group: AnyGroup): void {
    this.#groups.add(group);
    let last = '';
    let mayAsk = true;
    const look = (): void => {
      const status = group.status();
      if (status.stopped !== null) return;
      const summary = summaryOf(status);
      const text = JSON.stringify(summary);
      if (text !== last) this.#report({ event: 'status', group: group.id, ...summary });
      last = text;
      if (!mayAsk || this.#isClosing || !shouldLead(status)) return;
      mayAsk = false;
      group.members.transferLeadership(group.memberId, { timeoutMs: askAgainMs }).catch(() => undefined);
      const timer = setTimeout(() => {
        this.#timers.delete(timer);
        mayAsk = true;
        if (this.#groups.has(group)) look();
      }, askAgainMs);
      this.#timers.add(timer);
    };
    group.on('status', look);
    group.on('stopped', (reason) => {
      if (!this.#groups.delete(group)) return;
      if (reason.code === 'RECOVERED') {
        this.#report({ event: 'recovered', group: group.id, message: reason.message });
        const end = (): void => this.#endIfUnused();
        this.#while(this.#follow(group.id)).then(end, end);
      } else {
        this.#stopped(group.id, reason);
        this.#endIfUnused();
      }
    });
    look();
  }

  /** Leaves all groups politely, also those that are being opened, and closes the host. What it has stored stays. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    for (const timer of this.#timers) clearTimeout(timer);
    const handOverAll = async (): Promise<void> => {
      const groups = [...this.#groups];
      this.#groups.clear();
      if (!this.#keepsVote) await Promise.all(groups.map((group) => handOver(group).catch(() => undefined)));
    };
    await Promise.all([handOverAll(), Promise.allSettled(this.#opening).then(handOverAll)]);
    this.#host.close();
    this.#end();
  }
}

/**
 * Hands the leadership over, and waits until the next leader has committed in its term: only then can that one of two
 * go on alone (W1). Returns false when no other voter is there. Then it takes the votes of those that are gone, since
 * after a restart it would wait for them.
 */
export async function handOver(group: AnyGroup): Promise<boolean> {
  const status = group.status();
  const successor = votersOf(status).find(({ isSelf, connected }) => !isSelf && connected);
  if (successor === undefined) {
    const absent = status.member.role === 'leader' ? votersOf(status).filter(({ isSelf }) => !isSelf) : [];
    for (const { id } of absent) await group.members.demote(id, { timeoutMs: handOverMs });
    return false;
  }
  await group.barrier({ timeoutMs: handOverMs });
  // It may have begun to lead just now.
  while (group.status().member.role === 'leader') {
    await group.members.transferLeadership(successor.id, { timeoutMs: handOverMs });
    await group.barrier({ timeoutMs: handOverMs });
  }
  return true;
}

/**
 * Of two voters, only the leader is missed when it vanishes (W1). A browser vanishes more often than this process, so
 * this process asks for the leadership. In larger groups it does not matter who leads.
 * @param isHub every browser reaches this member, and not every browser each other: then it should always lead
 */
export function shouldLead(status: GroupStatus, isHub = false): boolean {
  const voters = votersOf(status);
  if (!voters.some(({ isSelf }) => isSelf) || (voters.length !== 2 && !isHub)) return false;
  const leader = voters.find(({ id, isSelf }) => !isSelf && id === status.member.leader);
  return leader !== undefined && leader.connected && leader.machineVersion !== anyVersion;
}

const votersOf = ({ member }: GroupStatus): readonly PeerStatus[] =>
  member.members.filter(({ kind }) => kind === 'voter');

function summaryOf(status: GroupStatus): GroupSummary {
  const { phase, member, link, noLeader, storageProblem } = status;
  const kind = member.members.find(({ isSelf }) => isSelf)?.kind;
  const role = member.role === 'leader' ? 'leader' : kind === 'voter' ? 'voter' : 'learner';
  return {
    role: phase === 'joining' ? 'joining' : role,
    members: member.members.length,
    voters: votersOf(status).length,
    connected: link.connected.length,
    problem: storageProblem ?? noLeader ?? member.snapshotError?.message ?? null,
  };
}
