/**
 * Links between pages and a server over real WebSockets. Pages without WebRTC connect to the server only, not to each
 * other. A proxy sits in front of the server, as in most deployments.
 */
import { type AddressInfo, connect as connectTcp, createServer, type Server, type Socket } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { createSignalingServer } from '../../../signaling-server/index.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import type { HostId } from '../../../src/ids.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { Mesh } from '../../../src/transport/mesh/mesh.ts';
import { socketConnect } from '../../../src/transport/socket/socket-connection.ts';
import { SocketAcceptor } from '../../../src/transport/socket/socket-acceptor.ts';
import type { PeerLink } from '../../../src/transport/transport.ts';
import { encodeFrame } from '../../../src/transport/wire/frame-codec.ts';
import { fullTier } from '../../cases.ts';
import { credentialsOf, entryOf, group, memberOf, newSigner } from '../mesh/peers.ts';

const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

const until = (holds: () => boolean | Promise<boolean>): Promise<void> =>
  vi.waitFor(async () => expect(await holds()).toBe(true), { timeout: 20_000, interval: 10 });

async function listening(server: Server): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closing.push(() => server.close());
  return (server.address() as AddressInfo).port;
}

/** A TCP proxy that records all traffic. It drops data while `isSilent` is set, and `cut` closes its connections. */
class Proxy {
  readonly carried: Buffer[] = [];
  readonly #sockets = new Set<Socket>();
  isSilent = false;

  async start(to: number): Promise<number> {
    const server = createServer((near) => {
      const far = connectTcp(to, '127.0.0.1');
      for (const [from, into] of [
        [near, far],
        [far, near],
      ] as const) {
        this.#sockets.add(from);
        from.on('error', () => undefined).on('close', () => this.isSilent || into.destroy());
        from.on('data', (bytes: Buffer) => {
          this.carried.push(bytes);
          if (!this.isSilent) into.write(bytes);
        });
      }
    });
    closing.push(() => this.cut());
    return listening(server);
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

interface Host {
  readonly id: HostId;
  readonly mesh: Mesh;
  readonly links: Map<HostId, PeerLink>;
  readonly frames: Uint8Array[];
  /** For each link that ended, whether the peer closed it gracefully. */
  readonly left: boolean[];
  /** The problems that the mesh has reported while it had a link. */
  readonly problems: (string | undefined)[];
}

/**
 * Starts a host and joins the test group.
 * @param speed the factor by which its clock and periodic timers run faster than real time
 */
async function startHost(signaling: string, door?: SocketAcceptor, speed = 1): Promise<Host> {
  const identity = await newSigner();
  const open = (url: string): WebSocket => new WebSocket(url);
  const links = new Map<HostId, PeerLink>();
  const frames: Uint8Array[] = [];
  const left: boolean[] = [];
  const problems: Host['problems'] = [];
  const mesh = new Mesh((_link, frame) => frames.push(frame.slice()), {
    identity,
    run: `run of ${identity.id}`,
    clock: {
      ...systemClock,
      now: () => speed * systemClock.now(),
      every: (milliseconds, callback) => systemClock.every(milliseconds / speed, callback),
    },
    openWebSocket: (url) => open(url) as never,
    connect: socketConnect({ open, webRtc: null, ...(door && { acceptor: door }) }),
    configuration: {},
  });
  closing.push(() => mesh.close());
  const entry = entryOf(await credentialsOf(7), identity, { signalingUrl: signaling });
  mesh.join(entry, {
    peerConnected: (link) => links.set(link.peer, link),
    peerDisconnected: (link) => {
      links.delete(link.peer);
      left.push(link.hasLeft);
    },
    refused: () => undefined,
    signalingChanged: (_state, problem) => links.size > 0 && problems.push(problem),
  });
  return { id: identity.id, mesh, links, frames, left, problems };
}

/** A server behind a proxy, and two pages without WebRTC. */
async function scene({ speed, host = '127.0.0.1' }: { readonly speed?: number; readonly host?: string } = {}) {
  const signaling = await createSignalingServer({ port: 0 });
  closing.push(() => signaling.close());
  const url = signalingOf(`ws://127.0.0.1:${new URL(signaling.url).port}#${'K'.repeat(43)}`);
  const sockets = new WebSocketServer({ port: 0, host: '127.0.0.1' });
  closing.push(() => sockets.close());
  await new Promise((resolve) => sockets.once('listening', resolve));
  const proxy = new Proxy();
  const port = await proxy.start((sockets.address() as AddressInfo).port);
  const door = new SocketAcceptor(() => `ws://${host}:${port}/link`);
  sockets.on('connection', (socket, { url: path = '' }) => door.accept(path.replace('/link/', ''), socket));
  const server = await startHost(url, door, speed);
  const pages = [await startHost(url, undefined, speed), await startHost(url, undefined, speed)] as const;
  return { server, pages, proxy };
}

async function linkedScene(speed = 1) {
  const { server, pages, proxy } = await scene({ speed });
  await until(() => server.links.size === 2);
  await until(() => pages.every(({ links }) => links.has(server.id)));
  return { server, pages, proxy };
}

test('pages without WebRTC are linked to the server, and make no attempt to reach each other', async () => {
  const { server, pages, proxy } = await linkedScene();
  const [one, other] = pages;
  const { peers } = await one.mesh.diagnose(group);
  expect(peers.find(({ host }) => host === server.id)).toMatchObject({
    state: 'connected',
    link: { kind: 'websocket' },
  });
  expect(peers.find(({ host }) => host === other.id)).toMatchObject({ state: 'no-webrtc', failures: 0 });

  // A proxy that terminates TLS still cannot read the frames.
  const secret = 'the name of a machine that nobody else knows';
  const frame = encodeFrame(group, { kind: 'Join', member: memberOf({ ...(await newSigner()) }), machine: secret });
  one.links.get(server.id)?.send(frame, 'control');
  await until(() => server.frames.length === 1);
  expect(Buffer.from(server.frames[0] ?? []).toString('latin1')).toContain(secret);
  expect(Buffer.concat(proxy.carried).toString('latin1')).not.toContain(secret);
});

test('V5 a page counts as having left only after a graceful shutdown, not when its WebSocket is cut', async () => {
  const { server, pages, proxy } = await linkedScene();
  proxy.cut();
  await until(() => server.left.length === 2);
  expect(server.left).toEqual([false, false]);
  // The pages reconnect automatically.
  await until(() => server.links.size === 2);
  pages[0].mesh.close();
  await until(() => server.left.length === 3);
  expect(server.left[2]).toBe(true);
});

test('both ends detect a connection that silently drops all data', async () => {
  const { server, pages, proxy } = await linkedScene(5);
  proxy.isSilent = true;
  await until(() => server.left.length === 2 && pages.every(({ left }) => left.length === 1));
  expect([...server.left, ...pages.flatMap(({ left }) => left)]).toEqual([false, false, false, false]);
});

test('a page reports a silent server as unreachable before it closes the link', fullTier, async () => {
  const { pages, proxy } = await linkedScene(2);
  const [{ problems, left }] = pages;
  proxy.isSilent = true;
  await until(() => left.length === 1);
  expect(problems).toContain('server-unreachable');
});

test('a page refuses a server link address whose hostname differs from that of the signaling server', async () => {
  const { server, pages, proxy } = await scene({ host: 'localhost' });
  const seen = async () => (await pages[0].mesh.diagnose(group)).peers.find(({ host }) => host === server.id);
  await until(async () => (await seen())?.failures === 1);
  expect((await seen())?.detail).toContain('the hostnames must match');
  // The message has no URLs, which can contain a ticket or an access token.
  expect((await seen())?.detail).not.toContain('ws://');
  expect(proxy.carried).toEqual([]);
});
