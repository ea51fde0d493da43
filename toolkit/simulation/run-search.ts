/**
 * Finds a short run in which a broken rule has a user-visible consequence: performs random actions until one occurs,
 * then removes every action that is not needed ("delta debugging", Zeller and Hildebrandt 2002).
 */
import { integerInRange } from '../../src/arguments.ts';
import { type Random, seededRandom } from '../../src/core/random.ts';
import type { NodeId } from '../../src/core/types.ts';
import type { Harm } from './checkers/harm.ts';
import type { Violation } from './checkers/violation.ts';
import {
  aBrokenRule,
  aSeed,
  type ClusterAction,
  type ClusterActionKind,
  type ClusterSetup,
} from './cluster-actions.ts';
import { mutantNamed } from './mutants/all.ts';
import { linkedMs, pick, playPlot } from './search-plots.ts';
import { type ClusterRun, SimulatedCluster } from './simulated-cluster.ts';

/** A run in which a deliberately broken rule causes an invariant violation. */
export interface HarmfulRun {
  readonly run: ClusterRun;
  readonly violation: Violation;
  /** The user-visible consequence of the violation; null if there was none. */
  readonly harm: Harm | null;
}

/** The progress that `searchHarm` yields after each run. */
export interface SearchProgress {
  /** The number of runs executed so far. */
  readonly runs: number;
  /** The shortest run found so far; null until the search has chosen a run to shorten. */
  readonly found: HarmfulRun | null;
}

const actionsInRun = 32;
/** A run starts with a scripted scenario from `search-plots.ts`, and has another after every this many actions. */
const actionsBetweenPlots = 8;
const pausesMs = [30, 100, 400] as const;
/** How long a run continues after its last action, in milliseconds, because the harm may come later. */
const aftermathMs = 5000;
/** The number of further runs to try for a user-visible harm, after the first run with a violation. */
const runsForHarm = 100;

/** How often each action is drawn, relative to the others. */
const weights: Readonly<Partial<Record<ClusterActionKind, number>>> = {
  write: 12,
  read: 6,
  crash: 5,
  leave: 2,
  start: 6,
  freeze: 2,
  wake: 3,
  'time-out': 6,
  snapshot: 2,
  wipe: 1,
  transfer: 3,
  add: 2,
  promote: 3,
  demote: 2,
  remove: 2,
  cut: 5,
  heal: 3,
  part: 4,
  'heal-all': 4,
  drop: 3,
  repeat: 5,
  delay: 5,
};

const drawn: readonly ClusterActionKind[] = Object.entries(weights).flatMap(([kind, weight]) =>
  Array.from({ length: weight }, () => kind as ClusterActionKind),
);

/**
 * The action mix for read mutants, whose bugs show when a client reads from a leader that was replaced while frozen.
 */
const drawnForReads: readonly ClusterActionKind[] = [
  ...drawn,
  ...Array.from({ length: 60 }, (_, i) => (['read', 'freeze', 'wake', 'write'] as const)[i % 4] ?? 'read'),
];

function drawAction(random: Random, cluster: SimulatedCluster, number: number): ClusterAction | null {
  const { members, flights, setup } = cluster;
  const isOfReads = setup.broken !== null && mutantNamed(setup.broken).breaks.startsWith('Q');
  const kind = pick(random, isOfReads ? drawnForReads : drawn) ?? 'write';
  // Prefer the leader as the target, because most rules concern it.
  const some = (): NodeId | undefined => (random.below(3) === 0 ? cluster.leader : null) ?? pick(random, members);
  const member = some();
  const from = some();
  const to = some();
  const flight = pick(random, flights);
  const needsFlight = kind === 'drop' || kind === 'repeat' || kind === 'delay';
  if (needsFlight && flight === undefined) return null;
  if (kind === 'add' && members.length >= 6) return null;
  const side = members.filter(() => random.below(2) === 0);
  const key = random.below(4) === 0 ? 'y' : 'x';
  const all = { kind, member, from, to, side, key, value: String(number), flight, ms: 100 + random.below(5000) };
  return all as unknown as ClusterAction;
}

function drawSetup(random: Random, seed: number, broken: string): Partial<ClusterSetup> {
  const electionTicks = 8 + random.below(8);
  return {
    seed,
    broken,
    members: [3, 3, 3, 3, 4, 5][random.below(6)] ?? 3,
    latencyMs: [20, 30 + random.below(50)],
    electionTicks,
    heartbeatTicks: 1 + random.below(4),
    snapshotEntries: 3 + random.below(8),
    sendsSingly: random.below(2) === 0,
    // Use the plain algorithm: Flotilla's retries and extra checks would hide the harm.
    asInThePaper: true,
  };
}

function playRandomly(seed: number, broken: string): HarmfulRun | null {
  const random = seededRandom(seed);
  const cluster = new SimulatedCluster(drawSetup(random, seed, broken));
  cluster.passTo(linkedMs);
  for (let number = 1; number <= actionsInRun && cluster.harm === null; number++) {
    cluster.take();
    if (number % actionsBetweenPlots === 1) {
      playPlot(random, cluster);
      continue;
    }
    const action = drawAction(random, cluster, number);
    if (action !== null) cluster.act(action);
    if (action?.kind === 'wake') cluster.act({ kind: 'read', member: action.member, key: 'x' });
    // Keep pauses short: many bugs need several actions in quick succession.
    cluster.passTo(cluster.now + random.below(pick(random, pausesMs) ?? 1));
  }
  return harmOf(cluster);
}

function harmOf(cluster: SimulatedCluster): HarmfulRun | null {
  if (cluster.harm === null) cluster.passTo(cluster.now + aftermathMs);
  const { run, violation, harm } = cluster;
  return violation === null ? null : { run, violation, harm };
}

/** Replays a run, and returns its violation and harm; null if it violates nothing. */
function replay(run: ClusterRun): HarmfulRun | null {
  return harmOf(SimulatedCluster.play(run, run.actions.at(-1)?.[0] ?? 0));
}

/**
 * Searches for a short run in which a broken rule causes a violation. Yields after each run, so that the caller can
 * cancel the search or do other work.
 * @param broken the name of a mutant, as in `ClusterSetup`
 * @param seed the seed of the search; the same seed finds the same run
 * @returns the shortest run found; null if none was found in `maxRuns` runs
 * @throws RaftError INVALID_ARGUMENT
 */
export function searchHarm(broken: string, seed: number, maxRuns = 1000): Generator<SearchProgress, HarmfulRun | null> {
  aBrokenRule(broken, 'broken');
  aSeed(seed, 'seed');
  integerInRange(1)(maxRuns, 'maxRuns');
  return search(broken, seed, maxRuns);
}

function* search(broken: string, seed: number, maxRuns: number): Generator<SearchProgress, HarmfulRun | null> {
  let runs = 0;
  let found: HarmfulRun | null = null;
  for (let last = maxRuns; (found?.harm ?? null) === null && runs < last;) {
    const played = playRandomly((seed + runs) % 2 ** 32, broken);
    runs++;
    if (found === null && played !== null) last = Math.min(last, runs + runsForHarm);
    if (found === null || played?.harm) found = played;
    yield { runs, found: (found?.harm ?? null) === null ? null : found };
  }
  if (found === null) return null;
  // Remove ever smaller chunks of actions, until no single action can be removed.
  for (let size = Math.ceil(found.run.actions.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let first = 0; first < found.run.actions.length;) {
      const { setup, actions }: ClusterRun = found.run;
      const shorter = replay({ setup, actions: actions.toSpliced(first, size) });
      const isAsBad = found.harm !== null ? shorter?.harm : shorter?.violation.invariant === found.violation.invariant;
      if (isAsBad && shorter !== null) found = shorter;
      else first += size;
      yield { runs: ++runs, found };
    }
  }
  return found;
}
