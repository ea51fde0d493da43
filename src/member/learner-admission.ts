/**
 * Admits hosts as learners while this member leads. All waiting hosts are added in one change, with the access level
 * that each has proven (M18). The core refuses removed and banned ids (M10, M19).
 *
 * The number of connected learners is limited. Absent learners stay members until the configuration is full, and are
 * then evicted for newcomers (M23). An evicted learner keeps its id, store and outbox, and joins again when it returns.
 * Eviction therefore needs no proof of a long absence, which neither a new leader nor a wrong clock could supply.
 */
import { exclusionOf, memberKind, type MembershipStep } from '../core/configuration.ts';
import type { NodeId } from '../core/types.ts';
import type { PeerParts } from './peer-reports.ts';

/** The share of the places that readers may have: one read-only invite can bring many of them. */
const readersShare = 0.5;

/** The limit including absent learners, as a multiple of the limit on connected ones. */
const withAbsent = 4;

/** How long a reader that left this leader is safe from other readers. This bounds the log entries they can cause. */
const readerKeepsPlaceMs = 10 * 60_000;

/** What a new member may become: a `learner` may be promoted, a `reader` may not. */
export type LearnerKind = 'learner' | 'reader';

export interface LearnerAdmissionInit extends Pick<PeerParts, 'raft' | 'peers'> {
  /** See `MemberOptions`. */
  readonly maxLearners: number;
  readonly tickMs: number;
}

export class LearnerAdmission {
  readonly #init: LearnerAdmissionInit;
  readonly #waiting: Map<NodeId, LearnerKind> = new Map();
  /** Absent learners that make room for the waiting hosts. */
  readonly #evicting: Set<NodeId> = new Set();
  /** The tick at which each member was last connected to this leader. A member without one counts as long gone. */
  readonly #lastSeen: Map<NodeId, number> = new Map();
  #ticks = 0;

  constructor(init: LearnerAdmissionInit) {
    this.#init = init;
  }

  tick(ticks: number): void {
    const { raft, peers } = this.#init;
    this.#ticks += ticks;
    if (raft.role !== 'leader') return;
    const { voters, learners } = raft.configuration;
    for (const id of [...voters, ...learners]) if (peers.isHere(id)) this.#lastSeen.set(id, this.#ticks);
  }

  /**
   * Handles a host's request to become a member, or a reader's to become a learner. Does nothing unless this member
   * leads: the host asks again.
   * @returns false when the group is full
   */
  request(id: NodeId, kind: LearnerKind): boolean {
    const { role, configuration } = this.#init.raft;
    if (role !== 'leader' || !this.#mayBecome(id, kind)) return true;
    const needsPlace = !configuration.learners.includes(id) && !this.#waiting.has(id);
    if (needsPlace && !this.#makeRoom(kind)) return false;
    this.#waiting.set(id, kind);
    this.#lastSeen.set(id, this.#ticks);
    return true;
  }

  #mayBecome(id: NodeId, kind: LearnerKind): boolean {
    const { configuration } = this.#init.raft;
    const present = memberKind(configuration, id);
    if (present === null) return exclusionOf(configuration, id) === null;
    return present === 'reader' && kind === 'learner';
  }

  /** Marks as many absent learners for eviction as one newcomer needs. Marks none if that is not enough. */
  #makeRoom(kind: LearnerKind): boolean {
    const { learners, learnersNext, readers } = this.#init.raft.configuration;
    const waitingReaders = [...this.#waiting.values()].filter((one) => one === 'reader').length;
    const excess = Math.max(
      this.#excess([...learners, ...learnersNext], this.#waiting.size, 1),
      kind === 'reader' ? this.#excess(readers, waitingReaders, readersShare) : 0,
    );
    if (excess <= 0) return true;
    if (excess === Infinity) return false;
    const evictable = this.#evictableFor(kind);
    if (evictable.length < excess) return false;
    for (const id of evictable.slice(0, excess)) this.#evicting.add(id);
    return true;
  }

  /** How many of `members` must go before one more fits; Infinity if too many are connected. */
  #excess(members: readonly NodeId[], waiting: number, share: number): number {
    const { maxLearners, peers } = this.#init;
    const limit = Math.ceil(share * maxLearners);
    if (members.filter((id) => peers.isHere(id)).length + waiting >= limit) return Infinity;
    return members.filter((id) => !this.#evicting.has(id)).length + waiting + 1 - withAbsent * limit;
  }

  /** Absent learners, the longest absent first. A reader displaces only other readers. */
  #evictableFor(kind: LearnerKind): readonly NodeId[] {
    const { raft, peers, tickMs } = this.#init;
    const { learners, readers } = raft.configuration;
    const absentMs = (id: NodeId): number => {
      const seen = this.#lastSeen.get(id);
      return seen === undefined ? Number.MAX_SAFE_INTEGER : (this.#ticks - seen) * tickMs;
    };
    const candidates = kind === 'learner' ? learners : readers.filter((id) => absentMs(id) >= readerKeepsPlaceMs);
    return candidates
      .filter((id) => !peers.isHere(id) && !this.#evicting.has(id) && !this.#waiting.has(id))
      .sort((one, other) => absentMs(other) - absentMs(one));
  }

  /** Proposes the waiting hosts as members, as soon as no other change is in progress. */
  propose(): void {
    if (this.#waiting.size === 0) return;
    const { raft } = this.#init;
    const { configuration } = raft;
    if (raft.role === 'leader') {
      const steps: MembershipStep[] = [];
      for (const [id, kind] of this.#waiting) if (this.#mayBecome(id, kind)) steps.push({ kind: `add-${kind}`, id });
      if (steps.length > 0) {
        // A marked learner may have returned and become a voter while another change was in progress.
        for (const id of this.#evicting) if (configuration.learners.includes(id)) steps.push({ kind: 'remove', id });
        if (!raft.proposeMembership(steps, { isEviction: true }).accepted) return;
      }
    }
    for (const id of this.#lastSeen.keys()) {
      if (!this.#waiting.has(id) && memberKind(configuration, id) === null) this.#lastSeen.delete(id);
    }
    this.#waiting.clear();
    this.#evicting.clear();
  }
}
