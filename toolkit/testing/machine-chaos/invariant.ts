/** Checks the `invariant` option of `runChaos`. It finds the reducer's own bugs, which the model shares. */
import { reasonOf } from '../../../src/machine/committed-command.ts';
import { isPromise } from '../../../src/realms.ts';
import { shortText } from '../../linearizability/explanation.ts';
import { describeCall, describeCommand } from './findings.ts';
import type { MachineHistory } from './machine-history.ts';
import { replay } from './replay.ts';

/**
 * Checks the first state and the state after every logged command, even if no client saw it. Also checks the states
 * that reads returned, because the members may run other code than the test.
 * @throws Error for the first state that violates the invariant
 */
export function checkInvariant<State>(
  history: MachineHistory<State, unknown, unknown>,
  invariant: (state: State) => unknown,
): void {
  const check = (state: State, where: () => string): void => {
    try {
      assertHolds(invariant(state));
    } catch (cause) {
      throw new Error(`the invariant fails ${where()}: ${reasonOf(cause)}\n  state: ${shortText(state)}`, { cause });
    }
  };
  for (const { state, index, applied } of replay(history).steps) {
    check(state as State, () => (applied ? `after ${describeCommand(applied.logged)}` : `at index ${index}`));
  }
  for (const call of history.calls) {
    if (call.kind === 'read' && call.outcome.kind === 'done')
      check(call.outcome.value, () => `for ${describeCall(call)}`);
  }
}

/** Accepts `undefined` and objects too, because assertions return them. */
function assertHolds(returned: unknown): void {
  if (isPromise(returned)) {
    returned.catch(() => undefined);
    throw new Error('it returned a promise, but must be synchronous');
  }
  const isFromAssertion = returned === undefined || Object(returned) === returned;
  if (returned !== true && !isFromAssertion) throw new Error(`it returned ${shortText(returned)} instead of true`);
}
