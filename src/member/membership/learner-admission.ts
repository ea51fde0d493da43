/**
 * Adds hosts as learners while this member is the leader. All waiting hosts are added in one membership change, each
 * with the access level that it has authenticated for: readers never vote (M18). The core rejects removed and banned
 * ids (M10, M19).
 *
 * The number of connected learners is limited. Offline learners stay members until the configuration is full, and are
 * then evicted for newcomers (M23). An evicted learner keeps its id, store and outbox, and rejoins when it returns.
 * Eviction therefore needs no proof of a long absence, which neither a new leader nor a wrong clock could supply.
 */
import { exclusionOf, memberKind, type MembershipStep } from '../../core/configuration.ts';
import type { NodeId } from '../../core/types.ts';
import type { PeerDeps } from '../peer-reports.ts';

/** The fraction of learner slots that readers may occupy. One read-only invite can bring in many readers. */
const readersShare = 0.5;

/** The limit on all learners, including offline ones, as a multiple of the limit on connected learners. */
const totalLimitFactor = 4;

/**
 * How long after disconnecting a reader cannot be evicted by another reader. Bounds the log entries that readers cause.
 */
const readerEvictionDelayMs = 10 * 60_000;

/** What a new member may become: a `learner` may be promoted, a `reader` may not. */
export type LearnerKind = 'learner' | 'reader';

export interface LearnerAdmissionInit extends Pick<PeerDeps, 'raft' | 'peers'> {
  /** The maximum number of connected learners. */
  readonly maxLearners: number;
  readonly tickMs: number;
}

export class LearnerAdmission {
  readonly #init: LearnerAdmissionInit;
  readonly #waiting: Map<NodeId, LearnerKind> = new Map();
  /** The hosts that this leader has proposed to add, until the change is applied. */
  readonly #proposed: Set<NodeId> = new Set();
  /** The offline learners that the next change evicts to free slots for the waiting hosts. */
  readonly #evicting: Set<NodeId> = new Set();
  /**
   * The tick at which each member was last connected to this leader. A member without an entry counts as absent
   * longest.
   */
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
    for (const id of [...voters, ...learners]) if (peers.isConnected(id)) this.#lastSeen.set(id, this.#ticks);
  }

  /**
   * Queues a host's request to become a member, or a reader's request to become a learner. Does nothing unless this
   * member is the leader; the host retries.
   * @returns false if the group is full
   */
  request(id: NodeId, kind: LearnerKind): boolean {
    const { role, configuration } = this.#init.raft;
    if (role !== 'leader' || !this.#mayBecome(id, kind)) return true;
    const needsSlot = !configuration.learners.includes(id) && !this.#waiting.has(id);
    if (needsSlot && !this.#freeSlot(kind)) return false;
    this.#waiting.set(id, kind);
    this.#lastSeen.set(id, this.#ticks);
    return true;
  }

  /** Returns whether this leader has proposed to add `id`, and has not applied the change yet. */
  isAdding(id: NodeId): boolean {
    return this.#proposed.has(id);
  }

  #mayBecome(id: NodeId, kind: LearnerKind): boolean {
    const { configuration } = this.#init.raft;
    const present = memberKind(configuration, id);
    if (present === null) return exclusionOf(configuration, id) === null;
    return present === 'reader' && kind === 'learner';
  }

  /**
   * Marks enough offline learners for eviction to fit one newcomer. Returns false, and marks none, if that is
   * impossible.
   */
  #freeSlot(kind: LearnerKind): boolean {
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

  /** Returns how many of `members` must be evicted to fit one more; Infinity if too many of them are connected. */
  #excess(members: readonly NodeId[], waiting: number, share: number): number {
    const { maxLearners, peers } = this.#init;
    const limit = Math.ceil(share * maxLearners);
    if (members.filter((id) => peers.isConnected(id)).length + waiting >= limit) return Infinity;
    return members.filter((id) => !this.#evicting.has(id)).length + waiting + 1 - totalLimitFactor * limit;
  }

  /**
   * Returns the offline learners that a newcomer may evict, longest absent first. A reader can only evict other
   * readers.
   */
  #evictableFor(kind: LearnerKind): readonly NodeId[] {
    const { raft, peers, tickMs } = this.#init;
    const { learners, readers } = raft.configuration;
    const absentMs = (id: NodeId): number => {
      const seen = this.#lastSeen.get(id);
      return seen === undefined ? Number.MAX_SAFE_INTEGER : (this.#ticks - seen) * tickMs;
    };
    const candidates = kind === 'learner' ? learners : readers.filter((id) => absentMs(id) >= readerEvictionDelayMs);
    return candidates
      .filter((id) => !peers.isConnected(id) && !this.#evicting.has(id) && !this.#waiting.has(id))
      .sort((one, other) => absentMs(other) - absentMs(one));
  }

  /**
   * Proposes a change that adds the waiting hosts. If the core rejects it, the hosts keep waiting for the next call.
   */
  propose(): void {
    this.#startReplication();
    if (this.#waiting.size === 0) return;
    const { raft } = this.#init;
    const { configuration } = raft;
    if (raft.role === 'leader') {
      const steps: MembershipStep[] = [];
      for (const [id, kind] of this.#waiting) if (this.#mayBecome(id, kind)) steps.push({ kind: `add-${kind}`, id });
      if (steps.length > 0) {
        // A marked learner may have reconnected and become a voter while another change was in progress.
        for (const id of this.#evicting) if (configuration.learners.includes(id)) steps.push({ kind: 'remove', id });
        if (!raft.proposeMembership(steps, { isEviction: true }).accepted) return;
        for (const step of steps) if ('id' in step && step.kind !== 'remove') this.#proposed.add(step.id);
      }
    }
    for (const id of this.#lastSeen.keys()) {
      if (!this.#waiting.has(id) && memberKind(configuration, id) === null) this.#lastSeen.delete(id);
    }
    this.#waiting.clear();
    this.#evicting.clear();
  }

  /**
   * Starts replication to each newly added member where its log ends, which saves the round trip of a failed probe. A
   * host that has sent no report yet has only just connected, and is assumed to be empty.
   */
  #startReplication(): void {
    const { raft, peers } = this.#init;
    for (const id of this.#proposed) {
      if (raft.role === 'leader' && memberKind(raft.configuration, id) === null) continue;
      this.#proposed.delete(id);
      raft.reportLastIndex(id, peers.reportOf(id)?.lastIndex ?? 0);
    }
  }
}
