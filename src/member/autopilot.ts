/**
 * Looks after the members while this one leads. It gives votes and takes them, one change at a time, as
 * `voter-policy.ts` decides (V1 to V7), and admits new members through `learner-admission.ts`.
 */
import { isJoint, isOnlyVoter, isVoter, membersOf } from '../core/configuration.ts';
import type { Configuration, Index, NodeId } from '../core/types.ts';
import { hostOf } from '../ids.ts';
import type { PeopleTable } from '../people/table.ts';
import { LearnerAdmission, type LearnerKind } from './learner-admission.ts';
import type { PeopleVotes } from './people-votes.ts';
import {
  type Attendance,
  type DecideVoters,
  type KnownMember,
  explainDecision,
  votersToSpare,
} from './voter-policy.ts';
import type { Clock } from '../clock.ts';
import type { PageFacts } from '../transport/messages.ts';
import { type PeerParts, visiblePage } from './peer-reports.ts';

export type { LearnerKind };

export interface AutopilotInit extends FactsInit {
  readonly maxLearners: number;
  readonly decide: DecideVoters;
  /** Null where the machine has no `may`. */
  readonly PeopleVotes: typeof PeopleVotes | null;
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
  readonly #facts: MemberFacts;
  readonly #peopleVotes: PeopleVotes | null;
  readonly #admission: LearnerAdmission;
  /** What the last decision was made for; null when there may be another one at any moment. */
  #decidedFor: { readonly version: Index; readonly departures: number } | null = null;
  /** Ticks for which this member has been the next one to get a vote. */
  #ticksAsNext = 0;
  /** The next change of the voters comes when some time has passed. */
  isWaiting = false;
  /** See `MemberReport`. */
  votersToSpare: number | null = null;
  /** The same object until it changes. */
  status: AutopilotStatus | null = null;

  constructor(init: AutopilotInit) {
    this.#init = init;
    this.#facts = new MemberFacts(init);
    this.#admission = new LearnerAdmission(init);
    const { people, PeopleVotes } = init;
    this.#peopleVotes = people && PeopleVotes && new PeopleVotes({ ...init, people, look: () => this.#facts.look() });
  }

  tick(ticks: number): void {
    this.#admission.tick(ticks);
    this.#ticksAsNext = this.#isNext ? this.#ticksAsNext + ticks : 0;
    this.#changeVoters();
  }

  /** Whether this member hears the only voter, and could vote as well. */
  get #isNext(): boolean {
    const { id, raft, peers } = this.#init;
    const { learners, readers } = raft.configuration;
    const isPairWanted = peers.voterPolicy?.votersOfTwo === 2;
    const isLed = raft.leader !== null && isOnlyVoter(raft.configuration, raft.leader);
    return isPairWanted && isLed && learners.includes(id) && !readers.includes(id);
  }

  /**
   * Whether this member is about to get the second vote of the group. Until then the group ends with the page of the
   * first. It does not count on that for more than an election timeout: the leader may have another policy.
   */
  get awaitsVote(): boolean {
    return this.#isNext && this.#ticksAsNext < this.#init.raft.electionTicks;
  }

  /**
   * Called after each event. When a page has closed, the next one may close a moment later, and a group with one voter
   * ends with that page. So these changes do not wait for a tick.
   */
  changeVotersIfDue(): void {
    const { raft, peers } = this.#init;
    if (raft.role !== 'leader') return;
    const isDecided = this.#decidedFor?.version === raft.configuration.version;
    if (!isDecided || this.#decidedFor?.departures !== peers.departures) this.#changeVoters();
  }

  /** Proposes the next change of the voters, if there is one. The core refuses it while another is in progress (M1). */
  #changeVoters(): void {
    if (this.#peopleVotes?.follow() === true) return;
    const { id, raft, peers, decide } = this.#init;
    const { configuration } = raft;
    this.#decidedFor = { version: configuration.version, departures: peers.departures };
    const members = this.#facts.look();
    const spare = members === null ? -1 : votersToSpare(members);
    // For some milliseconds after a change, a leader of two cannot leave its vote to the other.
    this.votersToSpare = spare < 0 ? null : raft.hasVoteToLeave ? spare : 0;
    this.isWaiting = false;
    const policy = peers.voterPolicy;
    if (members === null || policy === null) {
      this.status = null;
      return;
    }
    if (isJoint(configuration)) return;
    const decision = decide(members, policy);
    this.isWaiting = decision.reason === 'awaiting-return' || decision.reason === 'awaiting-candidate';
    const next = explainDecision(decision);
    let lastChange = this.status?.lastChange ?? null;
    if (decision.kind !== 'none') {
      const kind = decision.kind === 'promote' ? 'add-voter' : 'add-learner';
      if (raft.proposeMembership([{ kind, id: decision.id }], { reason: next }).accepted) lastChange = next;
      else this.#decidedFor = null;
    } else if (decision.reason === 'awaiting-candidate' && isOnlyVoter(configuration, id)) {
      this.#decidedFor = null;
    }
    if (next !== this.status?.next || lastChange !== this.status.lastChange) this.status = { next, lastChange };
  }

  /** See `LearnerAdmission.request`. */
  requestAdmission(id: NodeId, kind: LearnerKind): boolean {
    return this.#admission.request(id, kind);
  }

  /** See `LearnerAdmission.propose`. */
  proposeAdmissions(): void {
    this.#admission.propose();
  }
}

function mayVote({ readers }: Configuration, people: PeopleTable | null, id: NodeId): boolean {
  if (readers.includes(id)) return false;
  if (people?.hasBegun !== true) return true;
  return !people.wasRemoved(hostOf(id)) && people.authorOf(hostOf(id))?.role !== 'reader';
}

interface FactsInit extends Omit<PeerParts, 'transport'> {
  /** Null where the machine has no `may`. */
  readonly people: PeopleTable | null;
  readonly clock: Pick<Clock, 'now'>;
  /** What is known of our own page. */
  readonly page: () => PageFacts;
  readonly tickMs: number;
}

interface Record {
  kind: Attendance['kind'];
  /** Milliseconds on the leader's clock; -Infinity for a learner that was away when the leader first looked. */
  since: number;
  heardAt: number;
  hiddenSince: number | null;
}

/**
 * Collects what a leader knows of each member, for the decision who votes: whether the member is there, and since when.
 * Everything is forgotten when the leadership ends.
 */
class MemberFacts {
  readonly #init: FactsInit;
  #term = 0;
  #records: Map<NodeId, Record> = new Map();

  constructor(init: FactsInit) {
    this.#init = init;
  }

  /** All members of the configuration in force; null unless this member leads. */
  look(): KnownMember[] | null {
    const { raft } = this.#init;
    if (raft.role !== 'leader') return null;
    if (raft.term !== this.#term) this.#records.clear();
    this.#term = raft.term;
    const before = this.#records;
    this.#records = new Map();
    return membersOf(raft.configuration).map((id) => this.#lookAt(id, before.get(id)));
  }

  #lookAt(id: NodeId, before: Record | undefined): KnownMember {
    const { id: own, raft, people, peers, clock, page } = this.#init;
    const { configuration } = raft;
    const now = clock.now();
    const progress = raft.progressOf(id);
    const votes = isVoter(configuration, id);
    const heardAt = id === own || progress?.recentlyActive === true ? now : (before?.heardAt ?? now);
    const kind = this.#kindOf(id, now - heardAt);
    // M13: a voter that is away when a leader begins may be back in a moment. A learner may be gone for days.
    const first = kind === 'here' || votes ? now : Number.NEGATIVE_INFINITY;
    const since = before?.kind === kind ? before.since : before === undefined ? first : now;
    const { isHidden, isPhone } = (id === own ? page() : peers.reportOf(id)) ?? visiblePage;
    const hiddenSince = isHidden ? (before?.hiddenSince ?? now) : null;
    this.#records.set(id, { kind, since, heardAt, hiddenSince });
    return {
      id,
      browser: id.split('.', 1)[0] ?? id,
      isVoter: votes,
      isLeader: id === own,
      // `PeopleVotes` decides when it is safe to take the vote of a reader or of a removed browser.
      mayVote: votes || mayVote(configuration, people, id),
      presence: { kind, forMs: now - since },
      hiddenMs: hiddenSince === null ? 0 : now - hiddenSince,
      isPhone,
      isAlwaysOn: peers.isAlwaysOn(id),
      isCaughtUp: progress?.caughtUp === true,
      isRestoring: peers.isHere(id) && progress?.state === 'snapshot',
    };
  }

  /** A linked member that answers nothing for an election timeout has vanished: the link to a frozen tab looks open. */
  #kindOf(id: NodeId, silentMs: number): Attendance['kind'] {
    const { peers, raft, tickMs } = this.#init;
    if (peers.isHere(id)) return silentMs > raft.electionTicks * tickMs ? 'vanished' : 'here';
    return peers.hasLeft(id) ? 'left' : 'vanished';
  }
}
