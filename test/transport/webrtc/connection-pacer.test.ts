import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { systemClock } from '../../../src/system-clock.ts';
import type { Connect } from '../../../src/transport/network/connection.ts';
import { NetworkAttempt } from '../../../src/transport/network/network-attempt.ts';
import { defaultStageTimeouts as timeouts } from '../../../src/transport/signaling/link-attempt.ts';
import { ConnectionPacer } from '../../../src/transport/webrtc/connection-pacer.ts';
import { type IceServers, withServers } from '../../../src/transport/webrtc/ice-servers.ts';
import { nativeConnection } from '../../../src/transport/webrtc/native-connection.ts';
import { WebRtcHealth } from '../../../src/transport/webrtc/webrtc-health.ts';
import { answer, FakePeerConnection, offer } from './fake-peer-connection.ts';

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal('RTCPeerConnection', FakePeerConnection);
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

/** A page whose peers never respond. It records, by name, when each attempt sends its description and when it fails. */
function openPage(servers: IceServers = []) {
  const pacer = new ConnectionPacer();
  const described: Record<string, number> = {};
  const failed: Record<string, number> = {};
  function attempt(
    name: string,
    { initiator = true, votes = false, isUnconfirmed = (): boolean => false, clock = systemClock } = {},
  ): NetworkAttempt {
    const pace = (create: Connect): Connect => pacer.paced(create, clock);
    const connect = withServers(nativeConnection, servers, new WebRtcHealth(), { pace });
    const made = new NetworkAttempt(
      { number: 1, initiator, clock, timeouts, connect, configuration: {}, isToVoter: () => votes, isUnconfirmed },
      {
        signal: () => (described[name] = clock.now()),
        failed: () => (failed[name] = clock.now()),
        opened: () => expect.unreachable(),
      },
    );
    if (!initiator) made.signal(offer);
    return made;
  }
  return { attempt, described, failed };
}

test('starts connections to voters first, then answers, then offers', async () => {
  const { attempt, described } = openPage();
  attempt('offer');
  attempt('laterOffer');
  attempt('answer', { initiator: false });
  attempt('voter', { votes: true });
  await vi.runAllTimersAsync();
  expect(described).toEqual({ voter: 0, answer: 100, offer: 200, laterOffer: 300 });
});

test('starts unconfirmed offers last, and lets any other connection overtake them', async () => {
  const { attempt, described } = openPage();
  for (const name of ['replay', 'laterReplay']) attempt(name, { isUnconfirmed: () => true });
  await vi.advanceTimersByTimeAsync(10);
  attempt('offer');
  attempt('laterOffer');
  await vi.runAllTimersAsync();
  expect(described).toEqual({ replay: 0, offer: 10, laterOffer: 110, laterReplay: 210 });
});

test('an early offer that has been confirmed is not overtaken', async () => {
  const { attempt, described } = openPage();
  let isUnconfirmed = true;
  attempt('early', { isUnconfirmed: () => isUnconfirmed });
  await vi.advanceTimersByTimeAsync(10);
  isUnconfirmed = false;
  attempt('offer');
  await vi.runAllTimersAsync();
  expect(described).toEqual({ early: 0, offer: 100 });
});

test('spaces connections that have waited for one response of iceServers', async () => {
  const response = new Promise<[]>((resolve) => setTimeout(() => resolve([]), 2000));
  const { attempt, described } = openPage(() => response);
  for (const name of 'abc') attempt(name);
  await vi.runAllTimersAsync();
  expect(described).toEqual({ a: 2000, b: 2100, c: 2200 });
});

test.each<[string, IceServers]>([
  ['a list', []],
  ['a function', () => []],
])('gives the last of a long queue its full timeout if iceServers is %s', async (_name, servers) => {
  const { attempt, described, failed } = openPage(servers);
  for (let i = 0; i < 100; i++) attempt(`peer ${i}`);
  attempt('last');
  await vi.runAllTimersAsync();
  expect(described.last).toBe(10_000);
  expect(failed.last).toBe(10_000 + timeouts.signaling);
});

test('answers 30 offers on a slow device before their senders time out', async () => {
  vi.spyOn(FakePeerConnection.prototype, 'createAnswer').mockImplementation(
    () => new Promise((resolve) => setTimeout(() => resolve(answer), 240)),
  );
  const { attempt, described } = openPage();
  for (let i = 1; i <= 30; i++) {
    attempt(`offer ${i}`);
    attempt(`answer ${i}`, { initiator: false });
  }
  await vi.runAllTimersAsync();
  expect(described['answer 30']).toBeLessThan(timeouts.signaling);
});

test('continues after a connection that hangs, and after one that fails', async () => {
  vi.spyOn(FakePeerConnection.prototype, 'createOffer')
    .mockReturnValueOnce(new Promise(() => undefined))
    .mockRejectedValueOnce(new Error('no offer'));
  const { attempt, described, failed } = openPage();
  for (const name of ['hangs', 'fails', 'works']) attempt(name);
  await vi.runAllTimersAsync();
  expect(described).toEqual({ works: 350 });
  expect(failed).toMatchObject({ hangs: timeouts.signaling, fails: 250 });
});

test('spends no turn on a host that has closed, and does not depend on its clock', async () => {
  const { attempt, described } = openPage();
  const closed = attempt('closed', { clock: { ...systemClock, after: () => () => undefined } });
  attempt('open');
  closed.abandon();
  await vi.runAllTimersAsync();
  expect(described).toEqual({ open: 0 });
});
