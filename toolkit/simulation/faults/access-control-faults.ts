/**
 * The simulated users of an access-controlled group. As faults, they remove each other, change roles, exceed their
 * permissions, forge commands, replay delayed commands, use leaked invites, and abandon their devices. In the
 * background, online users admit missing devices with an invite. After the faults end, all users regain write
 * permission.
 */
import { toBase64Url } from '../../../src/encoding/base64url.ts';
import { RaftError } from '../../../src/errors.ts';
import { type HostId, hostOf, type InviteId, type PersonId } from '../../../src/ids.ts';
import { decodeHeader, openedAt, type SessionId, signedMarker } from '../../../src/machine/log/log-command.ts';
import type { Invite, InviteTerms } from '../../../src/group/users.ts';
import {
  commandStatement,
  joinStatement,
  type Operation,
  type SecretName,
} from '../../../src/features/access-control/table/operations.ts';
import type { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { oddEnd, simGroup, simKeys } from '../../world/sim-access-control.ts';
import { nextBrowser, stranger } from '../checkers/authors-checker.ts';
import type { AnyGroup, AnyProcess, FaultAction, FaultContext } from './fault-context.ts';
import type { FaultKind } from './fault-kinds.ts';
import { proposeOperation, tableOf } from '../../../src/features/access-control/member/access-policy.ts';

const maintainEveryMs = 1_000;
const publicKeyBytes = 32;
/** The delays after which a leaked invite is used, in milliseconds. Some exceed the invite's expiry. */
const openedAfterMs = [1_500, 3_000, 6_000, 12_000] as const;
/** The delays after which a withheld command is delivered, in milliseconds. */
const heldBackMs = [3_000, 6_000, 9_000] as const;
const roles = ['owner', 'editor', 'reader'] as const;

interface ListedProcess {
  readonly process: AnyProcess;
  readonly table: AccessTable;
  readonly user: PersonId;
  readonly role: string;
}

/** How a forged command is signed: not at all, by the forger, by the real author, or with a non-canonical signature. */
type Signer = 'nobody' | 'liar' | 'author' | 'oddly';

export class SimulatedUsers {
  readonly #group: AnyGroup;
  /** A counter for unique names of invites, devices and secrets. */
  #names = 0;
  #turns = 0;
  #isHealing = false;

  constructor(group: AnyGroup) {
    this.#group = group;
    this.#maintain();
  }

  heal(): void {
    this.#isHealing = true;
  }

  /** Whether every running process has write permission, and at least one belongs to an owner. */
  get isRepaired(): boolean {
    const listed = this.#listed;
    const running = this.#group.processes.filter(isThere);
    const hasOwner = listed.some(({ role }) => role === 'owner');
    return listed.length === running.length && listed.every(isWriter) && hasOwner;
  }

  /**
   * The running processes that are admitted according to their own table. The order rotates on each access, because a
   * removed process may not know of its removal.
   */
  get #listed(): ListedProcess[] {
    const there = this.#group.processes.filter(isThere);
    const first = ++this.#turns % Math.max(1, there.length);
    return [...there.slice(first), ...there.slice(0, first)].flatMap((process) => {
      const table = tableOf(process.member) ?? null;
      const author = table?.authorOf(hostOf(process.id)) ?? null;
      return table === null || author === null ? [] : [{ process, table, user: author.id, role: author.role }];
    });
  }

  #maintain(): void {
    this.#group.queue.after(maintainEveryMs, () => {
      this.#admitNext();
      this.#renewSecret();
      this.#takeOver();
      if (this.#isHealing) {
        this.#bringBack();
        this.#restoreRoles();
        this.#askToJoin();
      }
      this.#maintain();
    });
  }

  /** Admits the first running device that is not in the group, creating an invite first if necessary. */
  #admitNext(): void {
    const listed = this.#listed;
    const [host] = listed;
    if (host === undefined) return;
    const isOut = (process: AnyProcess): boolean => isThere(process) && host.table.device(hostOf(process.id)) === null;
    const newcomer = this.#group.processes.find(isOut);
    if (newcomer === undefined) return;
    // A device link only adds devices to its creator, and stops working without being revoked when that user leaves.
    const isForAll = ({ endedBy, uses, until, role, isForDevice }: Invite): boolean =>
      !isForDevice && endedBy === null && uses === null && until === null && role === 'editor';
    const open = host.table.invites.find(isForAll);
    if (open === undefined) {
      const owner = listed.find(({ role }) => role === 'owner');
      this.#act(owner, { kind: 'invite', invite: this.#newInvite({}) });
    } else {
      this.#join(host, open, hostOf(newcomer.id));
    }
  }

  /**
   * P16, P17: a leader whose device was removed appends no commands until another member is a voter. As on a real host,
   * admitted processes outside the configuration ask to become learners, so that one can take over.
   */
  #askToJoin(): void {
    const { leader } = this.#group;
    if (leader === null || tableOf(leader.member)?.wasRemoved(hostOf(leader.id)) !== true) return;
    const ids = this.#listed.map(({ process }) => process.id).filter((id) => id !== leader.id);
    leader.run(() => {
      if (leader.member?.stopped === null) for (const id of ids) leader.member.admit(id, 'learner');
    });
  }

  #newInvite(terms: Partial<InviteTerms>): InviteTerms {
    const label = `i${++this.#names}`;
    const everybody = { role: 'editor', uses: null, until: null, isForDevice: false };
    return { id: inviteOf(label as HostId), label, ...everybody, ...terms };
  }

  /** Proposes a `join` through `host` for a new device, signed with the invite's key. */
  #join(host: ListedProcess | undefined, { id: invite, label }: InviteTerms, device: HostId): void {
    simKeys(label as HostId).sign(joinStatement(simGroup, { device, name: device }), (proof) => {
      this.#act(host, { kind: 'join', invite, device, name: device, proof: proof.subarray(publicKeyBytes) });
    });
  }

  /** Rotates the group secret through the leader when a rotation is due, as a real host does (P10). */
  #renewSecret(): void {
    const leader = this.#listed.find(({ process }) => process === this.#group.leader);
    if (leader?.table.isSecretDue !== true) return;
    this.#act(leader, { kind: 'secret', name: `s${++this.#names}` as SecretName });
  }

  /** Makes an editor attempt a takeover if no owner is online (P7). */
  #takeOver(): void {
    const listed = this.#listed;
    if (listed.some(({ role }) => role === 'owner')) return;
    this.#act(
      listed.find(({ role }) => role === 'editor'),
      { kind: 'take-over' },
    );
  }

  /** Starts a new member on a writer's device if no writer is online, because only writers can admit devices. */
  #bringBack(): void {
    if (this.#listed.some(isWriter)) return;
    const table = tableOf(this.#group.processes.find(isThere)?.member);
    const [writer] = table?.users.filter(isWriter) ?? [];
    const [device] = writer === undefined ? [] : (table?.devicesOf(writer.id) ?? []);
    if (device === undefined) return;
    // A member that was started earlier may still be waiting for the state.
    if (this.#group.processes.some((process) => isThere(process) && hostOf(process.id) === device)) return;
    this.#group.addProcess(`${device}.${this.#group.processes.length + 1}`).start();
  }

  /** Makes an owner promote one reader to editor, if there is a reader. */
  #restoreRoles(): void {
    const listed = this.#listed;
    const less = listed.find(({ role }) => role === 'reader');
    if (less === undefined) return;
    const owner = listed.find(({ role }) => role === 'owner');
    this.#act(owner, { kind: 'role', user: less.user, role: 'editor' });
  }

  #act(by: ListedProcess | undefined, operation: Operation): void {
    by?.process.run(() => {
      const { member } = by.process;
      if (member?.stopped !== null) return;
      try {
        proposeOperation(member, operation, () => undefined);
      } catch (error) {
        // Ignore a `RaftError`: the member has too many pending commands.
        if (!(error instanceof RaftError)) throw error;
      }
    });
  }

  readonly changes: Readonly<Partial<Record<FaultKind, FaultAction>>> = {
    'other-role': (context) =>
      this.#change(context, ({ user }) => ({ kind: 'role', user, role: pick(context, roles) ?? 'reader' })),
    expel: (context) =>
      this.#change(context, ({ user, process }) =>
        context.choose(3) > 0 ? { kind: 'remove', user } : { kind: 'remove-device', device: hostOf(process.id) },
      ),
    forge: (context) => {
      const liar = context.pick();
      const victim = context.pick();
      if (liar === null || victim === null) return null;
      const signer = pick(context, ['nobody', 'liar', 'liar', 'oddly'] as const) ?? 'nobody';
      if (signer !== 'oddly' && hostOf(liar.id) === hostOf(victim.id)) return null;
      return this.#write(liar, signer === 'oddly' ? liar : victim, victim.session, signer) ? victim : null;
    },
    'hold-back': (context) => {
      const victim = pick(context, this.#listed);
      const session = victim?.process.session ?? null;
      const owner = this.#listed.find(({ role, process }) => role === 'owner' && process !== victim?.process);
      if (victim === undefined || session === null || owner === undefined) return null;
      this.#act(owner, { kind: 'remove', user: victim.user });
      for (const milliseconds of heldBackMs) {
        context.after(milliseconds, () => {
          const since = this.#group.leader?.table?.device(hostOf(victim.process.id))?.since ?? 0;
          if (since > openedAt(session)) this.#write(victim.process, victim.process, session, 'author');
        });
      }
      return victim.process;
    },
    overreach: (context) => {
      const by = pick(context, this.#listed);
      const other = pick(context, this.#listed);
      if (by === undefined || other === undefined) return null;
      const { user, process, table } = by;
      const device = hostOf(process.id);
      const invite = pick(context, table.invites)?.id;
      const wishes: readonly Operation[] = [
        { kind: 'role', user, role: 'owner' },
        { kind: 'remove', user: other.user },
        { kind: 'take-over' },
        { kind: 'begin', users: [{ device, role: 'owner' }], invites: [] },
        { kind: 'invite', invite: this.#newInvite({ role: 'owner' }) },
        ...(invite === undefined ? [] : [{ kind: 'revoke', invite } as const]),
      ];
      this.#act(by, pick(context, wishes) ?? { kind: 'take-over' });
      return process;
    },
    'leaked-link': (context) => this.#leak(context),
    abdicate: (context) => {
      const owner = this.#listed.find(({ role }) => role === 'owner');
      if (owner === undefined) return null;
      const invite = this.#newInvite({ role: 'owner', uses: 1 });
      this.#act(owner, { kind: 'invite', invite });
      context.after(maintainEveryMs, () => this.#join(owner, invite, this.#browserOf(stranger)));
      context.after(2 * maintainEveryMs, () => {
        for (const one of this.#listed) {
          if (one.role === 'owner') this.#act(one, { kind: 'role', user: one.user, role: 'editor' });
        }
      });
      return owner.process;
    },
  };

  #change(context: FaultContext, operationOn: (other: ListedProcess) => Operation): AnyProcess | null {
    const listed = this.#listed;
    const owner = pick(
      context,
      listed.filter(({ role }) => role === 'owner'),
    );
    const other = pick(context, listed);
    if (owner === undefined || other === undefined) return null;
    this.#act(owner, operationOn(other));
    return other.process;
  }

  /** Returns a new device id for `human`. The device only redeems invites; no process runs with its key. */
  #browserOf(human: HostId): HostId {
    return `${human}${nextBrowser}${++this.#names}` as HostId;
  }

  /**
   * Creates an invite, and leaks it: its recipient or a stranger redeems it from new devices at several later times.
   */
  #leak(context: FaultContext): AnyProcess | null {
    const owner = this.#listed.find(({ role }) => role === 'owner');
    const friend = pick(context, this.#listed);
    if (owner === undefined || friend === undefined) return null;
    const isForDevice = context.choose(3) === 0;
    const wallTime = Math.floor(owner.process.clock.wallTime());
    const invite = this.#newInvite({
      role: pick(context, roles) ?? 'editor',
      uses: context.choose(2) === 0 ? 1 : null,
      until: context.choose(3) === 0 ? wallTime + 4_000 : null,
      isForDevice,
    });
    this.#act(isForDevice ? friend : owner, { kind: 'invite', invite });
    for (const milliseconds of openedAfterMs) {
      const human = context.choose(3) === 0 ? stranger : hostOf(friend.process.id);
      context.after(milliseconds, () => this.#join(this.#listed[0], invite, this.#browserOf(human)));
    }
    return friend.process;
  }

  /**
   * Sends the leader a command with the next sequence number of `session`, in the name of `author`. Returns false if it
   * cannot.
   * @param liar the process that sends the command
   */
  #write(liar: AnyProcess, author: AnyProcess, session: SessionId | null, signer: Signer): boolean {
    const { leader } = this.#group;
    const payload = payloadIn(leader);
    if (leader === null || payload === null || session === null) return false;
    const sequence = leader.sessions.last(session) + 1;
    const place = { session, sequence };
    const key = hostOf(signer === 'liar' ? liar.id : author.id);
    let payloads = [payload];
    if (signer !== 'nobody') {
      simKeys(key).sign(commandStatement(simGroup, '', place, payload), (proof) => {
        if (signer === 'oddly') proof[proof.length - 1] = oddEnd;
        payloads = [Uint8Array.of(signedMarker, ...proof, ...payload)];
      });
    }
    const from = liar.id;
    const to = leader.id;
    const proposer = author.id;
    leader.received({ kind: 'Propose', from, to, proposer, ...place, known: sequence - 1, payloads });
    return true;
  }
}

const pick = <Item>({ choose }: FaultContext, list: readonly Item[]): Item | undefined =>
  list[choose(Math.max(1, list.length))];

const isWriter = ({ role }: { readonly role: string }): boolean => role === 'owner' || role === 'editor';

const isThere = ({ isRunning, isGone, isRemoved }: AnyProcess): boolean => isRunning && !isGone && !isRemoved;

/** Returns the id (the public key) of a simulated invite, derived from its name like a device key. */
export function inviteOf(name: HostId): InviteId {
  let id = '';
  simKeys(name).sign(new Uint8Array(0), (proof) => {
    id = toBase64Url(proof.subarray(0, publicKeyBytes));
  });
  return id as InviteId;
}

/** Returns the payload of the last signed command in a process's log; null if there is none. */
function payloadIn(process: AnyProcess | null): Uint8Array | null {
  const raft = process?.raft;
  for (let index = raft?.lastIndex ?? 0; index > 0; index--) {
    const entry = raft?.entryAt(index);
    if (entry === undefined) return null;
    if (entry.kind !== 'command') continue;
    const { isSigned, payloadAt } = decodeHeader(entry.data);
    if (isSigned) return entry.data.slice(payloadAt);
  }
  return null;
}
