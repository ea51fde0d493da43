/** The worker thread of `early-commit.long.test.ts`: plays one script after the other in virtual time. */
import { parentPort } from 'node:worker_threads';
import { Dice } from '../../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../../toolkit/world/scheduler.ts';
import { useGlobals } from '../../world/globals.ts';
import * as lateAcknowledgement from './late-acknowledgement.ts';
import * as latencies from './latencies.ts';

export type Scripts = typeof latencies & typeof lateAcknowledgement;
export type Outcome<Result> = { readonly result: Result } | { readonly error: string };

const scripts: Scripts = { ...latencies, ...lateAcknowledgement };

async function play(script: keyof Scripts, setup: never): Promise<Outcome<unknown>> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(1, 0));
  const outcomes: Outcome<unknown>[] = [];
  scripts[script](scheduler, setup).then(
    (result) => outcomes.push({ result }),
    (error: unknown) => outcomes.push({ error: String(error) }),
  );
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 600_000);
  return outcomes[0] ?? { error: 'the script did not end' };
}

parentPort?.on('message', ([script, setup]: [keyof Scripts, never]) => {
  void play(script, setup).then((outcome) => parentPort?.postMessage(outcome));
});
