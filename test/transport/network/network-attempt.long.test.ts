/** Connection attempts over real WebRTC that fail in different stages. The failure reason names the stage. */
import * as webrtc from 'node-datachannel';
import { describe, expect, test } from 'vitest';
import { nodeConnection } from '../../../src/node/node-connection.ts';
import { noBinding } from '../../../src/transport/link.ts';
import { defaultStageTimeouts } from '../../../src/transport/signaling/link-attempt.ts';
import { NetworkAttempt } from '../../../src/transport/network/network-attempt.ts';
import type { Connect, ConnectionListener } from '../../../src/transport/network/connection.ts';

import { attempt, type Outcome } from './tampered-attempts.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const connect = nodeConnection(webrtc);

describe('a connection attempt', { timeout: 40_000 }, () => {
  test('opens a link when no signal is tampered with', async () => {
    const ended = await attempt(connect, 'nothing');
    expect(ended.map(({ reason }) => reason)).toEqual(['opened', 'opened']);
  });

  test('fails in the signaling stage when the answer is lost, and in the ICE stage at the other end', async () => {
    const [one, other] = await attempt(connect, 'lost answer');
    expect(one).toMatchObject({ reason: 'no-signaling', detail: expect.stringContaining('no answer') as string });
    expect(other?.reason).toMatch(/^(ice|channels)-failed$/);
  });

  test('fails in the ICE stage when no candidate pair works, and reports the number of local candidates', async () => {
    const ended = await attempt(connect, 'no addresses');
    for (const { reason, detail } of ended) {
      expect(reason).toBe('ice-failed');
      expect(detail).toMatch(
        /^ICE found no working candidate pair within 1000 ms \([1-9]\d* local candidates tried\)$/,
      );
    }
  });

  test.each(['offer', 'answer'] as const)(
    'fails when the certificate does not match the fingerprint in the %s',
    async (type) => {
      const ended = await attempt(connect, `another fingerprint in the ${type}`);
      // In Node a connection may fail before it reports that ICE has connected.
      for (const { reason } of ended) expect(reason).toMatch(/^(channels|ice)-failed$/);
    },
  );

  test('fails at both ends when the offer has an invalid session description', async () => {
    const ended = await attempt(connect, 'invalid offer');
    expect(ended.map(({ reason }) => reason).sort()).toEqual(['ice-failed', 'no-signaling']);
  });
});

test('an attempt extends its timeout and sets `awaitsUser` while the browser may prompt for local network access', () => {
  for (const isAsking of [true, false]) {
    const clock = new VirtualClock();
    const failures: Outcome[] = [];
    const made = new NetworkAttempt(
      {
        number: 1,
        initiator: false,
        configuration: {},
        clock,
        timeouts: defaultStageTimeouts,
        isAsking: () => isAsking,
        connect: () => ({
          facts: { isReachable: false, binding: noBinding, path: () => Promise.reject(new Error('there is none')) },
          signal: () => undefined,
          destroy: () => undefined,
        }),
      },
      {
        signal: () => undefined,
        opened: () => ({ received: () => undefined, closed: () => undefined }),
        failed: (failure) => failures.push(failure),
      },
    );
    made.signal({ type: 'answer', sdp: '' });
    expect(made.awaitsUser).toBe(false);
    clock.pass(5000);
    expect(made.awaitsUser).toBe(isAsking);
    clock.pass(10_000);
    expect(failures).toHaveLength(isAsking ? 0 : 1);
    clock.pass(60_000);
    expect(failures).toHaveLength(1);
  }
});

test.each([
  ['the same public address', ['192.0.2.1'], ['192.0.2.1'], true],
  ['different public addresses', ['192.0.2.1'], ['198.51.100.7'], false],
  ['a public address on one side only', [], ['198.51.100.7'], false],
])(
  'with %s, an attempt suspects a permission prompt only if the hosts may share a network',
  (_, ours, theirs, isSuspected) => {
    const clock = new VirtualClock();
    const failures: Outcome[] = [];
    const listeners: ConnectionListener[] = [];
    const line = (address: string): string => `candidate:1 1 udp 1677729535 ${address} 50000 typ srflx raddr 0.0.0.0`;
    const connect: Connect = (_initiator, _configuration, listener) => {
      listeners.push(listener);
      return {
        facts: { isReachable: false, binding: noBinding, path: () => Promise.reject(new Error('there is none')) },
        signal: () => undefined,
        destroy: () => undefined,
      };
    };
    const made = new NetworkAttempt(
      {
        number: 1,
        initiator: true,
        configuration: {},
        clock,
        timeouts: defaultStageTimeouts,
        isAsking: () => true,
        connect,
      },
      {
        signal: () => undefined,
        opened: () => ({ received: () => undefined, closed: () => undefined }),
        failed: (failure) => failures.push(failure),
      },
    );
    listeners[0]?.signal({ type: 'offer', sdp: ours.map((address) => `a=${line(address)}`).join('\n') });
    made.signal({ type: 'answer', sdp: '' });
    for (const address of theirs)
      made.signal({ type: 'candidate', candidate: { candidate: line(address), sdpMid: '0', sdpMLineIndex: 0 } });
    clock.pass(5000);
    expect(made.awaitsUser).toBe(isSuspected);
    clock.pass(30_000);
    expect(failures).toHaveLength(isSuspected ? 0 : 1);
  },
);

test.each([
  ['all', 'Chromium gathers none if only the loopback interface exists'],
  ['relay', 'no TURN server in iceServers provided a candidate'],
] as const)(
  'an attempt with iceTransportPolicy %s that gathers no candidates fails with a one-line explanation',
  (policy, line) => {
    const clock = new VirtualClock();
    const failures: Outcome[] = [];
    const listeners: ConnectionListener[] = [];
    const signals: unknown[] = [];
    const connect: Connect = (_initiator, _configuration, listener) => {
      listeners.push(listener);
      return {
        facts: { isReachable: false, binding: noBinding, path: () => Promise.reject(new Error('there is none')) },
        signal: () => undefined,
        destroy: () => undefined,
      };
    };
    const configuration = { iceTransportPolicy: policy };
    new NetworkAttempt(
      { number: 1, initiator: true, connect, configuration, clock, timeouts: defaultStageTimeouts },
      {
        signal: (signal) => signals.push(signal),
        opened: () => ({ received: () => undefined, closed: () => undefined }),
        failed: (failure) => failures.push(failure),
      },
    );
    const endOfCandidates = { candidate: '', sdpMLineIndex: 0, sdpMid: '0' };
    for (const listener of listeners) {
      listener.signal({ type: 'candidate', candidate: endOfCandidates });
      listener.gathered();
    }
    clock.pass(1000);
    expect(failures).toMatchObject([{ reason: 'no-candidates' }]);
    expect(signals).toEqual([]);
    expect(failures[0]?.detail).toContain(line);
    expect(failures[0]?.detail).not.toContain('\n');
  },
);
