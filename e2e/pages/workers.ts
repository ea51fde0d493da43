/** The library-only page, with functions that start `worker.ts` and resolve with its first message. */
import * as flotilla from '../../src/index.ts';
import { list } from '../machine.ts';
import { offer } from './offer.ts';

const firstMessage = (from: Worker | MessagePort): Promise<unknown> =>
  new Promise((resolve) => (from.onmessage = ({ data }: MessageEvent) => resolve(data)));

offer(flotilla, list);
Object.assign(globalThis, {
  startWorker: () => firstMessage(new Worker(new URL('worker.ts', import.meta.url), { type: 'module' })),
  startSharedWorker: () =>
    firstMessage(new SharedWorker(new URL('worker.ts', import.meta.url), { type: 'module' }).port),
});
