/**
 * Manages the membership while this member is the leader. Promotes and demotes voters one change at a time, as
 * `voter-policy.ts` decides (rules V1 to V10), and adds new members through `learner-admission.ts`.
 */
import { isJoint, isOnlyVoter, isVoter, membersOf, type MemberStep } from '../../core/configuration.ts';
import type { Index, NodeId } from '../../core/types.ts';
import { LearnerAdmission, type LearnerKind } from './learner-admission.ts';
import { Resignations, type ResignationsInit } from './resignations.ts';
import {
  type Liveness,
  type DecideVoters,
  type KnownMember,
  type VoterChange,
  alwaysOnPromotion,
  explainDecision,
  resignationChange,
  votersToSpare,
} from './voter-policy.ts';
import type { Clock } from '../../clock.ts';
import type { PageFacts } from '../../transport/messages.ts';
import { type PeerDeps, visiblePage } from '../peer-reports.ts';
import type { AttachedPolicy } from '../member-policy.ts';

export type { LearnerKind };

export interface AutopilotInit extends FactsInit, ResignationsInit {
  readonly maxLearners: number;
  readonly decide: DecideVoters;
}

/** Human-readable status of the autopilot, which promotes and demotes voters automatically. */
export interface AutopilotStatus {
  /** The next planned change, or what the autopilot is waiting for. */
  readonly next: string;
  /** The last change made by the current leader, with its reason; null if there was none. */
  readonly lastChange: string | null;
}

export class Autopilot {
  readonly #init: AutopilotInit;
  readonly resignations: Resignations;
  readonly #facts: MemberFacts;
  readonly #admission: LearnerAdmission;
  /**
   * The configuration version and the number of closed links at the last decision. Null forces a new decision after
   * every event.
   */
  #decidedFor: { readonly version: Index; readonly departures: number } | null = null;
  /** The number of consecutive ticks for which `#isNextVoter` has been true. */
  #ticksAsNextVoter = 0;
  /** The members that have voted while this member led without a policy. Only the application has demoted them. */
  readonly #manualVoters = new Set<NodeId>();
  /** Whether a change of voters is waiting for time to pass, so that the autopilot needs regular ticks. */
  isWaiting = false;
  /** How many more voters can fail before the quorum is lost; null unless this member is a leader with a quorum. */
  votersToSpare: number | null = null;
  /**
   * The current status, replaced only when it changes. Null unless this member is the leader and has a voter policy.
   */
  status: AutopilotStatus | null = null;

  constructor(init: AutopilotInit) {
    this.#init = init;
    this.resignations = new Resignations(init);
    this.#facts = new MemberFacts(init, this.resignations);
    this.#admission = new LearnerAdmission(init);
  }

  tick(ticks: number): void {
    this.#admission.tick(ticks);
    this.resignations.tick();
    this.#ticksAsNextVoter = this.#isNextVoter ? this.#ticksAsNextVoter + ticks : 0;
    this.#changeVoters();
  }

  /**
   * Whether this member is a promotable learner whose leader is the only voter, under a policy that wants two voters.
   */
  get #isNextVoter(): boolean {
    const { id, raft, peers } = this.#init;
    const { learners, readers } = raft.configuration;
    const policy = peers.voterPolicy;
    const isPairWanted = policy?.votersOfTwo === 2 && policy.voters > 1;
    const isLed = raft.leader !== null && isOnlyVoter(raft.configuration, raft.leader);
    return isPairWanted && isLed && learners.includes(id) && !readers.includes(id);
  }

  /**
   * Whether this member expects to be promoted to the group's second voter. Until then, the group becomes unavailable
   * if the only voter's page closes. Turns false after one election timeout, because the leader may use a different
   * policy.
   */
  get awaitsVote(): boolean {
    return this.#isNextVoter && this.#ticksAsNextVoter < this.#init.raft.baselineTicks;
  }

  /**
   * Re-evaluates the voters if the configuration changed or a link closed. Called after each event instead of waiting
   * for a tick: pages often close in quick succession, and a group with one voter becomes unavailable when that voter
   * closes.
   */
  changeVotersIfDue(): void {
    const { id, raft, peers } = this.#init;
    if (raft.role !== 'leader') return;
    const isDecided = this.#decidedFor?.version === raft.configuration.version;
    // A server learns the policy from the first page's report, and that page waits for its vote.
    const hasNewPolicy = this.status === null && isOnlyVoter(raft.configuration, id) && peers.voterPolicy !== null;
    if (!isDecided || hasNewPolicy || this.#decidedFor?.departures !== peers.departures) this.#changeVoters();
  }

  /** Proposes the next change of voters, if any. The core rejects a change while another is in progress (M1). */
  #changeVoters(): void {
    if (this.#init.policy.membership.reconcile(() => this.#facts.sample())) return;
    const { id, raft, peers, decide } = this.#init;
    const { configuration } = raft;
    this.#decidedFor = { version: configuration.version, departures: peers.departures };
    const members = this.#facts.sample();
    const spare = members === null ? -1 : votersToSpare(members);
    // Right after a membership change, the leader of two voters cannot yet grant its vote in advance (W4), so the group
    // cannot afford to lose it.
    this.votersToSpare = spare < 0 ? null : raft.hasVoteToLeave ? spare : 0;
    this.isWaiting = false;
    const policy = peers.voterPolicy;
    if (members === null || policy === null) {
      this.status = null;
      if (members !== null) this.#changeWithoutPolicy(members);
      return;
    }
    if (isJoint(configuration)) return;
    const decision = resignationChange(members) ?? decide(members, policy);
    this.isWaiting = decision.reason === 'awaiting-return' || decision.reason === 'awaiting-candidate';
    const next = explainDecision(decision);
    let lastChange = this.status?.lastChange ?? null;
    if (decision.kind !== 'none') {
      if (raft.proposeMembership(stepsOf(decision), { reason: next }).accepted) lastChange = next;
      else this.#decidedFor = null;
    } else if (decision.reason === 'awaiting-candidate' && isOnlyVoter(configuration, id)) {
      this.#decidedFor = null;
    }
    if (next !== this.status?.next || lastChange !== this.status.lastChange) this.status = { next, lastChange };
  }

  /** Applies V8 and V10: a server that never votes could not host the group, and a deleted voter never returns. */
  #changeWithoutPolicy(members: readonly KnownMember[]): void {
    for (const { id, isVoter: votes } of members) if (votes) this.#manualVoters.add(id);
    const eligible = members.filter((member) => member.isVoter || !this.#manualVoters.has(member.id));
    const change = resignationChange(members) ?? alwaysOnPromotion(eligible);
    if (change === null) return;
    this.#init.raft.proposeMembership(stepsOf(change), { reason: explainDecision(change) });
  }

  /**
   * Queues a host's request to join as a learner. Returns false if the group is full. See `LearnerAdmission.request`.
   */
  requestAdmission(id: NodeId, kind: LearnerKind): boolean {
    return this.#admission.request(id, kind);
  }

  /** See `LearnerAdmission.isAdding`. */
  isAdding(id: NodeId): boolean {
    return this.#admission.isAdding(id);
  }

  /** Proposes a membership change that adds the queued hosts. See `LearnerAdmission.propose`. */
  proposeAdmissions(): void {
    this.#admission.propose();
  }
}

function stepsOf(change: VoterChange): readonly MemberStep[] {
  const step = { kind: change.kind === 'promote' ? 'add-voter' : 'add-learner', id: change.id } as const;
  return change.kind === 'replace' ? [step, { kind: 'add-voter', id: change.successor }] : [step];
}

interface FactsInit extends Omit<PeerDeps, 'transport'> {
  readonly policy: Pick<AttachedPolicy, 'membership'>;
  readonly clock: Pick<Clock, 'now'>;
  /** Returns whether this member's page is hidden, and whether it runs on a phone. */
  readonly page: () => PageFacts;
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
class MemberFacts {
  readonly #init: FactsInit;
  readonly #resignations: Resignations;
  #term = 0;
  #records: Map<NodeId, LivenessRecord> = new Map();

  constructor(init: FactsInit, resignations: Resignations) {
    this.#init = init;
    this.#resignations = resignations;
  }

  /**
   * Samples and returns the facts about every member of the current configuration; null unless this member is the
   * leader.
   */
  sample(): KnownMember[] | null {
    const { raft } = this.#init;
    if (raft.role !== 'leader') return null;
    if (raft.term !== this.#term) this.#records.clear();
    this.#term = raft.term;
    const before = this.#records;
    this.#records = new Map();
    return membersOf(raft.configuration).map((id) => this.#sampleMember(id, before.get(id)));
  }

  #sampleMember(id: NodeId, before: LivenessRecord | undefined): KnownMember {
    const { id: own, raft, policy, peers, clock, page } = this.#init;
    const { configuration } = raft;
    const now = clock.now();
    const progress = raft.progressOf(id);
    const votes = isVoter(configuration, id);
    const hasResigned = this.#resignations.has(id);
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
      mayVote: votes || (!hasResigned && !configuration.readers.includes(id) && policy.membership.mayVote(id)),
      hasResigned,
      isRevoked: votes && !policy.membership.mayVote(id),
      liveness: { kind, forMs: now - since },
      hiddenMs: hiddenSince === null ? 0 : now - hiddenSince,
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
    const sampledTicks = raft.baselineTicks > electionTicks ? 2.5 * electionTicks : 0;
    const timeoutMs = Math.max(raft.electionTicks, raft.baselineTicks, sampledTicks) * tickMs;
    if (peers.isConnected(id)) return silentMs > timeoutMs ? 'vanished' : 'here';
    return peers.hasLeft(id) ? 'left' : 'vanished';
  }
}
