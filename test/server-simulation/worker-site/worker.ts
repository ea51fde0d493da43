/** The worker thread that runs the stories, because the simulation replaces global timers. */
import { parentPort } from 'node:worker_threads';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { stories } from './stories.ts';

export type StoryResponse = { readonly result: unknown } | { readonly error: string };

const limitMs = 48 * 3_600_000;

async function run(name: keyof typeof stories, argument: never): Promise<StoryResponse | undefined> {
  const scheduler = new Scheduler();
  let response: StoryResponse | undefined;
  scheduler.director.later(() => {
    stories[name](scheduler, argument).then(
      (result) => (response = { result }),
      (error: unknown) => (response = { error: String(error) }),
    );
  });
  scheduler.director.after(limitMs, () => (response = { error: 'the story does not end' }));
  await scheduler.run(() => response !== undefined);
  return response;
}

parentPort?.on('message', ([name, argument]: Parameters<typeof run>) => {
  void run(name, argument).then((response) => parentPort?.postMessage(response));
});
