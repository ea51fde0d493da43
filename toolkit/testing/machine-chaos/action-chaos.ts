/** `runChaos` with `act`: simulated users work in the application under random faults, and the history is checked. */
import { callOptions, validateFunction } from '../../../src/arguments.ts';
import type { Cluster, ClusterMember } from '../cluster.ts';
import { aCluster } from '../cluster-arguments.ts';
import { withEvidenceOf } from '../evidence.ts';
import { describeMissedFaults } from '../faults.ts';
import { type ActionSource, Actors } from './actors.ts';
import { checkMachineHistory } from './check-history.ts';
import {
  type MachineChaosOptions,
  type MachineChaosReport,
  machineChaosValidators,
  runWorkload,
} from './machine-chaos.ts';
import type { MachineHistory } from './machine-history.ts';
import { placeCalls } from './placement.ts';
import { replay } from './replay.ts';

/** Options of `runChaos` with simulated users. */
export interface ActionChaosOptions<State, Command, Result, Member = ClusterMember<State, Command, Result>>
  extends
    Omit<MachineChaosOptions<State, Command, Result>, 'command'>,
    Partial<Pick<MachineChaosOptions<State, Command, Result>, 'command'>> {
  /**
   * One action of a user, such as a few clicks. It runs repeatedly on every member. An error fails the run, unless it
   * is a call's `RaftError`, or the page was crashed, closed, reloaded, frozen or hidden during the action.
   */
  readonly act: (source: ActionSource<Member>) => unknown;
}

/** The result of `runChaos` with simulated users. Its history has already been checked. */
export interface ActionChaosReport<State, Command, Result> extends MachineChaosReport<State, Command, Result> {
  /** The number of actions that ran to their end. */
  readonly actions: number;
  /** What the run did not check, one sentence each. */
  readonly leftOut: readonly string[];
}

const readOptions = callOptions<ActionChaosOptions<unknown, unknown, unknown>>(
  { ...machineChaosValidators, act: validateFunction },
  'machine',
  'act',
  'durationMs',
);

export async function runActionChaos(
  cluster: Cluster<unknown, unknown, unknown>,
  given: ActionChaosOptions<unknown, unknown, unknown>,
): Promise<ActionChaosReport<unknown, unknown, unknown>> {
  aCluster(cluster, 'cluster');
  const { act, ...options } = readOptions(given);
  return runWorkload(cluster, options, ({ seed, pace, print }) => {
    const actors = new Actors({ cluster, act, seed, pace });
    return {
      actors,
      conclude(report) {
        const checked = checkMachineHistory(report.history);
        const { verdict, explanation, leftOut: unchecked } = checked;
        if (verdict !== 'linearizable') throw withEvidenceOf(checked, new Error(explanation));
        checkActionsCommitted(report.history, actors);
        const leftOut = [...actors.leftOut, ...unchecked];
        if (options.invariant === undefined) leftOut.push('no `invariant` checked the rules of the application');
        print(`runChaos passed (seed ${seed}): ${actors.completed} actions completed`);
        for (const sentence of leftOut) print(`  note on coverage: ${sentence}`);
        // The nemesis has already printed these.
        leftOut.push(...describeMissedFaults(cluster, report.faults));
        return { ...report, actions: actors.completed, leftOut };
      },
    };
  });
}

/** The commands of `command` and scheduled ones do not count: they would hide actions that miss their target. */
function checkActionsCommitted(history: MachineHistory<unknown, unknown, unknown>, actors: Actors): void {
  const { unclaimed } = placeCalls(history.calls, replay(history).steps);
  if (unclaimed.some(({ kind }) => kind === 'applied')) return;
  const rejections = new Set(unclaimed.flatMap((logged) => (logged.kind === 'applied' ? [] : logged.reason)));
  const details = [
    `${actors.completed} actions completed`,
    ...actors.leftOut,
    ...[...rejections].slice(0, 5).map((reason) => `rejected: ${reason}`),
  ];
  throw new Error(['the run proves nothing, because its actions committed no command', ...details].join('\n  '));
}
