/**
 * Announces the sign-out of a closed group (V11). `signOut` has no machine with which to run the member, so this joins
 * the group's links under the member's id, and exchanges nothing but notices. To its peers, it is a member that has
 * returned, and whose Raft messages are all lost. It writes only to the group's record, never to its log.
 *
 * The caller holds the store's lock. The phases are those of `sign-out-notices.ts`.
 */
import type { Clock } from '../clock.ts';
import { isMember } from '../core/configuration.ts';
import type { Configuration, NodeId } from '../core/types.ts';
import type { Point } from '../identity/cloned-store.ts';
import {
  givesUpKey,
  maxNotices,
  type SignOutNotice,
  type SignOutPhase,
  supersedes,
} from '../identity/sign-out-notice.ts';
import { isLogOnly } from '../machine/log/log-command.ts';
import { SerialQueue } from '../queue.ts';
import type { Database, GroupRecord, Sighting } from '../storage/database.ts';
import type { GroupMessage, Report } from '../transport/messages.ts';
import type { Admission, ConnectionProblem, GroupListener, PeerLink, SignalingState } from '../transport/transport.ts';
import { isSenderAuthenticated } from './link-guard.ts';
import { discoveryMs } from './sign-out-notices.ts';

/** How long a peer that has been found may take to connect and to confirm. */
const connectionMs = 10_000;

export interface FarewellInit {
  readonly clock: Pick<Clock, 'now' | 'wallTime'>;
  readonly database: Pick<Database, 'updateGroup'>;
  readonly record: GroupRecord;
  /** The latest configuration in the member's log. */
  readonly configuration: Configuration;
  /** The incarnation of the store that was persisted for this announcement (I1). */
  readonly incarnation: number;
  /** Returns whether the store has passed through a peer's watermark of it. A clone must not speak for its original. */
  readonly isPast: (known: Point) => boolean;
}

export class Farewell implements GroupListener {
  declare hasUnlinkedPeer?: Required<GroupListener>['hasUnlinkedPeer'];
  readonly #init: FarewellInit;
  readonly #startedAt: number;
  readonly #peers = new Map<PeerLink, Admission>();
  readonly #reports = new Map<NodeId, Report>();
  readonly #notices: Map<NodeId, SignOutNotice>;
  readonly #seen: Map<string, Sighting>;
  readonly #confirmed = new Set<NodeId>();
  readonly #writes = new SerialQueue();
  #own: SignOutNotice;
  #isUnreachable = false;

  constructor(init: FarewellInit) {
    const { clock, record, incarnation } = init;
    this.#init = init;
    this.#startedAt = clock.now();
    this.#notices = new Map(record.signOuts?.map((notice) => [notice.member, notice]));
    this.#seen = new Map(Object.entries(record.seen ?? {}));
    this.#own = { member: record.member, incarnation, sequence: 1, phase: 'started' };
  }

  /** The peers that have stored the announcement. */
  get confirmed(): ReadonlySet<NodeId> {
    return this.#confirmed;
  }

  /** Whether a further wait is unlikely to reach anybody else. */
  get isSettled(): boolean {
    const elapsedMs = this.#init.clock.now() - this.#startedAt;
    if (elapsedMs >= connectionMs) return true;
    if (this.#confirmed.size === 0 && this.#isUnreachable) return true;
    const members = [...this.#peers.values()].filter(({ point }) => point);
    if (this.hasUnlinkedPeer?.('wanted') === true) return false;
    if (elapsedMs >= discoveryMs) return true;
    return members.length > 0 && members.every(({ member }) => this.#confirmed.has(member));
  }

  /** The record's fields as they are now. */
  get known(): Required<Pick<GroupRecord, 'seen' | 'signOuts'>> {
    return { seen: Object.fromEntries(this.#seen), signOuts: [...this.#notices.values()].slice(1 - maxNotices) };
  }

  /** Resolves once the record has all that has arrived. A failed write only makes the sign-out count fewer copies. */
  stored(): Promise<void> {
    return this.#writes.run(() => Promise.resolve());
  }

  signalingChanged(_state: SignalingState, problem?: ConnectionProblem): void {
    this.#isUnreachable = problem === 'server-unreachable' || problem?.startsWith('refused:') === true;
  }

  peerConnected(link: PeerLink): void {
    const { record, isPast } = this.#init;
    const admission = link.admissionTo(record.group);
    if (admission === null || admission.member === record.member) return;
    if (admission.knownPoint && !isPast(admission.knownPoint)) return;
    this.#peers.set(link, admission);
    this.#send(link, admission);
  }

  peerDisconnected(link: PeerLink): void {
    this.#peers.delete(link);
  }

  refused(): void {
    // The member learns of a removal when it next runs. Until then, this peer is no witness.
  }

  received(link: PeerLink, message: GroupMessage): void {
    const admission = link.admissionTo(this.#init.record.group);
    if (admission === null || !isSenderAuthenticated(message, admission)) return;
    if (message.kind === 'Report') this.#reports.set(admission.member, message);
    else if (message.kind === 'SignOuts') for (const notice of message.notices) this.#hear(notice, admission);
    else return;
    this.#see(link, admission);
    const { database, record } = this.#init;
    this.#writes.run(() => database.updateGroup(record.group, this.known)).catch(() => undefined);
  }

  #hear(notice: SignOutNotice, { member: from, kind }: Admission): void {
    const { member } = notice;
    if (member === this.#own.member) {
      if (!supersedes(this.#own, notice)) this.#confirmed.add(from);
      return;
    }
    // Only the apply loop knows the sender's role, so its word about others can only make this browser more careful.
    const mayTell = member === from || (kind === 'full' && notice.phase !== 'cancelled');
    if (mayTell && supersedes(notice, this.#notices.get(member))) this.#notices.set(member, notice);
  }

  /** Records what a peer has on its disk. Only a report says that it has one, and not every peer sends any. */
  #see({ isSameBrowser }: PeerLink, { member, point, machineVersion }: Admission): void {
    const report = this.#reports.get(member);
    const before = this.#seen.get(member);
    if (!point || (report === undefined && (before === undefined || !isMember(this.#init.configuration, member))))
      return;
    const isInMemory = report === undefined ? before?.kept === -1 : report.isInMemory === true;
    this.#seen.set(member, {
      name: null,
      ...before,
      at: Math.floor(this.#init.clock.wallTime()),
      isSameBrowser,
      kept: isInMemory ? -1 : Math.max(before?.kept ?? 0, point.commit, report?.applied ?? 0),
      ...(report?.role === 'leader' && { electedIn: report.term }),
      ...(isLogOnly(machineVersion) && { isServer: true }),
    });
    // A later incarnation proves that the peer's own sign-out has not deleted its store.
    if ((this.#notices.get(member)?.incarnation ?? Infinity) < point.mark) this.#notices.delete(member);
  }

  cancel(): void {
    this.#announce('cancelled', this.#own.sequence + 1);
  }

  /** @param losesKey whether the browser's next member in this group will have another key */
  complete(losesKey: boolean): void {
    this.#announce('completed', losesKey ? givesUpKey : this.#own.sequence + 1);
  }

  #announce(phase: SignOutPhase, sequence: number): void {
    this.#own = { ...this.#own, phase, sequence };
    for (const [link, admission] of this.#peers) this.#send(link, admission);
  }

  #send(link: PeerLink, { member: to }: Admission): void {
    const { group, member: from } = this.#init.record;
    link.send(link.encode(group, { kind: 'SignOuts', from, to, notices: [this.#own] }), 'control');
  }
}
