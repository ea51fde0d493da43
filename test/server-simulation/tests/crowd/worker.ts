/** The worker thread of a `Crowd`. It advances virtual time only while it performs a call. */
import { parentPort } from 'node:worker_threads';
import { type CrowdPlan, SimulatedCrowd } from './simulated-crowd.ts';

export type CrowdMethod = Exclude<keyof SimulatedCrowd, 'scheduler'>;

export type CrowdRequest =
  | { readonly method: 'begin'; readonly plan: CrowdPlan }
  | { readonly method: CrowdMethod; readonly args: readonly unknown[] };

export type CrowdResponse = { readonly result: unknown } | { readonly error: string };

let current: SimulatedCrowd | null = null;

async function perform(request: CrowdRequest): Promise<CrowdResponse> {
  if (request.method === 'begin') {
    current = new SimulatedCrowd(request.plan);
    return { result: undefined };
  }
  const crowd = current;
  if (crowd === null) return { error: 'call begin() first' };
  const responses: CrowdResponse[] = [];
  crowd.scheduler.director.later(() => {
    new Promise((resolve) => resolve(Reflect.apply(crowd[request.method], crowd, request.args))).then(
      (result) => responses.push({ result }),
      (error: unknown) => responses.push({ error: String(error) }),
    );
  });
  await crowd.scheduler.run(() => responses.length > 0);
  return responses[0] ?? { error: 'the call did not end' };
}

parentPort?.on('message', (request: CrowdRequest) => {
  void perform(request).then((response) => parentPort?.postMessage(response));
});
