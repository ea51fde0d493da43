/** Admission to an access-controlled group, with real WebRTC in Node and the real signaling server. */
import * as webrtc from 'node-datachannel';
import { afterEach, expect, test, vi } from 'vitest';
import { WebSocket as NodeWebSocket } from 'ws';
import { createSignalingServer } from '../../../signaling-server/index.ts';
import type { HostSigner } from '../../../src/identity/host-keys.ts';
import type { HostId } from '../../../src/ids.ts';
import { nodeConnection } from '../../../src/node/node-connection.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { Mesh } from '../../../src/transport/mesh/mesh.ts';
import { SignalGate } from '../../../src/transport/mesh/signal-gate.ts';
import type { Connect } from '../../../src/transport/network/connection.ts';
import type { Gate, AdmissionDenial } from '../../../src/transport/transport.ts';
import { credentialsOf, memberOf, newSigner } from './peers.ts';

const closing: { close: () => unknown }[] = [];

afterEach(async () => {
  for (const one of closing.splice(0).reverse()) await one.close();
});

const until = (holds: () => boolean, what: string): Promise<void> =>
  vi.waitFor(() => expect(holds(), what).toBe(true), { timeout: 20_000, interval: 5 });

type Check = (pass: string | undefined, needsProof?: (secret: string) => void) => Promise<boolean>;

interface Peer {
  readonly signer: HostSigner;
  readonly links: Set<HostId>;
  readonly told: AdmissionDenial[];
  /** The number of WebRTC connections started. Each would reveal this host's IP addresses to the peer. */
  readonly connections: { count: number };
  isInTopic: boolean;
}

/**
 * Joins the group with a new host that presents `name` as its admission token.
 * @param check decides from a peer's token whether that peer is admitted
 * @param reply returns the token that it presents in reply to another host's token
 * @param retries returns whether it answers a denial with a new token
 */
async function join(
  url: string,
  name: string,
  check: Check,
  reply = (): string => name,
  retries = (): boolean => false,
): Promise<Peer> {
  const peer: Peer = {
    signer: await newSigner(),
    links: new Set(),
    told: [],
    connections: { count: 0 },
    isInTopic: false,
  };
  const { signer } = peer;
  const gate: Gate = {
    createToken: (theirs) => Promise.resolve(theirs === undefined ? name : reply()),
    check: async (_host, pass, needsProof) =>
      (await check(pass, needsProof)) ? null : { reason: 'invite-ended', detail: `not ${pass}` },
    filter: (signal) => signals.receive(signal),
  };
  const signals: SignalGate = new SignalGate({ ...gate, retriesAfter: () => Promise.resolve(retries()) });
  const connectInNode = nodeConnection(webrtc);
  const connect: Connect = (...all) => {
    peer.connections.count++;
    return connectInNode(...all);
  };
  const mesh = new Mesh(() => undefined, {
    identity: signer,
    run: `run of ${name}`,
    clock: systemClock,
    openWebSocket: (address) => new NodeWebSocket(address) as unknown as WebSocket,
    connect,
    configuration: { iceServers: [] },
  });
  closing.push(mesh);
  mesh.join(
    {
      credentials: await credentialsOf(7),
      signalingUrl: url,
      member: memberOf(signer),
      findExclusion: () => null,
      gate: () => gate,
    },
    {
      peerConnected: (link) => peer.links.add(link.peer),
      peerDisconnected: (link) => peer.links.delete(link.peer),
      refused: () => undefined,
      admissionDenied: (why) => peer.told.push(why),
      signalingChanged: (state) => (peer.isInTopic = state === 'connected'),
    },
  );
  return peer;
}

const areLinked = (one: Peer, other: Peer) => one.links.has(other.signer.id) && other.links.has(one.signer.id);

test('hosts with valid admission tokens connect; a denied host gets the reason and learns no IP address', async () => {
  const signaling = await createSignalingServer({ port: 0 });
  closing.push(signaling);
  const member = (pass: string | undefined) => Promise.resolve(pass !== 'a stranger');
  const ann = await join(signaling.url, 'Ann', member);
  const stranger = await join(signaling.url, 'a stranger', () => Promise.resolve(true));
  await until(() => stranger.told.length > 0, 'the answer');
  expect(stranger.told[0]).toMatchObject({ reason: 'invite-ended', detail: 'not a stranger' });
  expect([ann.connections.count, stranger.connections.count]).toEqual([0, 0]);
  const ben = await join(signaling.url, 'Ben', member);
  await until(() => areLinked(ann, ben), 'the link');
  expect(ann.links.has(stranger.signer.id) || ben.links.has(stranger.signer.id)).toBe(false);
});

test('no connection to a new host is started until its admission check has succeeded', async () => {
  const signaling = await createSignalingServer({ port: 0 });
  closing.push(signaling);
  const { promise: isOpen, resolve: open } = Promise.withResolvers<void>();
  const admissionRequested = vi.fn();
  const ann = await join(signaling.url, 'Ann', async () => {
    admissionRequested();
    await isOpen;
    return true;
  });
  const newcomer = await join(signaling.url, 'a newcomer', () => Promise.resolve(true));
  await until(() => admissionRequested.mock.calls.length > 0, 'the admission request');
  expect([ann.connections.count, newcomer.connections.count]).toEqual([0, 0]);
  open();
  await until(() => areLinked(ann, newcomer), 'the link');
});

/** Admits only the token 'a proof', and lets any other wait, as a member without a quorum does. */
const awaitsProof: Check = (pass, needsProof) => {
  if (pass === 'a proof') return Promise.resolve(true);
  needsProof?.('the latest secret');
  return new Promise(() => undefined);
};

test.each<[string, Check]>([
  ['knows the member', () => Promise.resolve(true)],
  ['needs a proof too', awaitsProof],
])('P13 a member asks for the proof of an unknown device that arrives after it and %s', async (_, check) => {
  const signaling = await createSignalingServer({ port: 0 });
  closing.push(signaling);
  const ann = await join(signaling.url, 'Ann', awaitsProof, () => 'a proof');
  await until(() => ann.isInTopic, 'the member to be in the topic');
  const ben = await join(signaling.url, 'Ben', check, () => 'a proof');
  await until(() => areLinked(ann, ben), 'the link');
});

test('P13 a denied host asks for the proof that a denial lacks, and accepts the repeated denial', async () => {
  const signaling = await createSignalingServer({ port: 0 });
  closing.push(signaling);
  // The first denial has no proof, as if the denied host had applied a newer secret since it sent its hello.
  const replies = ['no proof'];
  const ann = await join(
    signaling.url,
    'Ann',
    () => Promise.resolve(false),
    () => replies.pop() ?? 'a proof',
  );
  await until(() => ann.isInTopic, 'the member to be in the topic');
  const removed = await join(signaling.url, 'removed', awaitsProof);
  await until(() => removed.told.length > 0, 'the denial');
});

test('P14 a host that answers a denial with a better token is admitted, and does not report the denial', async () => {
  const signaling = await createSignalingServer({ port: 0 });
  closing.push(signaling);
  const ann = await join(signaling.url, 'Ann', (pass) => Promise.resolve(pass === 'an invite'));
  await until(() => ann.isInTopic, 'the member to be in the topic');
  let token = 'no invite';
  const retries = (): boolean => {
    token = 'an invite';
    return true;
  };
  const bo = await join(
    signaling.url,
    token,
    () => Promise.resolve(true),
    () => token,
    retries,
  );
  await until(() => bo.links.has(ann.signer.id), 'the link');
  expect(bo.told).toEqual([]);
});

test('P13 a host that cannot prove a secret is challenged a limited number of times per exchange', async () => {
  const { id: host } = await newSigner();
  const challenge = vi.fn();
  let secret = 'the first secret';
  const signals = new SignalGate({
    createToken: () => Promise.resolve('Ann'),
    check: (_host, _pass, needsProof) => {
      needsProof?.(secret);
      return Promise.resolve(null);
    },
  });
  const hello = (isForUs: boolean): Promise<void> =>
    new Promise((deliver) =>
      signals.receive({
        path: { discovery: { isStopped: false, whenGone: () => () => undefined, send: () => undefined } },
        from: { host, run: 'a run' },
        message: { kind: 'hello', pass: 'no proof' },
        isForUs,
        knownRun: () => null,
        listener: () => undefined,
        deliver,
        challenge,
      }),
    );
  for (let i = 0; i < 10; i++) await hello(true);
  expect(challenge).toHaveBeenCalledTimes(4);
  secret = 'the second secret';
  for (let i = 0; i < 10; i++) await hello(true);
  expect(challenge).toHaveBeenCalledTimes(8);
  await hello(false);
  expect(challenge).toHaveBeenCalledTimes(9);
});
