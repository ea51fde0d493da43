/**
 * Peer discovery and connection with real WebRTC in Node. Signals go through the real signaling server, or are relayed
 * by other hosts.
 */
import * as webrtc from 'node-datachannel';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { WebSocket as NodeWebSocket } from 'ws';
import { createSignalingServer, type SignalingServer } from '../../../signaling-server/index.ts';
import { type Credentials, deriveCredentials } from '../../../src/identity/derived-keys.ts';
import type { HostSigner } from '../../../src/identity/host-keys.ts';
import { messageCounter, SignalingCipher } from '../../../src/identity/signaling-cipher.ts';
import type { HostId } from '../../../src/ids.ts';
import { nodeConnection } from '../../../src/node/node-connection.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { Mesh, type MeshDeps } from '../../../src/transport/mesh/mesh.ts';
import { noBinding } from '../../../src/transport/link.ts';
import { SignalingClient } from '../../../src/transport/signaling/signaling-client.ts';
import {
  decodeSignalingMessage,
  encodeSignalingMessage,
  type SignalingMessage,
} from '../../../src/transport/signaling/signals.ts';
import type { ConnectionProblem, ExclusionReason, PeerLink, RefusalNotice } from '../../../src/transport/transport.ts';
import type { Connect } from '../../../src/transport/network/connection.ts';
import { encodeFrame, encodeLinkFrame } from '../../../src/transport/wire/frame-codec.ts';
import { startSilentProxy } from '../../silent-proxy.ts';
import { instantLocks, pausedLocks } from '../tabs/instant-locks.ts';
import { credentialsOf, group, memberOf, newSigner } from './peers.ts';

const openWebSocket = (url: string) => new NodeWebSocket(url) as unknown as WebSocket;
const closing: { close: () => unknown }[] = [];

afterEach(async () => {
  for (const one of closing.splice(0).reverse()) await one.close();
});

async function startServer(port = 0): Promise<SignalingServer> {
  const signaling = await createSignalingServer({ port });
  closing.push(signaling);
  return signaling;
}

interface Peer {
  readonly signer: HostSigner;
  readonly mesh: Mesh;
  readonly links: Map<HostId, PeerLink>;
  readonly frames: Uint8Array[];
  readonly refusals: RefusalNotice[];
  /** The problems that the mesh has reported, in order. */
  readonly problems: (ConnectionProblem | undefined)[];
  readonly run: string;
  enter: () => () => void;
  leave: () => void;
}

let runs = 0;

async function join(
  signalingUrl: string | null,
  credentials: Credentials,
  more: { signer?: HostSigner; parts?: Partial<MeshDeps>; mayEnter?: (host: HostId) => ExclusionReason | null } = {},
): Promise<Peer> {
  const signer = more.signer ?? (await newSigner());
  const peer = { signer, links: new Map(), frames: [], refusals: [] } as Pick<
    Peer,
    'signer' | 'links' | 'frames' | 'refusals'
  >;
  const run = `run ${++runs}`;
  const mesh = new Mesh((_link, frame) => peer.frames.push(frame), {
    identity: signer,
    run,
    clock: systemClock,
    openWebSocket,
    connect: nodeConnection(webrtc),
    configuration: { iceServers: [] },
    ...more.parts,
  });
  closing.push(mesh);
  const problems: Peer['problems'] = [];
  const enter = () =>
    mesh.join(
      { credentials, signalingUrl, member: memberOf(signer), findExclusion: (host) => more.mayEnter?.(host) ?? null },
      {
        peerConnected: (link) => peer.links.set(link.peer, link),
        peerDisconnected: (link) => {
          if (peer.links.get(link.peer) === link) peer.links.delete(link.peer);
        },
        refused: (notice) => peer.refusals.push(notice),
        signalingChanged: (_state, problem) => problems.push(problem),
      },
    );
  return { ...peer, mesh, problems, run, enter, leave: enter() };
}

function until(holds: () => boolean | Promise<boolean>, what: string): Promise<void> {
  return vi.waitFor(
    async () => {
      if (!(await holds())) throw new Error(`${what} did not happen in time`);
    },
    { timeout: 20_000, interval: 5 },
  );
}

const areLinked = (one: Peer, other: Peer) => one.links.has(other.signer.id) && other.links.has(one.signer.id);

async function trio(server: string): Promise<[Peer, Peer, Peer]> {
  const credentials = await credentialsOf(7);
  const peers = await Promise.all([1, 2, 3].map(() => join(server, credentials)));
  const [a, b, c] = peers as [Peer, Peer, Peer];
  await until(() => areLinked(a, b) && areLinked(b, c) && areLinked(a, c), 'the mesh');
  return [a, b, c];
}

describe('hosts with an invite', { timeout: 60_000 }, () => {
  test('connect even if signals take longer than the timeouts of an attempt', async () => {
    const server = await startServer();
    const openSlowSocket = (url: string): WebSocket => {
      const socket = openWebSocket(url);
      const send = socket.send.bind(socket);
      socket.send = (data) => void setTimeout(() => socket.readyState === socket.OPEN && send(data), 250);
      return socket;
    };
    const parts = { openWebSocket: openSlowSocket, timeouts: { signaling: 400, ice: 400, channels: 8000 } };
    const credentials = await credentialsOf(7);
    const a = await join(server.url, credentials, { parts });
    const b = await join(server.url, credentials, { parts });
    await until(() => areLinked(a, b), 'the link');
    expect(a.links.size).toBe(1);
  });

  test('connect to each other, exchange frames, leave, and rejoin', async () => {
    const server = await startServer();
    const [a, b, c] = await trio(server.url);
    const frame = encodeFrame(group, { kind: 'Join', member: memberOf(a.signer), machine: 'list' });
    for (const link of a.links.values()) link.send(frame, 'control');
    await until(() => b.frames.length === 1 && c.frames.length === 1, 'the frames');
    const { peers, signaling } = await a.mesh.diagnose(group);
    expect(signaling).toBe('connected');
    expect(peers.map(({ state }) => state)).toEqual(['connected', 'connected']);
    expect(peers[0]?.link).toMatchObject({ kind: 'webrtc', framesSent: expect.any(Number) as number });
    expect(peers[0]?.link?.local).toMatch(/^host .+ udp$/);
    b.leave();
    await until(() => !a.links.has(b.signer.id) && !c.links.has(b.signer.id), 'the end of both links');
    expect(areLinked(a, c)).toBe(true);
    b.enter();
    await until(() => areLinked(a, b) && areLinked(b, c), 'both links again');
  });

  test('reconnect after rapidly leaving and rejoining, without waiting for an abandoned attempt to time out', async () => {
    const server = await startServer();
    const credentials = await credentialsOf(7);
    const hour = 3_600_000;
    const parts = { timeouts: { signaling: hour, ice: hour, channels: hour } };
    const peers = [await join(server.url, credentials, { parts }), await join(server.url, credentials, { parts })];
    const [a, b] = peers as [Peer, Peer];
    for (let turns = 0; turns < 24; turns++) {
      for (const peer of peers) {
        peer.leave();
        peer.leave = peer.enter();
        for (let i = 0; i < turns; i++) await new Promise(setImmediate);
      }
    }
    await until(() => areLinked(a, b), 'the link');
  });

  test('make a new link through a third host when theirs breaks while the signaling server is down', async () => {
    const server = await startServer();
    const [a, b, c] = await trio(server.url);
    await server.close();
    const lost = a.links.get(c.signer.id);
    lost?.close();
    await until(() => a.links.get(c.signer.id) !== lost && areLinked(a, c), 'the link through the mesh');
    expect(areLinked(a, b) && areLinked(b, c)).toBe(true);
    const { peers, signaling } = await a.mesh.diagnose(group);
    expect(signaling).toBe('connecting');
    expect(peers.find(({ host }) => host === c.signer.id)).toMatchObject({ state: 'connected' });
  });

  test('probe the signaling connection immediately after their computer wakes from sleep, and reconnect', async () => {
    const server = await startServer();
    const proxy = await startSilentProxy(Number(new URL(server.url).port));
    const credentials = await credentialsOf(7);
    const hour = 3_600_000;
    let sockets = 0;
    let sleptMs = 0;
    const parts: Partial<MeshDeps> = {
      openWebSocket: (url) => {
        sockets++;
        return openWebSocket(url);
      },
      timeouts: { signaling: hour, ice: hour, channels: hour },
      // Timers run ten times faster, and the periodic 10 s connection check is disabled.
      clock: {
        ...systemClock,
        now: () => systemClock.now() + sleptMs,
        after: (ms, act) => (ms === 10_000 ? () => undefined : systemClock.after(ms / 10, act)),
      },
    };
    const a = await join(`ws://127.0.0.1:${proxy.port}`, credentials, { parts });
    const b = await join(server.url, credentials);
    await until(() => areLinked(a, b), 'the link');
    const before = sockets;
    proxy.silence();
    sleptMs = hour;
    await until(() => sockets > before, 'a new connection');
    await until(() => areLinked(a, b), 'a new link');
  });

  test('report a possible browser permission prompt while a connection waits for it', async () => {
    const server = await startServer();
    const credentials = await credentialsOf(7);
    const isAllowed = { now: false };
    const connect: Connect = (initiator, _configuration, listener) => {
      const describe = (type: 'offer' | 'answer'): void => queueMicrotask(() => listener.signal({ type, sdp: '' }));
      if (initiator) describe('offer');
      return {
        facts: { isReachable: false, binding: noBinding, path: () => Promise.reject(new Error('there is none')) },
        signal: ({ type }) => {
          if (type === 'offer') describe('answer');
        },
        destroy: () => undefined,
      };
    };
    const clock = { ...systemClock, now: () => 10 * systemClock.now() };
    const parts = { connect, clock, isAsking: () => !isAllowed.now };
    const a = await join(server.url, credentials, { parts });
    await join(server.url, credentials, { parts });
    await until(() => a.problems.at(-1) === 'permission-prompt', 'the advice');
    isAllowed.now = true;
    await until(() => a.problems.at(-1) === 'peers-connecting', 'its end');
  });

  test('N4 reconnect when their link breaks', async () => {
    const signaling = await startServer();
    const [a, b] = await trio(signaling.url);
    const lost = a.links.get(b.signer.id);
    lost?.close();
    await until(() => a.links.get(b.signer.id) !== lost && areLinked(a, b), 'the new link');
  });

  test('N4 replace their link to a restarted host once the new instance has authenticated', async () => {
    const signaling = await startServer();
    const credentials = await credentialsOf(7);
    const a = await join(signaling.url, credentials);
    const b = await join(signaling.url, credentials);
    await until(() => areLinked(a, b), 'the link');
    const old = a.links.get(b.signer.id);
    const again = await join(signaling.url, credentials, { signer: b.signer });
    const isNew = (): boolean => a.links.has(b.signer.id) && a.links.get(b.signer.id) !== old;
    await until(() => again.links.has(a.signer.id) && isNew(), 'the newer link');
    // The earlier instance is notified that its link was replaced.
    await until(() => !b.links.has(a.signer.id), 'the older run to lose its link');
  });

  test('keep their link when a host without the key claims to be one of them', async () => {
    const signaling = await startServer();
    const [a, b] = await trio(signaling.url);
    const link = a.links.get(b.signer.id);
    const impostor = await speak(signaling.url, {
      ...(await newSigner()),
      id: b.signer.id,
      publicKey: b.signer.publicKey,
    });
    await impostor.say(null, { kind: 'hello', answerMe: true });
    await until(async () => (await a.mesh.diagnose(group)).dropped['not-sealed'] > 0, 'the impostor to be noticed');
    expect(impostor.answers).toEqual([]);
    expect(a.links.get(b.signer.id)).toBe(link);
    expect(areLinked(a, b)).toBe(true);
  });
});

/** A hostile invite holder that sends arbitrary messages to all hosts of the topic over one signaling connection. */
interface Talker {
  readonly answers: string[];
  /**
   * Encrypts a message, sends it to all hosts of the topic, and returns the encrypted text.
   * @param to the id of the addressed instance (`run`); null for a hello to any host
   */
  say(to: string | null, message: SignalingMessage, by?: HostSigner): Promise<string>;
  repeat(encrypted: string): void;
}

async function speak(server: string, signer: HostSigner, run = 'talker'): Promise<Talker> {
  const credentials = await credentialsOf(7);
  const { topic } = credentials;
  const client = new SignalingClient(server, openWebSocket, systemClock);
  closing.push(client);
  const ciphers = new Map<HostSigner, SignalingCipher>();
  const answers: string[] = [];
  let present: readonly string[] | null = null;
  client.join(topic, {
    joined: (names) => (present = names),
    peerJoined: () => undefined,
    peerLeft: () => undefined,
    relayed: (_from, data) => answers.push(data),
    stateChanged: () => undefined,
  });
  await until(() => present !== null, 'the talker to be there');
  const repeat = (encrypted: string): void => {
    for (const name of present ?? []) client.relay(topic, name, encrypted);
  };
  return {
    answers,
    repeat,
    say: async (to, message, by = signer) => {
      const cipher = ciphers.get(by) ?? new SignalingCipher(credentials, by, run, messageCounter());
      ciphers.set(by, cipher);
      const encrypted = await cipher.encrypt(to, encodeSignalingMessage(message));
      repeat(encrypted);
      return encrypted;
    },
  };
}

describe('fake host identities', { timeout: 60_000 }, () => {
  const hello: SignalingMessage = { kind: 'hello', answerMe: false };
  const hosts = async ({ mesh }: Peer) => (await mesh.diagnose(group)).peers.map(({ host }) => host);

  test('count as one host if they share a signaling connection, and do not block real hosts', async () => {
    const signaling = await startServer();
    const a = await join(signaling.url, await credentialsOf(7));
    await until(async () => (await a.mesh.diagnose(group)).signaling === 'connected', 'the signaling server');
    const signers = await Promise.all(Array.from({ length: 100 }, newSigner));
    const [first] = signers as [HostSigner];
    const talker = await speak(signaling.url, first);
    for (const signer of signers) await talker.say(a.run, hello, signer);
    await until(async () => (await hosts(a)).length > 0, 'one of them to be noticed');
    const b = await join(signaling.url, await credentialsOf(7));
    await until(() => areLinked(a, b), 'a newcomer to be linked');
    expect(new Set(await hosts(a))).toEqual(new Set([first.id, b.signer.id]));
  });

  test('are limited to 16 per relaying peer, and do not block real hosts', async () => {
    const signaling = await startServer();
    const credentials = await credentialsOf(7);
    const a = await join(signaling.url, credentials);
    const impostor = await join(signaling.url, credentials);
    await until(() => areLinked(a, impostor), 'the link');
    const signers = await Promise.all(Array.from({ length: 60 }, newSigner));
    for (const signer of signers) {
      const cipher = new SignalingCipher(credentials, signer, 'nowhere', messageCounter());
      const data = await cipher.encrypt(a.run, encodeSignalingMessage(hello));
      impostor.links
        .get(a.signer.id)
        ?.send(encodeLinkFrame({ kind: 'Relayed', group, from: signer.id, data }), 'control');
    }
    await until(async () => (await hosts(a)).length > 16, 'the limit to be reached');
    for (let i = 0; i < 50; i++) await new Promise(setImmediate);
    expect(await hosts(a)).toHaveLength(1 + 16);
    const b = await join(signaling.url, credentials);
    await until(() => areLinked(a, b), 'a newcomer to be linked');
  });

  test('are not added as peers when their old hello messages are replayed', async () => {
    const signaling = await startServer();
    const past = await speak(signaling.url, await newSigner());
    const greetings = await Promise.all(
      Array.from({ length: 20 }, async () => past.say(null, { kind: 'hello', answerMe: true }, await newSigner())),
    );
    const a = await join(signaling.url, await credentialsOf(7));
    await until(async () => (await a.mesh.diagnose(group)).signaling === 'connected', 'the signaling server');
    const replayer = await speak(signaling.url, await newSigner());
    for (const greeting of greetings) replayer.repeat(greeting);
    // An early offer and its candidates may be among the answers.
    const replies = async (): Promise<number> => {
      const cipher = new SignalingCipher(await credentialsOf(7), a.signer, 'talker', messageCounter());
      const answers = await Promise.all(replayer.answers.map((answer) => cipher.decrypt(answer)));
      return answers.filter((one) => typeof one !== 'string' && decodeSignalingMessage(one.text)?.kind === 'hello')
        .length;
    };
    await until(async () => (await replies()) === greetings.length, 'the replies');
    expect(await hosts(a)).toEqual([]);
  });
});

describe('tabs of one browser', { timeout: 60_000 }, () => {
  const kinds = async (peer: Peer) => (await peer.mesh.diagnose(group)).peers.map(({ link }) => link?.kind);
  const broadcast = 'broadcast-channel';

  test('connect and authenticate without a signaling server, exchange frames, and leave', async () => {
    const parts = { tabLocks: instantLocks() };
    const credentials = await credentialsOf(7);
    const peers = await Promise.all([1, 2, 3].map(() => join(null, credentials, { parts })));
    const [a, b, c] = peers as [Peer, Peer, Peer];
    await until(() => areLinked(a, b) && areLinked(b, c) && areLinked(a, c), 'the mesh');
    expect(await kinds(a)).toEqual([broadcast, broadcast]);
    const frame = encodeFrame(group, { kind: 'Join', member: memberOf(a.signer), machine: 'm' });
    for (const link of a.links.values()) link.send(frame, 'control');
    await until(() => b.frames.length === 1 && c.frames.length === 1, 'the frames');
    expect(await a.mesh.diagnose(group)).toMatchObject({ signaling: 'none', peers: [{ signaling: 'tab' }, {}] });
    b.leave();
    await until(() => !a.links.has(b.signer.id) && !c.links.has(b.signer.id), 'the end of both links');
    expect(areLinked(a, c)).toBe(true);
  });

  test('refuse a tab that does not know the secret, or whose key is banned', async () => {
    const parts = { tabLocks: instantLocks() };
    const credentials = await credentialsOf(7);
    const banned = await newSigner();
    const mayEnter = (host: HostId) => (host === banned.id ? ('banned-key' as const) : null);
    const a = await join(null, credentials, { parts, mayEnter });
    const stranger = await join(null, { ...(await credentialsOf(8)), topic: credentials.topic }, { parts });
    await until(async () => (await a.mesh.diagnose(group)).dropped['not-sealed'] > 0, 'the stranger to be noticed');
    const impostor = await join(
      null,
      { ...credentials, admissionKey: (await credentialsOf(8)).admissionKey },
      { parts },
    );
    // Each end would refuse the other. Whichever refuses first sends the reason, and the other may then send no
    // `Enter`.
    const isTold = ({ refusals }: Peer) => refusals.some(({ reason }) => reason === 'no-secret');
    await until(() => isTold(a) && isTold(impostor), 'the refusal');
    const b = await join(null, credentials, { signer: banned, parts });
    await until(() => b.refusals.some(({ reason }) => reason === 'banned-key'), 'the other refusal');
    expect([a, stranger, impostor, b].map(({ links }) => [...links.keys()])).toEqual([[], [], [], []]);
  });

  test('replace their WebRTC link with a BroadcastChannel link once they discover each other', async () => {
    const signaling = await startServer();
    // Prevents the two tabs from discovering each other for now.
    const { locks, resume } = pausedLocks();
    const parts = { tabLocks: locks };
    const credentials = await credentialsOf(7);
    const a = await join(signaling.url, credentials, { parts });
    const b = await join(signaling.url, credentials, { parts });
    await until(() => areLinked(a, b), 'the link');
    expect([...(await kinds(a)), ...(await kinds(b))]).toEqual(['webrtc', 'webrtc']);
    const [before] = a.links.values();
    resume();
    await until(
      async () => [await kinds(a), await kinds(b)].flat().every((kind) => kind === broadcast),
      'the other link',
    );
    await until(() => areLinked(a, b) && [...a.links.values()][0] !== before, 'the group to be on it');
    expect(before?.admissionTo(group)).toBeNull();
  });

  test('ignore a BroadcastChannel offer that arrives through the signaling server', async () => {
    const signaling = await startServer();
    const credentials = await credentialsOf(7);
    const signers = await Promise.all([newSigner(), newSigner()]);
    const [first, second] = signers.sort((one, other) => (one.id < other.id ? -1 : 1));
    const a = await join(signaling.url, credentials, { signer: second, parts: { tabLocks: instantLocks() } });
    await until(async () => (await a.mesh.diagnose(group)).signaling === 'connected', 'the signaling server');
    const talker = await speak(signaling.url, first);
    await talker.say(a.run, { kind: 'hello', answerMe: true });
    await talker.say(a.run, { kind: 'signal', attempt: 1, signal: { type: 'tab-offer', channel: 'elsewhere' } });
    await talker.say(a.run, { kind: 'hello', answerMe: true });
    await until(() => talker.answers.length >= 2, 'both greetings to be answered');
    const [peer] = (await a.mesh.diagnose(group)).peers;
    expect(peer).toMatchObject({ host: first.id, state: 'waiting-for-offer' });
  });
});

describe('a host without full access', { timeout: 60_000 }, () => {
  test('gets no answer when it knows the topic, but not the secret', async () => {
    const signaling = await startServer();
    const [a] = await trio(signaling.url);
    const { topic } = await credentialsOf(7);
    const wrong = { ...(await credentialsOf(8)), topic };
    const intruder = await join(signaling.url, wrong);
    const dropped = async () => (await a.mesh.diagnose(group)).dropped['not-sealed'];
    await until(async () => (await dropped()) > 0, 'the intruder to be noticed');
    expect(intruder.links.size).toBe(0);
    expect((await intruder.mesh.diagnose(group)).peers).toEqual([]);
  });

  test('is notified when its key is banned, and the diagnosis of both ends shows the refusal', async () => {
    const signaling = await startServer();
    const credentials = await credentialsOf(7);
    const banned = await newSigner();
    const a = await join(signaling.url, credentials, {
      mayEnter: (host) => (host === banned.id ? 'banned-key' : null),
    });
    const b = await join(signaling.url, credentials, { signer: banned });
    await until(() => a.refusals.length > 0 && b.refusals.length > 0, 'the refusal');
    expect(a.refusals[0]).toMatchObject({ peer: banned.id, by: 'us', reason: 'banned-key' });
    expect(b.refusals[0]).toMatchObject({ peer: a.signer.id, by: 'them', reason: 'banned-key' });
    const seen = async (peer: Peer) => (await peer.mesh.diagnose(group)).peers[0];
    await until(async () => (await seen(b))?.state === 'handshake-refused', 'the diagnosis');
    expect((await seen(b))?.detail).toContain('banned-key');
    expect((await a.mesh.diagnose(group)).refusals).toHaveLength(1);
  });

  test('is linked as a reader with a read-only invite', async () => {
    const signaling = await startServer();
    const credentials = await credentialsOf(7);
    const reader = await deriveCredentials(group, credentials.readOnlyAccess);
    const a = await join(signaling.url, credentials);
    const b = await join(signaling.url, reader);
    await until(() => areLinked(a, b), 'the link');
    expect(a.links.get(b.signer.id)?.admissionTo(group)?.kind).toBe('read-only');
    expect(b.links.get(a.signer.id)?.admissionTo(group)?.kind).toBe('full');
  });
});

describe('the diagnosis of hosts that cannot connect', { timeout: 60_000 }, () => {
  const soon = { signaling: 400, ice: 400, channels: 400 };
  const state = async (peer: Peer) => (await peer.mesh.diagnose(group)).peers.map((one) => one.state);

  test('reports `no-candidates` when only relays are allowed and no TURN server is configured', async () => {
    const signaling = await startServer();
    const credentials = await credentialsOf(7);
    // Only relays are allowed, and no TURN server is configured.
    const parts = { configuration: { iceTransportPolicy: 'relay' as const }, timeouts: { ...soon, signaling: 5000 } };
    const a = await join(signaling.url, credentials, { parts });
    const b = await join(signaling.url, credentials, { parts });
    await until(async () => [...(await state(a)), ...(await state(b))].includes('no-candidates'), 'the reason');
    const peers = [...(await a.mesh.diagnose(group)).peers, ...(await b.mesh.diagnose(group)).peers];
    expect(peers.some(({ detail }) => detail.includes('no TURN server'))).toBe(true);
  });

  test('reports `no-signaling` when the offer gets no answer, and retries', async () => {
    const signaling = await startServer();
    const credentials = await credentialsOf(7);
    const signers = await Promise.all([newSigner(), newSigner()]);
    const [first, second] = signers.sort((one, other) => (one.id < other.id ? -1 : 1));
    const a = await join(signaling.url, credentials, { signer: first, parts: { timeouts: soon } });
    await until(async () => (await a.mesh.diagnose(group)).signaling === 'connected', 'the signaling server');
    // This peer sends a hello and then stays silent.
    await (await speak(signaling.url, second)).say(a.run, { kind: 'hello', answerMe: false });
    await until(async () => (await state(a)).includes('no-signaling'), 'the reason');
    const [peer] = (await a.mesh.diagnose(group)).peers;
    expect(peer?.detail).toContain('no answer');
    await until(async () => ((await a.mesh.diagnose(group)).peers[0]?.failures ?? 0) >= 2, 'another attempt');
  });

  test('reports `connecting` and no peers when the signaling server is unreachable', async () => {
    const a = await join('ws://127.0.0.1:9', await credentialsOf(7));
    expect(await a.mesh.diagnose(group)).toMatchObject({ signaling: 'connecting', peers: [] });
  });
});
