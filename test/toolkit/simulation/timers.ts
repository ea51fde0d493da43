/**
 * Runs a plan in which the clients' commands also start timers. Besides all other invariants, it checks that each
 * timer fires exactly once, never early, and before the run ends (C10).
 */
import type { ApplyContext } from '../../../src/machine/machine.ts';
import { type Applied, defineMachine, type MachineOptions } from '../../../src/machine/define/reducer.ts';
import { type KeyValueOutput, keyValueModel } from '../../../toolkit/linearizability/key-value-model.ts';
import type { RegisterCommand, Registers } from '../../../toolkit/simulation/clients/register-machine.ts';
import { RegisterScript } from '../../../toolkit/simulation/clients/register-script.ts';
import type { SimGroup } from '../../../toolkit/simulation/cluster/sim-group.ts';
import { isAccessControlFault } from '../../../toolkit/simulation/faults/fault-kinds.ts';
import type { Plan } from '../../../toolkit/simulation/plan.ts';
import { checkHistory, runApplication, type RunOptions, type RunReport } from '../../../toolkit/simulation/run.ts';

interface State extends Registers {
  /** Sorted by time. */
  readonly timers: readonly { readonly id: number; readonly at: number }[];
  readonly fired: number;
  readonly problem: string | null;
}

/** One command in this many starts a timer. */
const timerEvery = 3;
/** Due times are multiples of this, so that several timers share one. */
const gridMs = 500;
const maxSteps = 4;

function apply(
  state: State,
  { id, key, input }: RegisterCommand,
  context: ApplyContext,
): Applied<State, KeyValueOutput> {
  const { time, isDue } = context;
  const { state: value, output: result } = keyValueModel.step(state.values[key] ?? null, input);
  const timers = state.timers.filter((timer) => timer.id !== id);
  if (isDue) {
    const at = state.timers.find((timer) => timer.id === id)?.at;
    const problem = at === undefined ? 'a timer fired twice' : time < at ? 'a timer fired early' : null;
    return { state: { ...state, timers, fired: state.fired + 1, problem }, result };
  }
  if (id % timerEvery === 0) timers.push({ id, at: gridMs * (Math.floor(time / gridMs) + (id % maxSteps)) });
  timers.sort((one, other) => one.at - other.at);
  return { state: { ...state, values: { ...state.values, [key]: value }, timers, digest: String(id) }, result };
}

const options: MachineOptions<State, RegisterCommand, KeyValueOutput> = {
  name: 'timers',
  initial: { values: {}, timers: [], fired: 0, digest: '', problem: null },
  apply,
  due: ({ timers: [first] }) =>
    first && { at: first.at, command: { id: first.id, key: '', input: { operation: 'get', value: null } } },
};

function checkAllFired(group: SimGroup<State, RegisterCommand, KeyValueOutput>): void {
  if (group.until(() => group.leader?.member?.state.timers.length === 0, maxSteps * gridMs + 1000)) return;
  group.fail('L3', 'a timer never fires');
}

export function runWithTimers(plan: Plan, runOptions: RunOptions = {}): RunReport & { readonly fired: number } {
  const script = new RegisterScript(plan.keys);
  let group: SimGroup<State, RegisterCommand, KeyValueOutput> | undefined;
  const report = runApplication<State, RegisterCommand, KeyValueOutput>(
    plan,
    {
      machine: plan.kinds.some(isAccessControlFault)
        ? defineMachine({ ...options, may: 'editor' })
        : defineMachine(options),
      digest: ({ digest, fired, timers }) => `${digest} ${fired} ${timers[0]?.at}`,
      describe: ({ id }) => String(id),
      script,
      invariant: ({ problem }) => problem,
      prepare: (prepared) => (group = prepared),
      verdict: () => {
        if (group !== undefined) checkAllFired(group);
        return checkHistory(script.history);
      },
    },
    runOptions,
  );
  return { ...report, fired: group?.watcher.dueCommands ?? 0 };
}
