/** Checks the `invariant` option of `runChaos`. It finds the reducer's own bugs, which the model shares. */
import { reasonOf } from '../../../src/machine/log/committed-command.ts';
import { seededRandom } from '../../../src/core/random.ts';
import { randomSeedAt } from '../../../src/machine/machine.ts';
import type { Seal } from '../../../src/machine/environment/seal.ts';
import { isPromise } from '../../../src/realms.ts';
import { shortText } from '../../linearizability/explanation.ts';
import { haveSameContent, listDifferences } from '../difference.ts';
import { addEvidenceFile, withEvidence } from '../evidence.ts';
import { describeCall, describeCommand, nearestStep } from './findings.ts';
import type { MachineHistory } from './machine-history.ts';
import { outline } from './outline.ts';
import type { AnyCall } from './placement.ts';
import { contextOf, formatReducerTest } from './reducer-test.ts';
import { asReducer, type Reducer, type Replay, replay, type Step } from './replay.ts';
import { type AnyLogged, type Counterexample, shrink, shrinkingMs } from './shrink.ts';
import { runRules } from '../../../src/machine/environment/run-rules.ts';

type Invariant = (state: unknown) => unknown;

/** How an invariant has failed for a state. */
interface Violation {
  readonly cause: unknown;
  /** What the invariant returned; false if it threw. */
  readonly returned: unknown;
}

/** Lines for the error's message, and fields for its evidence. */
interface Explanation {
  readonly lines: readonly string[];
  readonly evidence?: { readonly shrunk: Counterexample; readonly test: string };
}

/** A longer test would bury the failure, so it is only in the evidence. */
const maxPrintedTestLength = 10_000;
const stateLength = 2000;
const testFileName = 'reducer-test.txt';
const notReproduced = 'A replay of the reducer cannot reproduce this failure, so the commands were not shrunk.';

/**
 * Checks the first state and the state after every logged command, even if no client saw it. Also checks the states
 * that reads returned, because the members may run other code than the test.
 * @throws Error for the first state that violates the invariant, with the commands that lead to it as a unit test
 */
export function checkInvariant<State>(
  history: MachineHistory<State, unknown, unknown>,
  given: (state: State) => unknown,
): void {
  const invariant = given as Invariant;
  const replayed = replay(history);
  const { steps } = replayed;
  const { seed, start, log } = history;
  const failure = (where: string, state: unknown, { cause }: Violation, { lines, evidence }: Explanation): Error => {
    const message = [
      `the invariant fails ${where}: ${reasonOf(cause)}`,
      `  state: ${outline(state, stateLength)}`,
      ...lines,
    ];
    const error = new Error(message.join('\n'), { cause });
    return withEvidence(error, 'invariant.txt', { state, ...evidence, seed, start, log });
  };
  for (const [position, { state, index, applied }] of steps.entries()) {
    const violation = violationOf(invariant, state);
    if (violation === null) continue;
    if (applied === null) {
      const lines = ['No recorded command leads to this state, so there is nothing to shrink.'];
      throw failure(`at index ${index}`, state, violation, { lines });
    }
    const changes = listDifferences('state', steps[position - 1]?.state, state, ' → ');
    const shrunk = explainByShrinking(asReducer(history.machine), invariant, replayed, position);
    const lines = [changes.length > 0 ? 'The command changed:' : 'The command changed nothing.', ...changes];
    throw failure(`after ${describeCommand(applied.logged)}`, state, violation, {
      ...shrunk,
      lines: [...lines, '', ...shrunk.lines],
    });
  }
  for (const call of history.calls) {
    if (call.kind !== 'read' || call.outcome.kind !== 'done') continue;
    const violation = violationOf(invariant, call.outcome.value);
    if (violation !== null)
      throw failure(`for ${describeCall(call)}`, call.outcome.value, violation, explainRead(call, steps));
  }
}

/** Accepts `undefined` and objects too, because assertions return them. */
function violationOf(invariant: Invariant, state: unknown): Violation | null {
  let returned: unknown;
  try {
    returned = invariant(state);
  } catch (cause) {
    return { cause, returned: false };
  }
  if (isPromise(returned)) {
    returned.catch(() => undefined);
    return { cause: new Error('it returned a promise, but must be synchronous'), returned };
  }
  if (returned === true || returned === undefined || Object(returned) === returned) return null;
  return { cause: new Error(`it returned ${shortText(returned)} instead of true`), returned };
}

function explainRead(read: AnyCall, steps: readonly Step[]): Explanation {
  const state = read.outcome.kind === 'done' ? read.outcome.value : undefined;
  const nearest = nearestStep(state, steps);
  return {
    lines: [
      `${notReproduced} The member runs other code than the test, or the reducer is not deterministic.`,
      `The read differs from the reducer's state at index ${nearest?.index}:`,
      ...listDifferences('state', state, nearest?.state, ' instead of '),
    ],
  };
}

/** Shrinks the commands that lead to the step at `position`, from the start or from the last gap before it. */
function explainByShrinking(reducer: Reducer, invariant: Invariant, replayed: Replay, position: number): Explanation {
  const steps = replayed.steps.slice(0, position + 1);
  const first = steps.findLastIndex(({ applied }) => applied === null);
  const commands = steps
    .slice(first)
    .flatMap(({ applied }): AnyLogged[] => (applied?.expected.kind === 'done' ? [applied.logged] : []));
  const holds = (state: unknown): boolean => violationOf(invariant, state) === null;
  const shrunk = shrink(reducer, { start: steps[first]?.state, commands }, holds);
  // Most reducers do without the group's time zone and `Math.random`, and get a test without the seal.
  const plain = shrunk && runAsPrinted(reducer, invariant, shrunk, null);
  const seal = plain === null ? (shrunk?.commands.at(-1)?.seal ?? null) : null;
  const violation = plain ?? (shrunk && seal && runAsPrinted(reducer, invariant, shrunk, seal));
  if (shrunk === null || violation === null) {
    return { lines: [`${notReproduced} The reducer or the invariant is probably not deterministic.`] };
  }
  const test = formatReducerTest({
    ...shrunk,
    isFromInitial: haveSameContent(shrunk.start, reducer.initial),
    usesRandom: replayed.contextUsed.has('random'),
    seal,
    invariant,
    returnsProblem: violation.returned !== false,
  });
  addEvidenceFile(testFileName, () => `${test}\n`);
  const limit = shrunk.isComplete ? '' : `, until the limit of ${shrinkingMs / 1000} s`;
  const summary = `Shrunk from ${position - first} to ${shrunk.commands.length} commands${limit}.`;
  const lines =
    test.length <= maxPrintedTestLength
      ? [`${summary} This unit test replays them:`, '', test, '']
      : [
          `${summary} Their unit test is too long to print: see \`error.evidence.test\`, or ${testFileName} in Playwright.`,
        ];
  return { lines, evidence: { shrunk, test } };
}

/** Does what the printed test does, which calls the reducer directly. Returns null unless only its last step fails. */
function runAsPrinted(
  reducer: Reducer,
  invariant: Invariant,
  { start, commands }: Counterexample,
  seal: Seal | null,
): Violation | null {
  let state = start;
  for (const logged of commands) {
    if (violationOf(invariant, state) !== null) return null;
    const random = seededRandom(...randomSeedAt(logged.index, logged.term, logged.seal ?? null));
    const apply = (): unknown => reducer.apply(state, logged.command, { ...contextOf(logged), random }).state;
    try {
      state = seal === null ? apply() : runRules({ seal }, apply);
    } catch {
      return null;
    }
  }
  return violationOf(invariant, state);
}
