/**
 * Generates the plan of a run from its seed: member options, fault kinds, and the faults with their times. Each run
 * uses a random subset of the fault kinds ("swarm testing", Groce et al. 2012). A plan is plain data, so that a failing
 * one can be shrunk.
 */
import { type Random, seededRandom } from '../../src/core/random.ts';
import type { TimingOptions } from '../../src/member/timing-option.ts';
import { defaultSessionLimits, type SessionLimits } from '../../src/machine/apply/sessions.ts';
import {
  type MemberOptions,
  type VoterPolicy,
  defaultMemberOptions,
  defaultProposalLimits,
  defaultVoterPolicy,
} from '../../src/member/member-options.ts';
import type { SnapshotOptions } from '../../src/member/snapshots/snapshot-options.ts';
import { highWaterBytes } from '../../src/transport/link.ts';
import type { NetworkOptions } from './cluster/network.ts';
import type { DiskOptions } from './cluster/sim-group.ts';
import { allFaultKinds, type FaultKind, faultKinds, isAccessControlFault } from './faults/fault-kinds.ts';
import { withMixedTiming } from './mixed-timing.ts';
import type { OfferPlan } from './offer-plan.ts';
import type { PresenceChange } from './user-habits.ts';
import type { PlanOptions } from './plan-options.ts';

export interface PlannedFault {
  readonly kind: FaultKind;
  /** When the fault starts, in milliseconds since the start of the run. */
  readonly at: number;
  /** Duration in milliseconds. */
  readonly duration: number;
  /** Pre-drawn integers in [0, 2^31), for the fault's random choices. */
  readonly choices: readonly number[];
}

export interface Plan {
  readonly seed: number;
  readonly members: number;
  /** The number of learners added at the start of the run. */
  readonly learners: number;
  readonly options: Partial<MemberOptions>;
  readonly network: NetworkOptions;
  readonly disk: DiskOptions;
  readonly clients: number;
  /** Whether the run ends by isolating one follower for a few election timeouts, to test its return. */
  readonly endsAlone: boolean;
  /** The longest pause between two operations of a client, in milliseconds. */
  readonly thinkMs: number;
  readonly keys: number;
  /** The timeout of a client operation, in milliseconds. */
  readonly patienceMs: number;
  /** The duration of the fault injection phase, in milliseconds. */
  readonly chaosMs: number;
  readonly kinds: readonly FaultKind[];
  readonly faults: readonly PlannedFault[];
  /** Whether all pages are hidden and clients pause periodically, so that the group quiesces. */
  readonly isHidden?: boolean;
  /** Whether members persist pending commands in an outbox. Default: false. */
  readonly keepsCommands?: boolean;
  /** Whether members keep their state in a simulated database, as a persistent machine does. Default: false. */
  readonly persistsState?: boolean;
  /** The longest time by which drivers are late in calling `Raft.ready` until the faults end. Default: 0. */
  readonly readyDelayMs?: number;
  /** The limits at which sessions expire. If omitted, the defaults apply, which no run is long enough to reach. */
  readonly sessions?: SessionLimits;
  /** The schedule of users joining and leaving. Only plans from `drawDay` have it. */
  readonly presenceChanges?: readonly PresenceChange[];
  /** The maximum size to which some commands are padded, in bytes. Only plans with slow links have it. */
  readonly paddingBytes?: number;
  /** Whether the group sets and changes `minDurableCopies`. Default: false. */
  readonly minimumDurability?: boolean;
  /** The `timing` option of each process, in rotation; null for the defaults. Only plans with mixed timing have it. */
  readonly timings?: readonly (TimingOptions | null)[];
  /** The timed snapshots of each process, in rotation. Default: those of `options`. */
  readonly snapshotIntervals?: readonly Pick<SnapshotOptions, 'intervalTicks' | 'isStaggered'>[];
  /** Which members ask for commit offers. Default: none. */
  readonly offers?: OfferPlan | undefined;
}

const planStream = 0;
/** The random stream for latency. It is separate from the plan's, so that drawing a latency changes no other choice. */
const latencyStream = 4;
const choicesPerFault = 6;
/** The random stream for two-voter runs, also separate from the plan's. */
const pairStream = 6;
const hiddenStream = 7;
/** The random stream for access control. It is separate, so that it changes no other choice of a seed. */
const accessControlStream = 21;
const bandwidthStream = 22;
const readyStream = 23;
const minVotersStream = 24;
const restStream = 25;
/** The rates of a station's uplink and downlink, in bytes per second: from 64 kbit/s to 100 Mbit/s. */
const linkRates = [8_000, 16_000, 16_000, 64_000, 250_000, 12_500_000];
const runsForHidden = 4;
const runsForLateReady = 3;
const runsForAccessControl = 8;
const faultsOfAnyGroup = allFaultKinds.filter((kind) => !isAccessControlFault(kind));
const runsForAPair = 6;
const pairMs = 60_000;
/** The interval between two faults in a two-voter run, in election timeouts. */
const pairGap = 9;

export function drawPlan(seed: number, given: PlanOptions = {}): Plan {
  if (given.offers !== undefined) return { ...drawPlan(seed, { ...given, offers: undefined }), offers: given.offers };
  if (given.options !== undefined) return withOptions(drawPlan(seed, { ...given, options: undefined }), given.options);
  if (given.minimumDurability === true) {
    return { ...drawPlan(seed, { ...given, minimumDurability: false }), minimumDurability: true };
  }
  if (given.mixedTiming === true) return withMixedTiming(drawPlan(seed, { ...given, mixedTiming: false }));
  if (given.slowLinks === true) return withSlowLinks(drawPlan(seed, { ...given, slowLinks: false }));
  const drawn = given.faults === undefined ? withLateReady(drawAnyPlan(seed, given)) : drawAnyPlan(seed, given);
  const isHidden = given.faults === undefined && seededRandom(seed, hiddenStream).below(runsForHidden) === 0;
  const plan = isHidden ? { ...drawn, isHidden } : drawn;
  const isFree = given.members === undefined && given.faults === undefined && given.accessControl === undefined;
  if (isFree && seededRandom(seed, pairStream).below(runsForAPair) === 0) return ofTwoVoters(plan);
  const hasAccessControl =
    given.accessControl ?? (isFree && seededRandom(seed, accessControlStream).below(runsForAccessControl) === 0);
  return hasAccessControl ? withAccessControl(plan) : plan;
}

/** Makes the drivers of some plans late in calling `Raft.ready`. */
function withLateReady(plan: Plan): Plan {
  const random = seededRandom(plan.seed, readyStream);
  return random.below(runsForLateReady) === 0 ? { ...plan, readyDelayMs: 5 + random.below(60) } : plan;
}

function withOptions(plan: Plan, options: Partial<MemberOptions>): Plan {
  const raft = { ...plan.options.raft, ...options.raft };
  return { ...plan, options: { ...plan.options, ...options, raft } };
}

/**
 * Limits the bandwidth of a plan's links, and makes some of its commands large. Like real links, they lose, repeat and
 * reorder nothing, except during the plan's faults.
 */
function withSlowLinks(plan: Plan): Plan {
  const random = seededRandom(plan.seed, bandwidthStream);
  const rate = (): number => linkRates[random.below(linkRates.length)] ?? Infinity;
  const rates = Array.from({ length: 7 }, () => [rate(), rate()] as const);
  const bandwidth = { rates, fragmentBytes: random.below(4) === 0 ? 8192 : 1024 };
  const faults = { ...plan.network.faults, loss: 0, duplication: 0, replay: 0, reorders: false };
  return { ...plan, network: { ...plan.network, faults, bandwidth }, paddingBytes: 8_000 + random.below(56_000) };
}

/** Adds access control faults to a plan, in addition to its other faults. */
function withAccessControl(plan: Plan): Plan {
  const kinds = allFaultKinds.filter(isAccessControlFault);
  const random = seededRandom(plan.seed, accessControlStream, 1);
  const faults = drawFaults(random, kinds, plan.chaosMs, (min, max) => min + random.below(max - min + 1));
  return { ...plan, kinds: [...plan.kinds, ...kinds], faults: [...plan.faults, ...faults] };
}

/**
 * Turns a plan into one that tests only the two-voter rules. Two browsers are the most common group, and other runs
 * rarely reach the critical cases of these protocol rules.
 */
function ofTwoVoters(plan: Plan): Plan {
  const { seed, options } = plan;
  const random = seededRandom(seed, pairStream, 1);
  const { tickMs = defaultMemberOptions.tickMs, raft } = options;
  const gapMs = pairGap * tickMs * (raft?.electionTicks ?? 10);
  const faults = Array.from({ length: Math.floor(pairMs / gapMs) }, (_, i): PlannedFault => {
    const choices = Array.from({ length: choicesPerFault }, () => random.below(2 ** 31));
    return { kind: 'part-two', at: 2_000 + i * gapMs, duration: gapMs, choices };
  });
  // In one run of four, model server processes, which do not leave an advance vote when they shut down.
  const leavesVote = seededRandom(seed, pairStream, 2).below(4) > 0;
  const fixed = { ...options, autopilot: null, raft: { ...raft, leavesVote } };
  return { ...plan, members: 2, learners: 1, options: fixed, chaosMs: pairMs, kinds: ['part-two'], faults };
}

function drawAnyPlan(seed: number, given: PlanOptions): Plan {
  const random = seededRandom(seed, planStream);
  const chance = (percent: number): boolean => random.below(100) < percent;
  const between = (min: number, max: number): number => min + random.below(max - min + 1);
  const members = given.members ?? [2, 2, 3, 3, 5, 7][random.below(6)] ?? 3;
  const chaosMs = given.chaosMs ?? between(20_000, 60_000);
  const kinds = drawKinds(random, given.faults ?? faultsOfAnyGroup, chance);
  const options = withRest(seed, drawOptions(chance, between));
  // A run without faults also has a fault-free network.
  const isFaultless = given.faults?.length === 0;
  const isCalmNetwork = chance(40) || isFaultless;
  const latencyMs = isFaultless ? 0 : drawLatency(seed, options);
  const plan: Plan = {
    seed,
    members,
    learners: chance(50) && !isFaultless ? between(1, 2) : 0,
    options,
    network: {
      asBytes: chance(20),
      ...(latencyMs > 0 && { latencyMs }),
      highWaterBytes: chance(25) && !isFaultless ? between(100, 4_000) : highWaterBytes.bulk,
      faults: {
        loss: isCalmNetwork ? 0 : random.below(30),
        duplication: isCalmNetwork ? 0 : random.below(20),
        replay: chance(30) && !isFaultless ? random.below(5) : 0,
        minDelay: between(0, 5),
        maxDelay: between(5, 60),
        heavyTail: chance(50) && !isFaultless ? random.below(60) : 0,
        reorders: chance(50),
      },
    },
    disk: { minDelay: random.below(3), maxDelay: between(3, 30) },
    clients: given.clients ?? between(2, 6),
    endsAlone: chance(30),
    thinkMs: between(20, 400),
    keys: between(1, 6),
    // A command takes four messages, one after the other.
    patienceMs: between(2_000, 10_000) + 6 * latencyMs,
    chaosMs,
    kinds,
    faults: drawFaults(random, kinds, chaosMs, between),
    keepsCommands: chance(40),
    ...(chance(50) && !isFaultless && { sessions: drawSessionLimits(chance, between) }),
  };
  // The autopilot needs CheckQuorum; without it a leader does not notice unresponsive members.
  if (!chance(40) || isFaultless || options.raft?.checkQuorum === false) return plan;
  return { ...plan, options: { ...options, autopilot: withMinVoters(seed, drawVoterPolicy(chance, between)) } };
}

/**
 * Draws the base latency in milliseconds, usually 0. One in ten runs with PreVote has a round trip of 0.5 to 2 election
 * timeouts, which needs the adaptive timeout (E21). Without PreVote a candidate cannot measure the round trip.
 */
function drawLatency(seed: number, { tickMs = 100, raft }: Partial<MemberOptions>): number {
  const random = seededRandom(seed, latencyStream);
  if (raft?.preVote === false || random.below(10) > 0) return 0;
  const electionMs = tickMs * (raft?.electionTicks ?? 10);
  return Math.floor((electionMs * (25 + random.below(76))) / 100);
}

/** Draws a random policy for the autopilot, which chooses the voters as in production. */
function drawVoterPolicy(
  chance: (percent: number) => boolean,
  between: (min: number, max: number) => number,
): VoterPolicy {
  return {
    voters: chance(70) ? 5 : 3,
    votersOfTwo: chance(50) ? 2 : 1,
    stableMs: between(0, 2_000),
    vanishedMs: between(1_000, 10_000),
    hiddenMs: defaultVoterPolicy.hiddenMs,
  };
}

/** Lets the leader rest (E25) in a third of the runs, and so soon that the pauses between commands suffice. */
function withRest(seed: number, options: Partial<MemberOptions>): Partial<MemberOptions> {
  return seededRandom(seed, restStream).below(3) === 0 ? { ...options, restAfterTicks: 20 } : options;
}

/** Adds `minVoters` to a third of the policies. */
function withMinVoters(seed: number, policy: VoterPolicy): VoterPolicy {
  const minVoters = [3, policy.voters][seededRandom(seed, minVotersStream).below(6)];
  return minVoters === undefined ? policy : { ...policy, minVoters };
}

/** Draws session limits low enough that sessions in use expire: after seconds without a command, or by count. */
function drawSessionLimits(
  chance: (percent: number) => boolean,
  between: (min: number, max: number) => number,
): SessionLimits {
  return {
    silentEntries: between(1, 60),
    silentMs: between(0, 4_000),
    sessions: chance(70) ? between(1, 4) : defaultSessionLimits.sessions,
    outcomeBytes: chance(30) ? between(600, 10_000) : defaultSessionLimits.outcomeBytes,
  };
}

function drawOptions(
  chance: (percent: number) => boolean,
  between: (min: number, max: number) => number,
): Partial<MemberOptions> {
  const electionTicks = between(6, 14);
  return {
    tickMs: chance(70) ? 100 : between(40, 150),
    raft: {
      electionTicks,
      heartbeatTicks: between(1, 2),
      campaignDelayTicks: chance(20) ? between(0, electionTicks - 1) : 0,
      preVote: chance(85),
      checkQuorum: chance(90),
      maxMessageBytes: chance(30) ? between(1, 500) : 64 * 1024,
      maxInflightMessages: chance(30) ? between(1, 4) : 64,
      maxInflightBytes: chance(20) ? between(1, 2_000) : 1024 * 1024,
      maxUncommittedBytes: chance(30) ? between(50, 1_000) : 8 * 1024 * 1024,
      maxCommittedBytes: chance(30) ? between(1, 1_000) : 1024 * 1024,
      maxPendingReads: chance(20) ? between(1, 4) : 10_000,
      trailingEntries: chance(50) ? between(0, 5) : between(0, 40),
      trailingBytes: chance(20) ? between(0, 1_000) : 1024 * 1024,
      snapshotPartBytes: chance(50) ? between(50, 1_000) : between(1_000, 60 * 1024),
      snapshotWindowBytes: between(50, 5_000),
      snapshotTimeoutTicks: between(20, 60),
    },
    proposals: chance(20)
      ? { ...defaultProposalLimits, maxPending: between(1, 8), maxPendingBytes: between(20, 400) }
      : defaultProposalLimits,
    snapshots: {
      entries: chance(50) ? between(10, 40) : between(15, 120),
      bytes: chance(20) ? between(500, 5_000) : 1e9,
    },
  };
}

/**
 * Draws the fault kinds of a run: usually a subset, sometimes one or all, so that each kind occurs with and without the
 * rest.
 */
function drawKinds(
  random: Random,
  kinds: readonly FaultKind[],
  chance: (percent: number) => boolean,
): readonly FaultKind[] {
  if (chance(10)) return kinds;
  if (chance(10)) return kinds.slice(random.below(kinds.length)).slice(0, 1);
  const share = 15 + random.below(60);
  const some = kinds.filter(() => chance(share));
  return some.length > 0 ? some : kinds;
}

function drawFaults(
  random: Random,
  kinds: readonly FaultKind[],
  chaosMs: number,
  between: (min: number, max: number) => number,
): PlannedFault[] {
  if (kinds.length === 0) return [];
  const weighted = kinds.flatMap((kind) => Array.from({ length: faultKinds[kind].weight }, () => kind));
  const meanGapMs = between(500, 4_000);
  const faults: PlannedFault[] = [];
  // Leaves time for the first election.
  let at = between(1_000, 5_000);
  while (at < chaosMs) {
    const kind = weighted[random.below(weighted.length)] ?? 'loss';
    const choices = Array.from({ length: choicesPerFault }, () => random.below(2 ** 31));
    faults.push({ kind, at, duration: between(300, 12_000), choices });
    at += 1 + random.below(2 * meanGapMs);
  }
  return faults;
}
