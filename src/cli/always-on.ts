/**
 * The always-on members that `flotilla member` runs. They are log-only members: they vote and can lead, and store the
 * log and snapshots from other members, but do not run the application's machine (`stateless-machine.ts`).
 */
import { scoped, type ScopedClock } from '../clock.ts';
import { RaftError } from '../errors.ts';
import type { GroupStatus } from '../group/status.ts';
import type { Host } from '../host/host.ts';
import type { TimingOptions } from '../member/timing-option.ts';
import { accessKindOf } from '../identity/derived-keys.ts';
import { decodeInvites, type DecodedInvite } from '../identity/invite.ts';
import type { GroupId } from '../ids.ts';
import { statelessMachine } from '../machine/define/stateless-machine.ts';
import type { GroupRecord } from '../storage/database.ts';
import {
  type LogOnlyGroup,
  demotedRetryMs,
  handOver,
  isRefusedAsDemoted,
  shouldLead,
  votersOf,
  withoutHistory,
} from '../server/hosting/groups/leadership.ts';

/** An event of an always-on member, to be logged. */
export type AlwaysOnEvent =
  | ({ readonly event: 'status'; readonly group: string } & GroupSummary)
  /** Another member has force-recovered the group. This member rejoins in the new generation. */
  | { readonly event: 'recovered'; readonly group: string; readonly message: string }
  | { readonly event: 'stopped'; readonly group: string; readonly code: string; readonly message: string };

export interface GroupSummary {
  readonly role: 'joining' | 'learner' | 'voter' | 'leader';
  readonly members: number;
  /** The number of members that are voters. */
  readonly voters: number;
  /** The number of other members that are connected to this one. */
  readonly connected: number;
  /** Describes a storage failure, a missing leader, or a snapshot failure that prevents compaction. Null if healthy. */
  readonly problem: string | null;
}

/** The timeout of a request for leadership, and the delay before the next one, in milliseconds. */
const leadershipRetryMs = 10_000;

export class AlwaysOn {
  readonly #host: Host;
  readonly #report: (event: AlwaysOnEvent) => void;
  readonly #groups = new Set<LogOnlyGroup>();
  readonly #clock: ScopedClock;
  readonly #end = Promise.withResolvers<void>();
  /** Resolves when the last group has stopped permanently, or when `close` has completed. */
  readonly ended: Promise<void> = this.#end.promise;
  /** The pending operations that open groups. `close` waits for them. */
  readonly #opening = new Set<Promise<void>>();
  #closing: Promise<void> | null = null;
  /** Whether the members stay the leaders of their groups when they close, instead of transferring leadership. */
  #keepsVote = true;
  #options = withoutHistory;

  private constructor(host: Host, report: (event: AlwaysOnEvent) => void) {
    this.#host = host;
    this.#clock = scoped(host.internals().groups.platform.clock);
    this.#report = report;
  }

  /**
   * Joins the groups of the given invites, and opens all other groups stored on the host.
   * @param host closed by `close`, or if this call fails
   * @param invites strings that each contain one or more invites
   * @param report receives the members' events
   * @param ending closes the members when aborted, even while they are still opening
   * @param keepsVote false to hand each group to a browser at `close`
   * @throws RaftError INVALID_INVITE, INVALID_ARGUMENT if there is no group, STORAGE_FAILED, STORAGE_CORRUPT
   */
  static async start(
    host: Host,
    invites: readonly string[],
    report: (event: AlwaysOnEvent) => void,
    ending: AbortSignal = new AbortController().signal,
    keepsVote = true,
    timing?: TimingOptions,
  ): Promise<AlwaysOn> {
    const members = new AlwaysOn(host, report);
    members.#keepsVote = keepsVote;
    members.#options = { ...withoutHistory, timing };
    const close = (): void => void members.close();
    ending.addEventListener('abort', close, { once: true });
    if (ending.aborted) close();
    try {
      await members.#track(members.#open(invites.flatMap(decodeInvites)));
    } catch (error) {
      if (members.#closing === null) {
        host.close();
        throw error;
      }
    }
    return members;
  }

  #track(opening: Promise<void>): Promise<void> {
    this.#opening.add(opening);
    const forget = (): void => void this.#opening.delete(opening);
    opening.then(forget, forget);
    return opening;
  }

  get #isClosing(): boolean {
    return this.#closing !== null;
  }

  async #open(invites: readonly DecodedInvite[]): Promise<void> {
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
      this.#add(await this.#host.join(statelessMachine, invite, this.#options));
    }
    const invited = new Set(invites.map(({ group }) => group));
    for (const record of known) {
      if (this.#isClosing) return;
      if (!invited.has(record.group)) await this.#reopen(record);
    }
    if (this.#groups.size === 0) throw new RaftError('STORAGE_FAILED', 'none of the groups could be opened');
  }

  /** The groups that have not stopped. */
  get groups(): readonly LogOnlyGroup[] {
    return [...this.#groups];
  }

  /** Opens a stored group. A `RaftError` is reported as an event, so that one damaged group cannot stop the others. */
  async #reopen(record: GroupRecord): Promise<void> {
    try {
      this.#add(await this.#host.open(statelessMachine, record, this.#options));
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#stopped(record.group, error);
    }
  }

  #stopped(group: GroupId, { code, message }: RaftError): void {
    this.#report({ event: 'stopped', group, code, message });
  }

  /** Reopens a group after a forced recovery, which makes its member join the new generation. */
  async #rejoin(group: GroupId): Promise<void> {
    const record = (await this.#host.groups()).find((known) => known.group === group);
    if (record !== undefined && !this.#isClosing) await this.#reopen(record);
  }

  #endIfUnused(): void {
    if (this.#groups.size === 0 && this.#opening.size === 0) this.#end.resolve();
  }

  #add(group: LogOnlyGroup): void {
    this.#groups.add(group);
    let last = '';
    let mayRequest = true;
    const onStatus = (): void => {
      const status = group.status();
      if (status.stopped !== null) return;
      const summary = summaryOf(status);
      const text = JSON.stringify(summary);
      if (text !== last) this.#report({ event: 'status', group: group.id, ...summary });
      last = text;
      if (!mayRequest || this.#isClosing || !shouldLead(status)) return;
      mayRequest = false;
      const retry = (): void => {
        mayRequest = true;
        if (this.#groups.has(group)) onStatus();
      };
      const cancelRetry = this.#clock.after(leadershipRetryMs, retry);
      group.members.transferLeadership(group.memberId, { timeoutMs: leadershipRetryMs }).catch((error: unknown) => {
        if (!isRefusedAsDemoted(error)) return;
        cancelRetry();
        this.#clock.after(demotedRetryMs, retry);
      });
    };
    group.on('status', onStatus);
    group.on('stopped', (reason) => {
      if (!this.#groups.delete(group)) return;
      if (reason.code === 'RECOVERED') {
        this.#report({ event: 'recovered', group: group.id, message: reason.message });
        const end = (): void => this.#endIfUnused();
        this.#track(this.#rejoin(group.id)).then(end, end);
      } else {
        this.#stopped(group.id, reason);
        this.#endIfUnused();
      }
    });
    onStatus();
  }

  /**
   * Shuts down gracefully: transfers leadership if `keepsVote` is false, and closes the host. Groups that are still
   * opening are included. Stored data is retained.
   */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#clock.close();
    const handOverAll = async (): Promise<void> => {
      const groups = [...this.#groups];
      this.#groups.clear();
      if (!this.#keepsVote) await Promise.all(groups.map((group) => handOver(group).catch(() => undefined)));
    };
    await Promise.all([handOverAll(), Promise.allSettled(this.#opening).then(handOverAll)]);
    this.#host.close();
    this.#end.resolve();
  }
}

function summaryOf(status: GroupStatus): GroupSummary {
  const { phase, member, link, cause, noLeader, storageProblem } = status;
  // The percentage is left out, because each change of the summary is a line in the log.
  const waiting = cause?.kind === 'loading' ? 'loading the latest data' : noLeader;
  const kind = member.members.find(({ isSelf }) => isSelf)?.kind;
  const role = member.role === 'leader' ? 'leader' : kind === 'voter' ? 'voter' : 'learner';
  return {
    role: phase === 'joining' ? 'joining' : role,
    members: member.members.length,
    voters: votersOf(status).length,
    connected: link.connected.length,
    problem: storageProblem ?? waiting ?? member.snapshotError?.message ?? null,
  };
}
