/** Connections that begin before their code is there. */
import { expect, test } from 'vitest';
import type { Signal } from '../../../src/transport/signaling/signals.ts';
import { type Connect, type ConnectionEnd, deferredConnect } from '../../../src/transport/network/connection.ts';

const turn = (): Promise<void> => new Promise(setImmediate);
const offer: Signal = { type: 'offer', sdp: 'one' };
const candidate: Signal = { type: 'candidate', candidate: { candidate: 'two', sdpMLineIndex: 0, sdpMid: '0' } };

/** A connection that notes what it is told, and the function that loads its code. */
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
  const { promise, resolve, reject } = withResolvers<Connect>();
  const connection = deferredConnect(() => promise)(
    true,
    {},
    {
      signal: () => undefined,
      opened: () => ({ take: () => undefined, ended: () => undefined }),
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

function withResolvers<Value>() {
  let resolve!: (value: Value) => void;
  let reject!: (error: unknown) => void;
  const promise = new Promise<Value>((onValue, onError) => {
    resolve = onValue;
    reject = onError;
  });
  return { promise, resolve, reject };
}

test('a connection gets the signals that came before its code, in order, and those after', async () => {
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

test('a connection that was given up before its code came is never made', async () => {
  const { connection, told, loaded } = begin();
  connection.destroy();
  await loaded();
  expect(told).toEqual([]);
});

test('a connection whose code does not come fails like any other', async () => {
  const { ends, missing } = begin();
  await missing();
  expect(ends).toEqual([{ reason: 'failed', detail: 'could not create the connection: TypeError: offline' }]);
});
