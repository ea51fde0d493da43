/**
 * Closes links while both of their ends send. `node-connection.real.test.ts` runs this as a process, which has to end
 * by itself: the binding of libdatachannel keeps it alive for each connection that is not closed in full.
 */
import * as webrtc from 'node-datachannel';
import { nodeConnection } from '../../src/node/node-connection.ts';
import { networkPair } from '../transport/link-pairs.ts';

const open = networkPair(nodeConnection(webrtc));
const links = Number(process.argv[2]);
const small = new Uint8Array(200);
const large = new Uint8Array(60_000);

async function closeWhileSending(number: number): Promise<void> {
  const ends: string[] = [];
  const listener = { received: () => undefined, closed: ({ reason }: { reason: string }) => ends.push(reason) };
  const pair = await open(listener, listener);
  for (let turn = 0; ends.length < 2; turn++) {
    // Close one end in mid-transfer, or both at once. Some close without a graceful shutdown.
    if (turn === number % 5) {
      pair[0].close(number % 3 === 0 ? { reason: 'silent', detail: 'for a test' } : undefined);
      if (number % 4 === 0) pair[1].close();
    }
    for (const link of pair) {
      for (let i = 0; i < 100; i++) link.send(small, 'control');
      link.send(large, 'bulk');
    }
    if (number % 10 === 0) globalThis.gc?.();
    await new Promise(setImmediate);
  }
}

let next = 0;
const several = async (): Promise<void> => {
  while (next < links) await closeWhileSending(next++);
};
await Promise.all([several(), several(), several(), several()]);

const thrown = new Promise<unknown[]>((resolve) => process.once('uncaughtException', (...args) => resolve(args)));
const fail = (): never => {
  throw new Error('thrown in a callback');
};
const [one, other] = await open(
  { received: fail, closed: () => undefined },
  { received: fail, closed: () => undefined },
);
other.send(small, 'control');
const [error] = (await thrown) as [Error];
one.close();
process.stdout.write(`${links} links closed; ${error.message}`);
