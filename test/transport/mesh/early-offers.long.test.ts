/** The offer behind the reply to a greeting, with real WebRTC in Node and the real signaling server. */
import * as webrtc from 'node-datachannel';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket as NodeWebSocket } from 'ws';
import { createSignalingServer } from '../../../signaling-server/index.ts';
import type { HostSigner } from '../../../src/identity/host-keys.ts';
import { messageCounter, SignalingCipher } from '../../../src/identity/signaling-cipher.ts';
import { nodeConnection } from '../../../src/node/node-connection.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { Mesh, type MeshDeps } from '../../../src/transport/mesh/mesh.ts';
import type { Connect, ConnectionListener } from '../../../src/transport/network/connection.ts';
import { defaultStageTimeouts } from '../../../src/transport/signaling/link-attempt.ts';
import { SignalingClient } from '../../../src/transport/signaling/signaling-client.ts';
import {
  decodeSignalingMessage,
  encodeSignalingMessage,
  type SignalingMessage,
} from '../../../src/transport/signaling/signals.ts';
import type { ConnectionProblem, GroupEntry } from '../../../src/transport/transport.ts';
import { instantLocks } from '../tabs/instant-locks.ts';
import { credentialsOf, entryOf, group, newSigner, until } from './peers.ts';

type Hello = Extract<SignalingMessage, { kind: 'hello' }>;

const openWebSocket = (url: string) => new NodeWebSocket(url) as unknown as WebSocket;
const credentials = await credentialsOf(7);
/** In the order of their ids. The host under test has the second, so it offers to all of `larger`. */
const [smaller = expect.fail(), own = expect.fail(), newcomer = expect.fail(), ...larger] = (
  await Promise.all(Array.from({ length: 16 }, newSigner))
).toSorted((one, other) => (one.id < other.id ? -1 : 1));

/** Opens a mesh, and records the connections that it creates. */
function openHost(url: string, signer: HostSigner, deps: Partial<MeshDeps> = {}, entry: Partial<GroupEntry> = {}) {
  const connections: { listener: ConnectionListener; isDestroyed: boolean }[] = [];
  const connect: Connect = (initiator, configuration, listener) => {
    const connection = nodeConnection(webrtc)(initiator, configuration, listener);
    const record = { listener, isDestroyed: false };
    connections.push(record);
    const destroy = connection.destroy.bind(connection);
    connection.destroy = () => {
      record.isDestroyed = true;
      destroy();
    };
    return connection;
  };
  const host = {
    connections,
    open: () => connections.filter(({ isDestroyed }) => !isDestroyed).length,
    linked: new Set<string>(),
    problems: [] as (ConnectionProblem | undefined)[],
    isInTopic: false,
    /** How far the host's clock is ahead. Its timers are not affected. */
    skippedMs: 0,
  };
  const clock = { ...systemClock, now: () => systemClock.now() + host.skippedMs };
  const configuration = { iceServers: [] };
  const mesh = new Mesh(() => undefined, {
    identity: signer,
    run: signer.id,
    clock,
    openWebSocket,
    connect,
    configuration,
    ...deps,
  });
  onTestFinished(() => mesh.close());
  mesh.join(entryOf(credentials, signer, { signalingUrl: url, ...entry }), {
    peerConnected: (link) => host.linked.add(link.peer),
    peerDisconnected: () => undefined,
    refused: () => undefined,
    signalingChanged: (state, problem) => {
      host.isInTopic = state === 'connected';
      host.problems.push(problem);
    },
  });
  return Object.assign(host, { mesh });
}

async function start(deps: Partial<MeshDeps> = {}, entry: Partial<GroupEntry> = {}) {
  const server = await createSignalingServer({ port: 0 });
  onTestFinished(() => server.close());
  const host = openHost(server.url, own, deps, entry);
  await until(() => host.isInTopic, 'the join');
  const numbers = messageCounter();

  /** Opens a signaling connection whose messages the test scripts. It decrypts those that are addressed to `run`. */
  async function dial(run = 'run') {
    const client = new SignalingClient(server.url, openWebSocket, systemClock);
    onTestFinished(() => client.close());
    const reader = new SignalingCipher(credentials, smaller, run, numbers);
    const received: SignalingMessage[] = [];
    let present: readonly string[] = [];
    client.join(credentials.topic, {
      joined: (names) => (present = names),
      peerJoined: () => undefined,
      peerLeft: () => undefined,
      stateChanged: () => undefined,
      relayed: (_from, data) =>
        void reader.decrypt(data).then((opened) => {
          const message = typeof opened === 'string' ? null : decodeSignalingMessage(opened.text);
          if (message !== null) received.push(message);
        }),
    });
    await until(() => present.length > 0, 'the other join');
    const hellos = () => received.filter(({ kind }) => kind === 'hello').length;
    const send = async (by: HostSigner, to: string | null, hello: Hello): Promise<void> => {
      const encrypted = await new SignalingCipher(credentials, by, run, numbers).encrypt(
        to,
        encodeSignalingMessage(hello),
      );
      for (const name of present) client.relay(credentials.topic, name, encrypted);
    };
    return {
      close: () => client.close(),
      offers: () => received.filter((message) => message.kind === 'signal' && message.signal.type === 'offer').length,
      /** Resolves at the reply. The host has then decided whether to offer. */
      async greet(by: HostSigner, more: Partial<Hello> = {}): Promise<void> {
        const before = hellos();
        await send(by, null, { kind: 'hello', answerMe: true, ...more });
        await until(() => hellos() > before, 'the reply');
      },
      respond: (by: HostSigner, answerMe = false) => send(by, own.id, { kind: 'hello', answerMe }),
    };
  }

  /** Greets as each of `signers`, on a connection of its own, and never responds. */
  async function replay(signers: readonly HostSigner[]) {
    const sockets = await Promise.all(signers.map(() => dial()));
    await Promise.all(signers.map((signer, i) => sockets[i]?.greet(signer) ?? expect.fail()));
    return sockets;
  }

  const peers = async () => (await host.mesh.diagnose(group)).peers.map((peer) => peer.host);
  const untilPeer = () => vi.waitFor(async () => expect(await peers()).toEqual([newcomer.id]), { timeout: 20_000 });
  return { url: server.url, host, dial, replay, peers, untilPeer };
}

describe('a greeting', { timeout: 60_000 }, () => {
  test('gets the offer before its sender has responded, and no second one after that', async () => {
    const { host, dial, untilPeer } = await start();
    const socket = await dial();
    await socket.greet(newcomer);
    await until(() => socket.offers() === 1, 'the offer');
    await socket.respond(newcomer);
    await untilPeer();
    expect(host.connections).toMatchObject([{ isDestroyed: false }]);
  });

  test.each<[string, HostSigner, Partial<Hello>]>([
    ['has the smaller id', smaller, {}],
    ['has no WebRTC', newcomer, { way: 'dial' }],
    ['is a server', newcomer, { way: 'door' }],
    ['is in a group with access control', newcomer, { pass: 'token' }],
    ['limits its links, as the host does', newcomer, { limitsLinks: true }],
  ])('gets no early offer if its sender %s', async (_, signer, more) => {
    const { host, dial } = await start({}, { limitsLinks: () => true });
    await (await dial()).greet(signer, more);
    expect(host.connections).toEqual([]);
  });

  test('gets no early offer if its sender is already a peer', async () => {
    const { host, dial, untilPeer } = await start();
    await (await dial()).respond(newcomer);
    await untilPeer();
    await (await dial()).greet(newcomer);
    expect(host.connections).toHaveLength(1);
  });

  test('gets no early offer if its sender has greeted between tabs', async () => {
    const tabLocks = instantLocks();
    const { url, host, dial } = await start({ tabLocks });
    const tab = openHost(url, newcomer, { tabLocks }, { signalingUrl: null });
    await until(() => host.linked.has(newcomer.id), 'the link');
    // The host must not know the tab as a peer, as when its greeting through the server overtakes its response.
    tab.mesh.close();
    await vi.waitFor(async () => expect((await host.mesh.diagnose(group)).peers).toEqual([]), { timeout: 20_000 });
    await (await dial()).greet(newcomer);
    expect(host.connections).toEqual([]);
  });
});

describe('an early offer is replaced at once', { timeout: 60_000 }, () => {
  test.each([
    ['on another connection', 'run'],
    ['as another instance', 'later run'],
  ])('if its recipient responds %s', async (_, run) => {
    const { host, dial, replay } = await start();
    await replay([newcomer]);
    const socket = await dial(run);
    await socket.respond(newcomer);
    await until(() => socket.offers() === 1, 'the new offer');
    // The next greeting frees the expired slots, which must not affect the new attempt.
    host.skippedMs = 60_000;
    await replay(larger.slice(0, 1));
    expect(host.connections.map(({ isDestroyed }) => isDestroyed)).toEqual([true, false, false]);
    expect((await host.mesh.diagnose(group)).peers).toMatchObject([{ failures: 0 }]);
  });

  test.each(['has not seen the reply', 'responds while the connection is queued'])(
    'if its recipient %s',
    async (how) => {
      const { host, dial, untilPeer } = await start();
      const socket = await dial();
      await socket.greet(newcomer);
      const isQueued = how.endsWith('queued');
      if (isQueued) host.connections[0]?.listener.queued?.();
      await socket.respond(newcomer, !isQueued);
      await untilPeer();
      const unconfirmed = host.connections.map(({ listener }) => listener.isUnconfirmed?.());
      expect(host.connections).toMatchObject([{ isDestroyed: true }, { isDestroyed: false }]);
      expect(unconfirmed).toEqual([true, false]);
    },
  );

  test('if its recipient responds, and then reconnects without having answered', async () => {
    const { host, dial, untilPeer } = await start();
    const first = await dial();
    await first.greet(newcomer);
    await first.respond(newcomer);
    await untilPeer();
    const second = await dial();
    await second.respond(newcomer);
    await until(() => second.offers() === 1, 'the new offer');
    expect((await host.mesh.diagnose(group)).peers).toMatchObject([{ failures: 0 }]);
  });
});

describe('replayed greetings', { timeout: 60_000 }, () => {
  test('cost four connections a minute, and appear in no diagnosis', async () => {
    const { host, replay, peers } = await start({ timeouts: { ...defaultStageTimeouts, signaling: 300 } });
    await replay(larger.slice(0, 6));
    expect(await peers()).toEqual([]);
    await until(() => host.open() === 0, 'the timeouts');
    await replay(larger.slice(0, 8));
    expect(host.connections).toHaveLength(4);

    host.skippedMs = 60_000;
    await replay(larger.slice(0, 6));
    await until(() => host.open() === 0, 'the timeouts');
    expect(host.connections).toHaveLength(8);
    expect(await peers()).toEqual([]);
    await until(() => host.problems.at(-1) === undefined, 'the end of `peers-connecting`');
    expect(host.problems).not.toContain('peers-unreachable');
  });

  test('cost one connection if they share a signaling connection, or a sender', async () => {
    const { host, dial, replay } = await start();
    const socket = await dial();
    for (const signer of [newcomer, ...larger]) await socket.greet(signer);
    await replay([newcomer]);
    expect(host.connections).toHaveLength(1);
  });

  test('end their connections by leaving, but get no new ones by returning', async () => {
    const { host, replay } = await start({ timeouts: { ...defaultStageTimeouts, signaling: 600_000 } });
    for (const socket of await replay(larger.slice(0, 4))) socket.close();
    await until(() => host.open() === 0, 'the end of the connections');
    await replay(larger.slice(4, 8));
    expect(host.connections).toHaveLength(4);
  });

  test('leave no connection open when the mesh closes', async () => {
    const { host, replay } = await start();
    await replay([newcomer]);
    expect(host.open()).toBe(1);
    host.mesh.close();
    expect(host.open()).toBe(0);
  });

  test('do not keep a newcomer waiting for their slots', async () => {
    const { url, host, replay } = await start({ timeouts: { ...defaultStageTimeouts, signaling: 600_000 } });
    await replay(larger.slice(0, 4));
    openHost(url, newcomer);
    await until(() => host.linked.has(newcomer.id), 'the link');
    expect(host.connections).toHaveLength(5);
  });

  test('are the only ones that use up slots', async () => {
    const { url, host, replay } = await start();
    for (const signer of larger.slice(0, 5)) {
      const visitor = openHost(url, signer);
      await until(() => host.linked.has(signer.id), 'the link');
      visitor.mesh.close();
    }
    expect(host.connections).toHaveLength(5);
    await replay([newcomer]);
    expect(host.connections).toHaveLength(6);
  });
});
