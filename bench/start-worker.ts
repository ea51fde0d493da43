/** Runs a Worker in workerd until the benchmark ends. */
import { Workerd, type WorkerInit } from '../test/server/edge/workerd.ts';
import { atEnd, describeOnFailure, step } from './watchdog.ts';

export async function startWorker(init: WorkerInit): Promise<Workerd> {
  step('workerd to start');
  const workerd = await Workerd.start(init, atEnd);
  describeOnFailure(() => `The Worker's log: ${workerd.log || 'empty'}`);
  return workerd;
}
