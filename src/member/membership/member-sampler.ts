/** Collects the facts about each member from which the leader's autopilot decides who votes. */
import type { Clock } from '../../clock.ts';
import { isVoter, membersOf } from '../../core/configuration.ts';
import type { NodeId } from '../../core/types.ts';
import type { PageFacts } from '../../transport/messages.ts';
import type { AttachedPolicy } from '../member-policy.ts';
import { mayBeResting } from '../pace.ts';
import { type PeerDeps, visiblePage } from '../peer-reports.ts';
import type { Resignations } from './resignations.ts';
import type { MemberFacts, Liveness } from './member-facts.ts';

export interface MemberSamplerInit extends Omit<PeerDeps, 'transport'> {
  readonly policy: Pick<AttachedPolicy, 'membership'>;
  readonly clock: Pick<Clock, 'now'>;
  /** Returns whether this member's page is hidden, and whether it runs on a phone. */
  readonly page: () => PageFacts;
  /** See `MemberInit.isKnown`. */
  readonly isKnown: (id: NodeId) => boolean;
  readonly tickMs: number;
  /** The baseline election timeout, before the core extends it. */
  readonly electionTicks: number;
}

interface LivenessRecord {
  kind: Liveness['kind'];
  /**
   * When the member's `kind` last changed, in milliseconds on the leader's monotonic clock. -Infinity for a learner
   * that has been offline since this leader first checked.
   */
  since: number;
  lastActiveAt: number;
  hiddenSince: number | null;
}

/**
 * Tracks whether each member is online and since when, as input for the leader's voter policy. The records are reset in
 * each new term.
 */
export class MemberSampler {
  readonly #init: MemberSamplerInit;
  readonly #resignations: Resignations;
  #term = 0;
  #records: Map<NodeId, LivenessRecord> = new Map();
  /**
   * The links on which this member has offered the leadership since its page was last visible. A transfer that fails
   * blocks commands for an election timeout (T2), so it is not repeated.
   */
  readonly #offers = new Map<NodeId, object | null>();

  constructor(init: MemberSamplerInit, resignations: Resignations) {
    this.#init = init;
    this.#resignations = resignations;
  }

  offeredLeadership(id: NodeId): void {
    this.#offers.set(id, this.#init.peers.linkTo(id));
  }

  /**
   * Samples and returns the facts about every member of the current configuration; null unless this member is the
   * leader.
   */
  sample(): MemberFacts[] | null {
    const { raft, peers } = this.#init;
    if (this.#offers.size > 0 && !peers.isHidden) this.#offers.clear();
    if (raft.role !== 'leader') return null;
    if (raft.term !== this.#term) this.#records.clear();
    this.#term = raft.term;
    const before = this.#records;
    this.#records = new Map();
    return membersOf(raft.configuration).map((id) => this.#sampleMember(id, before.get(id)));
  }

  #sampleMember(id: NodeId, before: LivenessRecord | undefined): MemberFacts {
    const { id: own, raft, policy, peers, clock, page, isKnown } = this.#init;
    const { configuration } = raft;
    const now = clock.now();
    const progress = raft.progressOf(id);
    const votes = isVoter(configuration, id);
    const hasResigned = this.#resignations.has(id);
    const isGuest = peers.isGuest(id);
    // A halted leader's roles are stale, so only its configuration counts.
    const isWriter = !configuration.readers.includes(id) && (raft.isCaretaker || policy.membership.mayVote(id));
    const lastActiveAt = id === own || progress?.recentlyActive === true ? now : (before?.lastActiveAt ?? now);
    const kind = this.#kindOf(id, now - lastActiveAt);
    // M13: a new member counts as active. Likewise, a new leader gives an offline voter its full grace period. An
    // offline learner gets none, because it may have been offline for days.
    const first = kind === 'here' || votes ? now : -Infinity;
    const since = before?.kind === kind ? before.since : before === undefined ? first : now;
    const { isHidden, isPhone } = (id === own ? page() : peers.reportOf(id)) ?? visiblePage;
    const hiddenSince = isHidden ? (before?.hiddenSince ?? now) : null;
    this.#records.set(id, { kind, since, lastActiveAt, hiddenSince });
    return {
      id,
      browser: id.split('.', 1)[0] ?? id,
      isVoter: votes,
      isLeader: id === own,
      // Current voters stay eligible here. `MembershipPolicy.reconcile` decides when it is safe to demote them.
      mayVote: votes || (isWriter && !hasResigned && !isGuest),
      hasResigned,
      isGuest,
      isKnown: isKnown(id),
      isInMemory: peers.isInMemory(id),
      cannotLead: peers.isOutdated(id) || this.#offers.get(id) === peers.linkTo(id),
      isRevoked: votes && !policy.membership.mayVote(id),
      liveness: { kind, forMs: now - since },
      hiddenMs: hiddenSince === null ? 0 : Math.max(1, now - hiddenSince),
      isPhone,
      isAlwaysOn: peers.isAlwaysOn(id),
      isCaughtUp: progress?.caughtUp === true,
      isRestoring: peers.isConnected(id) && progress?.state === 'snapshot',
    };
  }

  /**
   * Classifies a member's liveness. A connected member that is silent for an election timeout counts as unreachable
   * (`vanished`), because the link to a frozen tab stays open.
   */
  #kindOf(id: NodeId, silentMs: number): Liveness['kind'] {
    const { peers, raft, tickMs, electionTicks } = this.#init;
    // A resting leader takes one sample per heartbeat. CheckQuorum can clear `recentlyActive` before two in a row.
    const sampledTicks = mayBeResting(raft.baselineTicks, electionTicks) ? 2.5 * electionTicks : 0;
    const timeoutMs = Math.max(raft.electionTicks, raft.baselineTicks, sampledTicks) * tickMs;
    if (peers.isConnected(id)) return silentMs > timeoutMs ? 'vanished' : 'here';
    return peers.hasLeft(id) ? 'left' : 'vanished';
  }
}
