/** Connections that are requested before their lazily loaded implementation is available. */
import { expect, test } from 'vitest';
import type { Signal } from '../../../src/transport/signaling/signals.ts';
import { type Connect, type ConnectionEnd, deferredConnect } from '../../../src/transport/network/connection.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const offer: Signal = { type: 'offer', sdp: 'one' };
const candidate: Signal = { type: 'candidate', candidate: { candidate: 'two', sdpMLineIndex: 0, sdpMid: '0' } };

/** Starts a deferred connection that records its calls. `loaded` completes the lazy load, and `missing` fails it. */
function begin() {
  const told: unknown[] = [];
  const ends: ConnectionEnd[] = [];
  const connect: Connect = (initiator) => {
    told.push(initiator);
    return {
      facts: {
        isReachable: true,
        binding: { local: 'here', remote: 'there' },
        path: () => Promise.resolve({ kind: 'webrtc', local: null, remote: null, rttMs: 5 }),
      },
      signal: (signal) => told.push(signal),
      destroy: () => told.push('destroy'),
    };
  };
  const { promise, resolve, reject } = Promise.withResolvers<Connect>();
  const connection = deferredConnect(() => promise)(
    true,
    {},
    {
      signal: () => undefined,
      opened: () => ({ handleMessage: () => undefined, ended: () => undefined }),
      received: () => undefined,
      iceChanged: () => undefined,
      gathered: () => undefined,
      closed: (end) => ends.push(end),
    },
  );
  const loaded = (): Promise<void> => {
    resolve(connect);
    return turn();
  };
  const missing = (): Promise<void> => {
    reject(new TypeError('offline'));
    return turn();
  };
  return { connection, told, ends, loaded, missing };
}

test('a deferred connection buffers signals until its code is loaded, then delivers them in order', async () => {
  const { connection, told, loaded } = begin();
  connection.signal(offer);
  expect(connection.facts.isReachable).toBe(false);
  await loaded();
  connection.signal(candidate);
  expect(told).toEqual([true, offer, candidate]);
  expect(connection.facts).toMatchObject({ isReachable: true, binding: { local: 'here' } });
  connection.destroy();
  expect(told.at(-1)).toBe('destroy');
});

test('a deferred connection that is destroyed before its code is loaded is never created', async () => {
  const { connection, told, loaded } = begin();
  connection.destroy();
  await loaded();
  expect(told).toEqual([]);
});

test('a deferred connection whose code fails to load closes with the reason `failed`', async () => {
  const { ends, missing } = begin();
  await missing();
  expect(ends).toEqual([{ reason: 'failed', detail: 'could not create the connection: TypeError: offline' }]);
});
