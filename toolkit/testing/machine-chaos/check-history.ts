/**
 * Checks the history of a chaos test against the application's reducer. The group's log proposes an order, and supplies
 * each command's context. Nothing else is taken on trust: the reducer recomputes every state and outcome (`replay.ts`),
 * and every call must fit that order at a moment between its start and its end (`placement.ts`).
 */
import { integerInRange, object, orInvalid, validateObject, validator } from '../../../src/arguments.ts';
import { validateMachine } from '../../../src/machine/machine.ts';
import { listDifferences } from '../difference.ts';
import { withEvidence } from '../evidence.ts';
import { faultsOfHistory, withFaults } from '../played-faults.ts';
import { contrastOutcomes, describeCall, describeCommand, describeOutcome, explainMisfit } from './findings.ts';
import type { LoggedCommand, MachineHistory } from './machine-history.ts';
import { hasAnswer, isExpected, isProposalOf, placeCalls, type Placement } from './placement.ts';
import { firstNondeterministic, type Replay, replay, type Step } from './replay.ts';

type AnyHistory = MachineHistory<unknown, unknown, unknown>;

/** The result of `checkMachineHistory`. */
export interface MachineVerdict {
  /** `inconclusive`: the history neither proves nor disproves linearizability. Treat it as a failure of the test. */
  readonly verdict: 'linearizable' | 'violated' | 'inconclusive';
  /** The verdict in words, with its cause and the seed of the run. */
  readonly explanation: string;
  /** What the check did not cover in this run, one sentence each. */
  readonly leftOut: readonly string[];
}

const aList = validator('an array', Array.isArray);
const readHistory = object<AnyHistory>(
  { machine: validateMachine, seed: integerInRange(0), start: validateObject, log: aList, calls: aList },
  'machine',
  'seed',
  'start',
  'log',
  'calls',
);

const headings = { linearizable: 'linearizable', violated: 'not linearizable', inconclusive: 'no verdict' };

/**
 * Checks the results, rejections and reads that `runChaos` recorded against the machine's reducer.
 * @throws RaftError INVALID_ARGUMENT if `history` is not from `runChaos` with a `machine`
 */
export function checkMachineHistory<State, Command, Result>(
  history: MachineHistory<State, Command, Result>,
): MachineVerdict {
  const read = readHistory(history, 'history') as AnyHistory;
  return orInvalid(() => {
    const replayed = replay(read);
    const placement = placeCalls(read.calls, replayed.steps);
    const [verdict, cause] = judge(read, replayed, placement);
    const finding = `${headings[verdict]} (seed ${read.seed}): ${cause}`;
    const explanation = verdict === 'linearizable' ? finding : withFaults(finding, faultsOfHistory.get(history) ?? []);
    const result = { verdict, explanation, leftOut: omissions(read, replayed, placement) };
    if (verdict === 'linearizable') return result;
    const { seed, start, log, calls } = read;
    // Each read holds a whole state, so only the call that has no place is complete.
    const outline = calls.map((call) => (call.kind === 'read' ? describeCall(call) : call));
    return withEvidence(result, 'history.txt', {
      explanation,
      call: placement.misfit,
      seed,
      start,
      log,
      calls: outline,
    });
  }, 'the history cannot be checked: ');
}

function judge(history: AnyHistory, replayed: Replay, placement: Placement): [MachineVerdict['verdict'], string] {
  const { steps } = replayed;
  const [first, second] = firstNondeterministic(history, replayed) ?? [];
  if (first?.applied) {
    const remedy = 'Look for a variable outside the state, and with `pinned: false` for `Date` and `Math.random`';
    const lines = [
      `the reducer is not deterministic for ${describeCommand(first.applied.logged)}. ${remedy}`,
      ...listDifferences('state', first.state, second?.state, ', and then '),
      ...listDifferences('outcome', first.applied.expected, second?.applied?.expected, ', and then '),
    ];
    return ['inconclusive', lines.join('\n')];
  }
  const { misfit } = placement;
  const violation = repeatedProposal(steps) ?? wrongEntry(steps) ?? (misfit && explainMisfit(misfit, steps, placement));
  if (violation !== undefined) return ['violated', violation];
  const surplus = surplusCommand(history, placement);
  if (surplus !== undefined) return ['inconclusive', surplus];
  return ['linearizable', `the reducer explains ${history.calls.filter(hasAnswer).length} answers`];
}

function repeatedProposal(steps: readonly Step[]): string | undefined {
  const seen = new Map<string, LoggedCommand<unknown, unknown>>();
  for (const { logged } of steps.flatMap(({ applied }) => applied ?? [])) {
    if (logged.proposal === null) continue;
    const first = seen.get(logged.proposal);
    if (first) return `a command was applied twice: ${describeCommand(first)}, and again at index ${logged.index}`;
    seen.set(logged.proposal, logged);
  }
  return undefined;
}

/** Compares each command's outcome on a member with the reducer's, whoever proposed the command. */
function wrongEntry(steps: readonly Step[]): string | undefined {
  for (const { logged, expected, isUnscheduled } of steps.flatMap(({ applied }) => applied ?? [])) {
    if (isUnscheduled) return `the scheduled command ${describeCommand(logged)} was not due`;
    // The log does not have the code of a rejection.
    const code = expected.kind === 'rejected' ? expected.code : 'REJECTED';
    const outcome =
      logged.kind === 'applied'
        ? ({ kind: 'done', value: logged.result } as const)
        : ({ kind: 'rejected', code, message: logged.reason } as const);
    if (isExpected(outcome, expected)) continue;
    return (
      `for ${describeCommand(logged)} a member computed ${describeOutcome(outcome)}, but the reducer gives ` +
      `${describeOutcome(expected)}. A command was applied twice or skipped, or the member's reducer behaves ` +
      'differently: it is other code, or has `utc: false` and depends on the locale or the time zone' +
      contrastOutcomes(outcome, expected)
    );
  }
  return undefined;
}

/** Finds a command that the log has more often than the clients proposed it. The application may have proposed it. */
function surplusCommand({ calls }: AnyHistory, { unclaimed }: Placement): string | undefined {
  for (const logged of unclaimed) {
    const equal = calls.filter((call) => isProposalOf(call, logged));
    if (equal.length === 0) continue;
    return [
      `no call accounts for ${describeCommand(logged)}. Either it was applied twice, or although its call failed, ` +
        'or the application proposed an equal command itself. In the last case, let `command` make other commands',
      ...equal.slice(0, 3).map((call) => `  ${describeCall(call)}`),
    ].join('\n');
  }
  return undefined;
}

function omissions({ log, calls }: AnyHistory, { contextUsed }: Replay, { unclaimed }: Placement): string[] {
  const leftOut: string[] = [];
  const trusted = ['time', 'wallTime', 'random'].filter((field) => contextUsed.has(field));
  for (const field of trusted) leftOut.push(`\`context.${field}\` was taken from the log, and was not itself checked`);
  if (log.some((entry) => entry.kind !== 'gap' && entry.isDue === true)) {
    leftOut.push('scheduled commands were replayed, but their delay was not checked');
  }
  if (unclaimed.length > 0) {
    leftOut.push(`${unclaimed.length} commands of the application were replayed, but its calls were not recorded`);
  }
  const unknown = calls.filter(({ kind, outcome }) => kind === 'propose' && outcome.kind === 'unknown').length;
  if (unknown > 0) leftOut.push(`${unknown} proposals have no answer to check`);
  for (const { from, index } of log.filter((entry) => entry.kind === 'gap')) {
    leftOut.push(`the entries ${from} to ${index} were compacted too early: they and their calls were not checked`);
  }
  return leftOut;
}
