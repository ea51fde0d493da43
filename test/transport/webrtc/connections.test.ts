/** The two implementations of `Connection` on `RTCPeerConnection`, with its events in unusual orders. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Connect } from '../../../src/transport/network/connection.ts';
import { channelIds } from '../../../src/transport/webrtc/data-channels.ts';
import { nativeConnection } from '../../../src/transport/webrtc/native-connection.ts';
import { simplePeer } from '../../../src/transport/webrtc/simple-peer-connection.ts';
import { nextTurn } from '../../../toolkit/testing/virtual/cryptography.ts';
import { answer, FakePeerConnection, offer } from './fake-peer-connection.ts';

const candidates = ['a', 'b', 'c', 'd'].map((candidate) => ({ candidate, sdpMLineIndex: 0, sdpMid: '0' }));
const negotiated = { currentLocalDescription: answer, currentRemoteDescription: offer };
const polling = { interval: 1 };

function start(connect: Connect, isInitiator = false) {
  const peer = new FakePeerConnection();
  vi.stubGlobal('RTCPeerConnection', function () {
    return peer;
  });
  for (const name of ['RTCSessionDescription', 'RTCIceCandidate']) vi.stubGlobal(name, Object);
  const link = { handleMessage: vi.fn(), ended: vi.fn() };
  const listener = {
    signal: vi.fn(),
    opened: vi.fn(() => link),
    received: vi.fn(),
    closed: vi.fn(),
    iceChanged: vi.fn(),
    gathered: vi.fn(),
  };
  const connection = connect(isInitiator, {}, listener);
  onTestFinished(() => {
    connection.destroy();
    vi.unstubAllGlobals();
  });
  const control = peer.channels.get(channelIds.control) ?? expect.unreachable();
  const bulk = peer.channels.get(channelIds.bulk) ?? expect.unreachable();
  const steps = {
    'control channel': () => control.open(),
    'bulk channel': () => bulk.open(),
    'local description': () => peer.change('signalingstatechange', { currentLocalDescription: answer }),
    'remote description': () => peer.change('signalingstatechange', { currentRemoteDescription: offer }),
  };
  const open = (): void => {
    for (const step of Object.values(steps)) step();
  };
  return { peer, link, listener, connection, control, bulk, steps, open };
}

describe.each([
  ['the native connection', nativeConnection],
  ['the simple-peer connection', simplePeer],
])('%s', (_, connect) => {
  test('sends an offer as the initiator, and does not reply to the answer', async () => {
    const { peer, connection, listener } = start(connect, true);
    await expect.poll(() => peer.localDescription, polling).toEqual(offer);
    connection.signal(answer);
    await nextTurn();
    expect(peer.remoteDescription).toEqual(answer);
    expect(listener.signal.mock.calls).toEqual([[offer]]);
  });

  test('answers an offer, and adds the candidates that arrive before, during and after it', async () => {
    const { peer, connection, listener } = start(connect);
    const send = (from: number, to: number): void => {
      for (const candidate of candidates.slice(from, to)) connection.signal({ type: 'candidate', candidate });
    };
    send(0, 2);
    connection.signal(offer);
    send(2, 3);
    await nextTurn();
    send(3, 4);
    expect(peer.candidates).toEqual(candidates);
    expect(listener.signal.mock.calls).toEqual([[answer]]);
  });

  test('signals its candidates, and reports when it has gathered all', () => {
    const { peer, listener } = start(connect);
    peer.change('icegatheringstatechange', { iceGatheringState: 'gathering' });
    for (const candidate of [...candidates, null]) peer.onicecandidate?.({ candidate });
    expect(listener.signal.mock.calls).toEqual(candidates.map((candidate) => [{ type: 'candidate', candidate }]));
    peer.change('icegatheringstatechange', { iceGatheringState: 'complete' });
    expect(listener.gathered).toHaveBeenCalledOnce();
  });

  test.each(['control channel', 'bulk channel', 'local description', 'remote description'] as const)(
    'waits for the %s, and opens once',
    (last) => {
      const { listener, steps, open } = start(connect);
      for (const [name, step] of Object.entries(steps)) if (name !== last) step();
      expect(listener.opened).not.toHaveBeenCalled();
      steps[last]();
      expect(listener.opened).toHaveBeenCalledOnce();
      open();
      expect(listener.opened).toHaveBeenCalledOnce();
    },
  );

  test('passes early messages to the listener, and later ones and its end to the link', () => {
    const { listener, link, control, bulk, open } = start(connect);
    control.onmessage?.({ data: 'early' });
    open();
    bulk.onmessage?.({ data: 'late' });
    control.close();
    bulk.close();
    expect([control.binaryType, bulk.binaryType]).toEqual(['arraybuffer', 'arraybuffer']);
    expect(listener.received.mock.calls).toEqual([['early']]);
    expect(link.handleMessage.mock.calls).toEqual([['late']]);
    expect(link.ended.mock.calls).toMatchObject([[{ reason: 'closed-by-peer' }]]);
    expect(listener.closed).not.toHaveBeenCalled();
  });

  test.each([
    ['disconnected', []],
    ['failed', [[{ reason: 'failed' }]]],
  ])('closes only if the connection has failed: %s', async (connectionState, calls) => {
    const { peer, listener } = start(connect);
    peer.change('connectionstatechange', { connectionState });
    await nextTurn();
    expect(listener.closed.mock.calls).toMatchObject(calls);
  });

  test('fails on a description that it cannot apply', async () => {
    const { connection, listener } = start(connect);
    connection.signal({ type: 'offer', sdp: '' });
    await nextTurn();
    expect(listener.closed.mock.calls).toMatchObject([[{ reason: 'failed' }]]);
  });

  test('ignores signals after a channel has closed', async () => {
    const { peer, connection, control } = start(connect);
    control.close();
    connection.signal(offer);
    await nextTurn();
    expect(peer.remoteDescription).toBeNull();
  });

  test('reports nothing after `destroy`', async () => {
    const { peer, connection, listener, control, open } = start(connect, true);
    connection.destroy();
    await nextTurn();
    for (const candidate of candidates) peer.onicecandidate?.({ candidate });
    open();
    control.onmessage?.({ data: 'late' });
    expect(peer.connectionState).toBe('closed');
    for (const callback of Object.values(listener)) expect(callback).not.toHaveBeenCalled();
  });
});

test('simple-peer treats an error of its own channel as a close by the peer', async () => {
  const { peer, listener } = start(simplePeer);
  const [own] = peer.channels.values();
  own?.onerror?.({ error: new Error('User-Initiated Abort') });
  await nextTurn();
  expect(listener.closed.mock.calls).toEqual([[{ reason: 'closed-by-peer', detail: 'User-Initiated Abort' }]]);
});

describe('the facts of a connection', () => {
  test('have the fingerprints of both ends', () => {
    const { peer, connection } = start(nativeConnection);
    peer.change('signalingstatechange', negotiated);
    expect(connection.facts.binding).toEqual({ local: 'sha-256 0B:0B', remote: 'sha-256 0A:0A' });
  });

  test('follow the state of ICE', () => {
    const { peer, connection, listener } = start(nativeConnection);
    const reachable = ['checking', 'connected', 'completed', 'disconnected'].filter((iceConnectionState) => {
      peer.change('iceconnectionstatechange', { iceConnectionState });
      return connection.facts.isReachable;
    });
    expect(reachable).toEqual(['connected', 'completed']);
    expect(listener.iceChanged).toHaveBeenCalledTimes(4);
  });

  test('have the path of the selected candidate pair, or else of the nominated one', async () => {
    const { peer, connection } = start(nativeConnection);
    expect(await connection.facts.path()).toEqual({ kind: 'webrtc', local: null, remote: null, rttMs: null });
    const pair = { type: 'candidate-pair', nominated: true, state: 'succeeded' };
    peer.stats = [
      { ...pair, id: 'failed', state: 'failed' },
      { ...pair, id: 'spare', nominated: false, currentRoundTripTime: 1 },
      { ...pair, id: 'nominated', localCandidateId: 'ours', remoteCandidateId: 'theirs', currentRoundTripTime: 0.02 },
      { id: 'ours', candidateType: 'relay', address: '192.0.2.1', port: 1, protocol: 'udp', relayProtocol: 'tls' },
      { id: 'theirs', candidateType: 'host', port: 2, protocol: 'udp' },
    ];
    expect(await connection.facts.path()).toMatchObject({
      local: 'relay 192.0.2.1:1 udp over tls',
      remote: 'host hidden:2 udp',
      rttMs: 20,
    });
    peer.stats = [...peer.stats, { id: 'transport', type: 'transport', selectedCandidatePairId: 'spare' }];
    expect(await connection.facts.path()).toMatchObject({ rttMs: 1000 });
  });
});
