/** The client of the signaling server, against the real server. */
import { afterEach, expect, test } from 'vitest';
import { WebSocket as NodeWebSocket } from 'ws';
import { createSignalingServer, type SignalingServer } from '../../../signaling-server/index.ts';
import type { FoundingWish } from '../../../signaling-server/protocol.ts';
import { systemClock } from '../../../src/system-clock.ts';
import type { SignalingChannelListener } from '../../../src/transport/signaling/signaling-channel.ts';
import { SignalingClient, type SignalingTimings } from '../../../src/transport/signaling/signaling-client.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';
import { startSilentProxy } from '../../silent-proxy.ts';

const pauses = { firstMs: 5, longestMs: 20, rejoinMs: 20, welcomeMs: 10_000, silentMs: 10_000, earlyProbeMs: 10_000 };
const open = (url: string) => new NodeWebSocket(url) as unknown as WebSocket;

/** Records the events of a topic, and lets tests wait for them. */
class Recorder implements SignalingChannelListener {
  readonly founding?: () => FoundingWish;
  readonly seen: string[] = [];
  readonly peers = new Set<string>();
  #told: () => void = () => undefined;

  constructor(wish?: () => FoundingWish) {
    if (wish !== undefined) this.founding = wish;
  }

  tokenChanged(isOurs: boolean): void {
    this.#tell(`token ${isOurs}`);
  }

  #tell(text: string): void {
    this.seen.push(text);
    this.#told();
  }

  joined(peers: readonly string[]): void {
    for (const peer of peers) this.peers.add(peer);
    this.#tell(`joined ${peers.length}`);
  }

  peerJoined(peer: string): void {
    this.peers.add(peer);
    this.#tell('peer joined');
  }

  peerLeft(peer: string): void {
    this.peers.delete(peer);
    this.#tell('peer left');
  }

  relayed(_from: string, data: string): void {
    this.#tell(`relayed ${data}`);
  }

  stateChanged(state: string): void {
    this.#tell(state);
  }

  async until(text: string): Promise<void> {
    while (!this.seen.includes(text)) await new Promise<void>((resolve) => (this.#told = resolve));
  }
}

const closing: { close: () => unknown }[] = [];

async function start(options: Parameters<typeof createSignalingServer>[0] = {}): Promise<SignalingServer> {
  const server = await createSignalingServer({ port: 0, ...options });
  closing.push(server);
  return server;
}

function connect(url: string, others: Partial<SignalingTimings> = {}): SignalingClient {
  const client = new SignalingClient(url, open, { ...systemClock, random: () => 0.5 }, { ...pauses, ...others });
  closing.push(client);
  return client;
}

afterEach(async () => {
  for (const one of closing.splice(0).reverse()) await one.close();
});

test('peers of a topic see each other join and leave, and can relay messages', async () => {
  const { url } = await start();
  const one = connect(url);
  const other = connect(url);
  const here = new Recorder();
  const there = new Recorder();
  one.join('t', here);
  await here.until('joined 0');
  other.join('t', there);
  await there.until('joined 1');
  await here.until('peer joined');
  other.relay('t', [...there.peers][0] ?? '', 'hello');
  await here.until('relayed hello');
  other.leave('t');
  await here.until('peer left');
  expect(here.seen.slice(0, 3)).toEqual(['connecting', 'connected', 'joined 0']);
});

test('the client reconnects to a restarted signaling server, and joins its topics again', async () => {
  const server = await start();
  const port = Number(new URL(server.url).port);
  const recorder = new Recorder();
  connect(server.url).join('t', recorder);
  await recorder.until('joined 0');
  recorder.seen.length = 0;
  await server.close();
  await recorder.until('connecting');
  await start({ port });
  await recorder.until('joined 0');
});

test('a silently dropped connection is detected by both ends, and the client reconnects', async () => {
  const reasons: string[] = [];
  const server = await start({
    pingMs: 100,
    report: (event) => {
      if (event.type === 'closed') reasons.push(event.reason);
    },
  });
  const proxy = await startSilentProxy(Number(new URL(server.url).port));
  const here = new Recorder();
  const there = new Recorder();
  connect(server.url).join('t', here);
  await here.until('joined 0');
  connect(`ws://127.0.0.1:${proxy.port}`, { silentMs: 100 }).join('t', there);
  await there.until('joined 1');
  // An idle connection stays open as long as its probes are answered.
  await expect.poll(() => proxy.passed, { timeout: 20_000 }).toBeGreaterThan(20);
  expect(there.seen).toEqual(['connecting', 'connected', 'joined 1']);
  there.seen.length = here.seen.length = 0;
  proxy.silence();
  await there.until('connecting');
  await there.until('connected');
  await here.until('peer left');
  expect(reasons).toEqual(['no-answer']);
  expect(there.peers.size).toBeGreaterThan(0);
});

test('`doubt` sends a single probe, and the client reconnects if the probe gets no response', async () => {
  const server = await start();
  const proxy = await startSilentProxy(Number(new URL(server.url).port));
  const url = `ws://127.0.0.1:${proxy.port}`;
  const calm = connect(url);
  const hasty = connect(url, { earlyProbeMs: 50 });
  const here = new Recorder();
  const there = new Recorder();
  calm.join('one', here);
  await here.until('joined 0');
  hasty.join('other', there);
  await there.until('joined 0');
  const before = proxy.passed;
  for (let i = 0; i < 3; i++) calm.probeNow();
  // One probe and its response.
  await expect.poll(() => proxy.passed).toBe(before + 2);
  proxy.silence();
  there.seen.length = 0;
  hasty.probeNow();
  await there.until('connecting');
  await there.until('connected');
});

test('a probe may take as long as connecting did before the client reconnects', async () => {
  const server = await start();
  const clock = new VirtualClock();
  const client = new SignalingClient(server.url, open, clock, { ...pauses, earlyProbeMs: 3000 });
  closing.push(client);
  const recorder = new Recorder();
  client.join('t', recorder);
  clock.pass(8000);
  await recorder.until('joined 0');
  client.probeNow();
  clock.pass(7000);
  expect(client.isConnected).toBe(true);
  clock.pass(1000);
  expect(client.isConnected).toBe(false);
});

test('a message that was buffered before the connection died does not count as the response to a probe', async () => {
  const server = await start();
  const proxy = await startSilentProxy(Number(new URL(server.url).port));
  const sockets: WebSocket[] = [];
  const openAndRecord = (url: string): WebSocket => {
    const socket = open(url);
    sockets.push(socket);
    return socket;
  };
  const client = new SignalingClient(`ws://127.0.0.1:${proxy.port}`, openAndRecord, systemClock, {
    ...pauses,
    silentMs: 3_600_000,
    earlyProbeMs: 50,
  });
  closing.push(client);
  const recorder = new Recorder();
  client.join('t', recorder);
  await recorder.until('joined 0');
  recorder.seen.length = 0;
  proxy.silence();
  client.probeNow();
  const data = JSON.stringify({ type: 'peer-left', topic: 't', peer: 'other' });
  sockets[0]?.onmessage?.({ data } as MessageEvent);
  await recorder.until('connected');
  expect(recorder.seen.slice(0, 2)).toEqual(['peer left', 'connecting']);
  expect(sockets).toHaveLength(2);
});

test('the bootstrap token goes to the first requester, to the next when the holder leaves, and to none after bootstrap', async () => {
  const { url } = await start();
  const one = connect(url);
  const other = connect(url);
  const third = connect(url);
  const here = new Recorder(() => 'ask');
  const there = new Recorder(() => 'ask');
  const late = new Recorder(() => 'ask');
  one.join('t', here);
  await here.until('token true');
  other.join('t', there);
  await there.until('joined 1');
  one.leave('t');
  await there.until('token true');
  other.founded('t');
  await there.until('token false');
  third.join('t', late);
  await late.until('joined 1');
  expect(late.seen).not.toContain('token true');
});

test('the bootstrap token is lost with the connection, and not granted again once the group is bootstrapped', async () => {
  const server = await start();
  const port = Number(new URL(server.url).port);
  let isFounded = false;
  const founder = new Recorder(() => (isFounded ? 'done' : 'ask'));
  const bystander = new Recorder(() => 'ask');
  connect(server.url).join('t', founder);
  await founder.until('token true');
  isFounded = true;
  await server.close();
  await founder.until('token false');
  founder.seen.length = 0;
  await start({ port });
  await founder.until('joined 0');
  connect(`ws://127.0.0.1:${port}`).join('t', bystander);
  await bystander.until('joined 1');
  await founder.until('peer joined');
  expect([...founder.seen, ...bystander.seen]).not.toContain('token true');
});

test('the client retries joining a full topic until there is capacity', async () => {
  const { url } = await start({ maxPeersPerTopic: 1 });
  const first = connect(url);
  const second = connect(url);
  const here = new Recorder();
  const there = new Recorder();
  first.join('t', here);
  await here.until('joined 0');
  second.join('t', there);
  await there.until('connecting');
  expect(there.seen).not.toContain('connected');
  first.leave('t');
  await there.until('joined 0');
  expect(there.seen.at(-2)).toBe('connected');
});

test('the client does not throw when the browser blocks the WebSocket with a SecurityError', () => {
  const refusing = (): WebSocket => {
    throw new DOMException('insecure', 'SecurityError');
  };
  const recorder = new Recorder();
  const client = new SignalingClient('ws://x', refusing, { ...systemClock, random: () => 0.5 }, pauses);
  client.join('t', recorder);
  client.close();
  expect(recorder.seen).toEqual(['connecting']);
});

test('the client keeps retrying a server that never responds, until the client is closed', () => {
  const clock = new VirtualClock();
  const made: { onmessage: unknown; onclose: unknown; isClosed: boolean; close(): void }[] = [];
  const mute = (): WebSocket => {
    const socket = { onmessage: null, onclose: null, onerror: null, isClosed: false, close: () => undefined };
    made.push(Object.assign(socket, { close: () => (socket.isClosed = true) }));
    return socket as unknown as WebSocket;
  };
  const recorder = new Recorder();
  const client = new SignalingClient('ws://x', mute, clock, pauses);
  client.join('t', recorder);
  clock.pass(9999);
  expect(made.map(({ isClosed }) => isClosed)).toEqual([false]);
  clock.pass(100);
  // The first socket was abandoned, and its event handlers were removed.
  expect(made).toMatchObject([{ onmessage: null, onclose: null, isClosed: true }, { isClosed: false }]);
  clock.pass(20_100);
  expect(made.map(({ isClosed }) => isClosed)).toEqual([true, true, false]);
  client.close();
  clock.pass(60_000);
  expect(made).toHaveLength(3);
  // The second event reports that the server is unreachable.
  expect(recorder.seen).toEqual(['connecting', 'connecting']);
});

/** A client in virtual time, whose sockets the test answers and closes. */
function scripted() {
  const clock = new VirtualClock();
  const sockets: WebSocket[] = [];
  const closed = new Set<unknown>();
  const client = new SignalingClient(
    'ws://x',
    () => {
      const socket = { send: () => undefined, close: () => closed.add(socket) } as unknown as WebSocket;
      sockets.push(socket);
      return socket;
    },
    clock,
  );
  client.join('t', new Recorder());
  const hear = (message: object, at = -1): void =>
    void sockets.at(at)?.onmessage?.({ data: JSON.stringify(message) } as MessageEvent);
  const welcome = (): void => {
    hear({ type: 'welcome', protocol: 1, peer: 'p' });
    hear({ type: 'joined', topic: 't', peers: [], founding: { state: 'open' } });
  };
  const cut = (): void => void sockets.at(-1)?.onclose?.({ reason: '' } as CloseEvent);
  const fail = (times: number): void => {
    for (let i = 0; i < times; i++) {
      const before = sockets.length;
      cut();
      clock.until(() => sockets.length > before, 'the next dial');
    }
  };
  return {
    clock,
    client,
    sockets,
    hear,
    welcome,
    cut,
    fail,
    open: () => sockets.map((socket) => !closed.has(socket)),
  };
}

test('the client connects on a network where the `welcome` takes 25 s', () => {
  const { clock, client, sockets, welcome } = scripted();
  clock.until(() => sockets.length === 2, 'the second dial');
  clock.until(() => sockets.length === 3, 'the third dial');
  clock.pass(25_000);
  expect(sockets).toHaveLength(3);
  welcome();
  expect(client.isConnected).toBe(true);
});

test('H12 a queued client waits on its connection until the server falls silent', () => {
  const { clock, hear, open: areOpen } = scripted();
  for (let i = 0; i < 10; i++) {
    hear({ type: 'queued' });
    clock.pass(9000);
  }
  expect(areOpen()).toEqual([true]);
  clock.pass(1250);
  expect(areOpen()).toEqual([false, true]);
});

test('H12 a queued spare connection is not replaced', () => {
  const { clock, client, hear, welcome, open: areOpen } = scripted();
  const channel = { receive: () => undefined, ended: () => undefined };
  client.shared = { member: { peer: 'm', host: 'server', run: 'r' }, isOpen: true, send: () => undefined, channel };
  welcome();
  for (let i = 0; i < 3; i++) {
    client.linkStalled('server');
    clock.pass(2000);
    hear({ type: 'queued' });
  }
  expect(areOpen()).toEqual([true, true]);
});

test.each([
  [7, 7000],
  [999_999, 60_000],
])('H13 a client that is asked to retry after %i s waits for one to two times %i ms', (seconds, ms) => {
  const { clock, sockets } = scripted();
  sockets[0]?.onclose?.({ reason: `server-full: busy; retry after ${seconds} s` } as CloseEvent);
  clock.pass(ms - 1);
  expect(sockets).toHaveLength(1);
  clock.until(() => sockets.length === 2, 'the next dial', ms + 1);
});

test('the first redial after a lasting connection does not use the backoff of an earlier outage', () => {
  const { clock, sockets, welcome, cut, fail } = scripted();
  fail(8);
  welcome();
  clock.pass(13_000);
  cut();
  clock.pass(250);
  expect(sockets).toHaveLength(10);
});

test.each([
  { reason: '', lastsMs: 1000, isReset: true },
  { reason: 'draining: the server is closing', lastsMs: 1000, isReset: true },
  { reason: '', lastsMs: 900, isReset: false },
  { reason: 'slow-reader: the client does not read', lastsMs: 9000, isReset: false },
])('a connection of $lastsMs ms that ends with "$reason" resets the backoff: $isReset', (given) => {
  const { clock, sockets, welcome, fail } = scripted();
  fail(8);
  welcome();
  clock.pass(given.lastsMs);
  sockets.at(-1)?.onclose?.({ reason: given.reason } as CloseEvent);
  clock.pass(250);
  expect(sockets).toHaveLength(given.isReset ? 10 : 9);
});

test('a stalled link on the connection causes a spare connection, which is replaced every 1.5 s', () => {
  const { clock, client, hear, open: areOpen } = scripted();
  const stallFor = (ms: number, host = 'server'): void => {
    for (let passed = 0; passed < ms; passed += 500) {
      client.linkStalled(host);
      clock.pass(500);
    }
  };
  client.shared = { member: { peer: 'm', host: 'server', run: 'r' }, isOpen: true, send: () => undefined };
  hear({ type: 'welcome', protocol: 1, peer: 'p' });
  stallFor(500);
  client.shared.channel = { receive: () => undefined, ended: () => undefined };
  stallFor(500, 'another server');
  expect(areOpen()).toEqual([true]);

  stallFor(1500);
  expect(areOpen()).toEqual([true, true]);
  stallFor(500);
  expect(areOpen()).toEqual([true, false, true]);
  hear({ type: 'relay', topic: 't', from: 'p', data: '' }, 0);
  expect(areOpen()).toEqual([true, false, false]);
  client.close();
});

test.each(['online', 'resumed'] as const)('`%s` redials without waiting for the backoff', (event) => {
  const { client, sockets, cut, fail } = scripted();
  fail(8);
  cut();
  client.recheck(event, 200);
  expect(sockets).toHaveLength(10);
});

test('after a network change, the connection that responds first is kept', () => {
  const { clock, client, hear, welcome, open: areOpen } = scripted();
  welcome();
  client.recheck('online', 200);
  client.recheck('resumed', 1000);
  clock.pass(200);
  expect(areOpen()).toEqual([true, true]);
  hear({ type: 'relay', topic: 't', from: 'p', data: '' }, 0);
  expect(areOpen()).toEqual([true, false]);

  client.recheck('online', 200);
  clock.pass(200);
  welcome();
  expect(areOpen()).toEqual([false, false, true]);
  expect(client.isConnected).toBe(true);

  client.recheck('online', 200);
  clock.pass(200);
  client.close();
  client.recheck('online', 200);
  clock.pass(60_000);
  expect(areOpen()).toEqual([false, false, false, false]);
});

test.each(['answers', 'has died'])('after a suspension, one spare races a connection that %s', (what) => {
  const { clock, client, hear, welcome, open: areOpen } = scripted();
  welcome();
  client.recheck('resumed', 1000);
  for (let link = 0; link < 3; link++) {
    client.wokeUp();
    clock.pass(0);
  }
  expect(areOpen()).toEqual([true, true]);
  if (what === 'answers') hear({ type: 'relay', topic: 't', from: 'p', data: '' }, 0);
  else welcome();
  expect(areOpen()).toEqual([what === 'answers', what !== 'answers']);
  client.close();
});

test('after a suspension, a client without a connection dials once', () => {
  for (const isResumed of [false, true]) {
    const { clock, client, sockets, cut, fail } = scripted();
    fail(8);
    cut();
    if (isResumed) client.recheck('resumed', 1000);
    client.wokeUp();
    clock.pass(0);
    expect(sockets).toHaveLength(10);
  }
});

test('a spare connection takes over only after the probe has had one and a half times the dial time', () => {
  const { clock, client, hear, welcome, open: areOpen } = scripted();
  const overtake = (): void => {
    client.recheck('online', 200);
    clock.pass(200 + 800);
    welcome();
    clock.pass(199);
  };
  welcome();
  overtake();
  hear({ type: 'relay', topic: 't', from: 'p', data: '' }, 0);
  clock.pass(1000);
  expect(areOpen()).toEqual([true, false]);

  overtake();
  expect(areOpen()).toEqual([true, false, true]);
  clock.pass(1);
  expect(areOpen()).toEqual([false, false, true]);
  expect(client.isConnected).toBe(true);
  client.close();
});

test('a flood of repeated server messages causes only one rejoin per rejection and one `joined` event', () => {
  const clock = new VirtualClock();
  const sent: string[] = [];
  const made: WebSocket[] = [];
  const openSocket = (): WebSocket => {
    const socket = { onmessage: null, onclose: null, send: (text: string) => sent.push(text), close: () => undefined };
    made.push(socket as unknown as WebSocket);
    return socket as unknown as WebSocket;
  };
  const hear = (message: object): void => {
    const [socket] = made;
    socket?.onmessage?.({ data: JSON.stringify(message) } as MessageEvent);
  };
  const recorder = new Recorder();
  const client = new SignalingClient('ws://x', openSocket, clock, pauses);
  client.join('t', recorder);
  hear({ type: 'welcome', protocol: 1, peer: 'p' });
  for (let i = 0; i < 100; i++) hear({ type: 'error', code: 'topic-full', message: 'no', topic: 't' });
  clock.pass(1000);
  expect(sent).toHaveLength(2);
  const peers = Array.from({ length: 2000 }, (_, i) => `peer ${i}`);
  for (let i = 0; i < 100; i++) hear({ type: 'joined', topic: 't', peers, founding: { state: 'open' } });
  for (let i = 0; i < 100; i++) hear({ type: 'error', code: 'topic-full', message: 'no', topic: 't' });
  clock.pass(1000);
  expect(sent).toHaveLength(3);
  expect(recorder.seen).toEqual(['connecting', 'connecting', 'connected', 'joined 512', 'connecting']);
  client.close();
});

test('invalid messages of a signaling server are ignored', async () => {
  const { WebSocketServer } = await import('ws');
  const server = new WebSocketServer({ port: 0 });
  closing.push({ close: () => server.close() });
  const texts = [
    'x',
    '[]',
    'null',
    '{"type":"joined","topic":"t"}',
    '{"type":"joined","topic":"t","peers":[1]}',
    '{"type":"joined","topic":"t","peers":[]}',
    '{"type":"joined","topic":"t","peers":[],"founding":{"state":"held"}}',
    '{"type":"founding","topic":"t","founding":null}',
  ];
  server.on('connection', (socket) => {
    socket.send('{"type":"welcome","protocol":1,"peer":"p"}');
    for (const text of texts) socket.send(text);
    socket.send(Buffer.from([1, 2]));
    socket.send('{"type":"relay","topic":"t","from":"p","data":"sense"}');
  });
  const recorder = new Recorder();
  const address = server.address();
  connect(`ws://127.0.0.1:${typeof address === 'object' ? (address?.port ?? 0) : 0}`).join('t', recorder);
  await recorder.until('relayed sense');
  expect(recorder.seen).toEqual(['connecting', 'relayed sense']);
});
