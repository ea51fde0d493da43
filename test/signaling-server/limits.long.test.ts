/** Tests every limit: it is enforced, the client that exceeds it gets an error, and other clients are unaffected. */
import { once } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import { connect, createServer } from 'node:net';
import { describe, expect, test } from 'vitest';
import { createSignalingServer, type SignalingServer } from '../../signaling-server/index.ts';
import { behindProxies } from '../../signaling-server/operations/proxies.ts';
import { acceptTokens } from '../../signaling-server/operations/tokens.ts';
import { Client, openClients, startServer } from './client.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';

/** Returns whether the loopback interface has more addresses than 127.0.0.1. That of macOS does not. */
async function probeAliases(): Promise<boolean> {
  const probe = createServer().listen(0, '127.0.0.2');
  try {
    await once(probe, 'listening');
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRNOTAVAIL') return false;
    throw error;
  } finally {
    probe.close();
  }
}

const hasAliases = await probeAliases();

/** The options that a server needs for `openFrom`. */
const manyAddresses = hasAliases ? {} : { addressOf: behindProxies(['127.0.0.1']) };

/** Connects from a loopback address, or as a proxy for it if this system lacks the address. */
const openFrom = (server: SignalingServer, address: string): Promise<Client> =>
  Client.open(server.url, hasAliases ? { localAddress: address } : { headers: { 'x-forwarded-for': address } });

/**
 * Opens a connection that the server should refuse. Asserts that the close reason repeats the error message, and
 * returns the error code and the close status.
 */
async function refusal(
  server: SignalingServer,
  headers: IncomingHttpHeaders = {},
  path = '',
  protocols: string[] = [],
) {
  const client = new Client(`${server.url}${path}`, { headers: headers as Record<string, string> }, protocols);
  const { code, message } = await client.next('error');
  const closed = await client.closed;
  expect(closed.reason).toBe(`${code}: ${message}`);
  return { code, status: closed.code };
}

/** Relays messages back and forth between two clients, so that the server counts both as active members. */
async function meet(newcomer: Client, member: Client, topic = 't'): Promise<void> {
  for (const [from, to] of [
    [newcomer, member],
    [member, newcomer],
    [newcomer, member],
  ] as const) {
    from.send({ type: 'relay', topic, to: to.name, data: 'x' });
    await to.until('relay');
  }
}

/** Returns the other peers of topic `t`, as the server reports them to `member`. */
async function peersOf(member: Client): Promise<readonly string[]> {
  member.send({ type: 'join', topic: 't' });
  return (await member.until('joined')).peers;
}

describe('eviction of idle clients', () => {
  const limited = { maxPeersPerTopic: 8 };
  const pingMs = 86_400_000;

  test('each new peer of a full topic replaces an idle client, and active members are never evicted', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, pingMs, ...limited, ...manyAddresses });
    const founder = await Client.open(server.url);
    await founder.join('t');
    const idle: Client[] = [];
    for (const [localAddress, count] of [
      ['127.0.0.1', 5],
      ['127.0.0.2', 1],
      ['127.0.0.3', 1],
    ] as const) {
      for (let i = 0; i < count; i++) {
        const client = await openFrom(server, localAddress);
        await client.join('t');
        idle.push(client);
      }
    }
    const early = await openFrom(server, '127.0.0.4');
    early.send({ type: 'join', topic: 't' });
    expect(await early.next('error')).toMatchObject({ code: 'topic-full', topic: 't' });
    clock.pass(10_000);
    const members = [founder];
    for (const localAddress of [
      '127.0.0.1',
      '127.0.0.1',
      '127.0.0.4',
      '127.0.0.4',
      '127.0.0.5',
      '127.0.0.1',
      '127.0.0.6',
    ]) {
      const member = await openFrom(server, localAddress);
      expect(await member.join('t')).toContain(founder.name);
      await meet(member, founder);
      members.push(member);
    }
    for (const client of idle) expect(await client.until('error')).toMatchObject({ code: 'topic-full', topic: 't' });
    clock.pass(10_000);
    const late = await openFrom(server, '127.0.0.7');
    late.send({ type: 'join', topic: 't' });
    expect(await late.next('error')).toMatchObject({ code: 'topic-full' });
    for (const member of members) expect(await peersOf(member)).toHaveLength(7);
  });

  test('a client that sends messages but completes no exchange counts as idle, and is evicted first', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, pingMs, ...limited });
    const [founder, noisy, ...idle] = (await openClients(server, 7)) as [Client, Client, ...Client[]];
    for (const client of [founder, noisy, ...idle]) await client.join('t');
    noisy.send({ type: 'relay', topic: 't', to: founder.name, data: 'x' });
    await noisy.settled();
    clock.pass(10_000);
    const [first, second] = (await openClients(server, 2)) as [Client, Client];
    await first.join('t');
    await meet(first, founder);
    first.send({ type: 'relay', topic: 't', to: noisy.name, data: 'x' });
    await first.settled();
    await second.join('t');
    expect(await noisy.until('error')).toMatchObject({ code: 'topic-full', topic: 't' });
  });

  test('a client that only relays messages to itself still counts as idle', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, pingMs, maxPeersPerTopic: 2 });
    const [founder, idle] = (await openClients(server, 2)) as [Client, Client];
    await founder.join('t');
    await idle.join('t');
    for (let i = 0; i < 3; i++) {
      idle.send({ type: 'relay', topic: 't', to: idle.name, data: '' });
      expect(await idle.next('relay')).toMatchObject({ from: idle.name });
    }
    clock.pass(10_000);
    const [newcomer] = (await openClients(server, 1)) as [Client];
    expect(await newcomer.join('t')).toEqual([founder.name]);
    expect(await idle.until('error')).toMatchObject({ code: 'topic-full', topic: 't' });
  });

  test('idle connections are closed to admit new ones at the per-address limit, and active members stay', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, pingMs, maxConnectionsPerAddress: 4, maxConnections: 5 });
    const [one, other, idle, later] = (await openClients(server, 4)) as [Client, Client, Client, Client];
    for (const client of [one, other, idle, later]) await client.join(client === idle ? 'nobody' : 't');
    await meet(other, one);
    expect(await refusal(server)).toEqual({ code: 'address-full', status: 1013 });
    clock.pass(10_000);
    for (const ended of [later, idle]) {
      await openClients(server, 1);
      expect((await ended.closed).reason).toMatch(/^address-full: .* no peer replied to/);
    }
    expect(await refusal(server)).toEqual({ code: 'address-full', status: 1013 });
    expect(await peersOf(one)).toEqual([other.name]);
  });
});

describe('topic limits', () => {
  test('a join beyond `maxPeersPerTopic` fails with `topic-full` until a peer leaves', async () => {
    const [a, b, c] = (await openClients(await startServer({ maxPeersPerTopic: 2 }), 3)) as [Client, Client, Client];
    await a.join('t');
    await b.join('t');
    c.send({ type: 'join', topic: 't' });
    expect(await c.next('error')).toMatchObject({ code: 'topic-full', topic: 't' });
    c.send({ type: 'relay', topic: 't', to: a.name, data: 'x' });
    expect(await c.next('error')).toMatchObject({ code: 'not-in-topic' });
    b.send({ type: 'leave', topic: 't' });
    await a.next('peer-joined');
    await a.next('peer-left');
    expect(await c.join('t')).toEqual([a.name]);
  });

  test('clients of one IP address cannot take all the slots of a topic', async () => {
    const server = await startServer({ maxPeersPerTopic: 8, ...manyAddresses });
    const crowd = await openClients(server, 9);
    for (const client of crowd.slice(0, 7)) await client.join('t');
    for (const client of crowd.slice(7)) {
      client.send({ type: 'join', topic: 't' });
      expect(await client.next('error')).toMatchObject({ code: 'topic-full', topic: 't' });
    }
    const other = await openFrom(server, '127.0.0.2');
    expect(await other.join('t')).toHaveLength(7);
  });

  test('a join beyond `maxTopicsPerPeer` fails, without closing the connection or affecting its other topics', async () => {
    const [a, b] = (await openClients(await startServer({ maxTopicsPerPeer: 1, maxFaults: 2 }), 2)) as [Client, Client];
    await a.join('t');
    for (const topic of ['u', 'v', 'w']) {
      a.send({ type: 'join', topic });
      expect(await a.next('error')).toMatchObject({ code: 'too-many-topics', topic });
    }
    expect(await b.join('t')).toEqual([a.name]);
    a.send({ type: 'leave', topic: 't' });
    await a.next('peer-joined');
    expect(await a.join('u')).toEqual([]);
  });
});

describe('connection limits', () => {
  test('a connection beyond `maxConnections` is refused with `server-full` until a client disconnects', async () => {
    const server = await startServer({ maxConnections: 1 });
    const [first] = (await openClients(server, 1)) as [Client];
    expect(await refusal(server)).toEqual({ code: 'server-full', status: 1013 });
    first.socket.close();
    await first.closed;
    expect(await openClients(server, 1)).toHaveLength(1);
  });

  test('invalid frames from a refused client do not affect the server', async () => {
    const server = await startServer({ maxConnections: 1 });
    await openClients(server, 1);
    const { hostname, port } = new URL(server.url);
    const socket = connect(Number(port), hostname);
    await once(socket, 'connect');
    const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n';
    const key = 'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n';
    socket.write(`GET / HTTP/1.1\r\nHost: x\r\n${upgrade}${key}\r\n`);
    await once(socket, 'data');
    socket.write(Buffer.from([0xff, 0xff, 0xff, 0xff]));
    await once(socket.resume(), 'close');
    expect(server.status.connections).toBe(1);
  });

  test('`maxConnectionsPerAddress` does not affect clients from other addresses', async () => {
    const server = await startServer({ maxConnectionsPerAddress: 1, ...manyAddresses });
    await openClients(server, 1);
    expect(await refusal(server)).toEqual({ code: 'address-full', status: 1013 });
    const neighbour = await openFrom(server, '127.0.0.2');
    expect(await neighbour.join('t')).toEqual([]);
  });

  test('the per-address limit uses X-Forwarded-For from a trusted proxy, and groups IPv6 addresses by /64 network', async () => {
    const server = await startServer({ maxConnectionsPerAddress: 1, addressOf: behindProxies(['loopback']) });
    const from = (address: string) => ({ headers: { 'x-forwarded-for': address } });
    await Client.open(server.url, from('203.0.113.1'));
    await Client.open(server.url, from('203.0.113.2'));
    await Client.open(server.url, from('2001:db8:0:1::1'));
    await Client.open(server.url, from('2001:db8:0:2::1'));
    expect(await refusal(server, from('203.0.113.1').headers)).toMatchObject({ code: 'address-full' });
    expect(await refusal(server, from('::ffff:203.0.113.2').headers)).toMatchObject({ code: 'address-full' });
    expect(await refusal(server, from('2001:db8:0:1:ffff::2').headers)).toMatchObject({ code: 'address-full' });
  });

  test('the per-address limit ignores port numbers in X-Forwarded-For', async () => {
    const trusted = ['loopback', '10.0.0.0/8', '2001:db8:ffff::/48'];
    const server = await startServer({ maxConnectionsPerAddress: 1, addressOf: behindProxies(trusted) });
    const from = (address: string) => ({ headers: { 'x-forwarded-for': address } });
    const full = { code: 'address-full' };
    await Client.open(server.url, from('203.0.113.1:4711'));
    expect(await refusal(server, from('203.0.113.1:4712').headers)).toMatchObject(full);
    expect(await refusal(server, from('198.51.100.9, 203.0.113.1:4713, 10.1.2.3:80').headers)).toMatchObject(full);
    await Client.open(server.url, from('[2001:db8:0:1::1]:4711, [2001:db8:ffff::1]:443'));
    expect(await refusal(server, from('[2001:db8:0:1::2]:4712').headers)).toMatchObject(full);
    expect(await refusal(server, from('"[2001:db8:0:1::3]"').headers)).toMatchObject(full);
    await Client.open(server.url, from('203.0.113.2:4711'));
  });

  test('the per-address limit ignores X-Forwarded-For from an untrusted client', async () => {
    const server = await startServer({ maxConnectionsPerAddress: 1 });
    await openClients(server, 1);
    const headers = { 'x-forwarded-for': '203.0.113.1' };
    expect(await refusal(server, headers)).toMatchObject({ code: 'address-full' });
  });

  test('at `maxPending`, the oldest socket without a handshake is closed to admit a new client', async () => {
    const server = await startServer({ maxPending: 3 });
    const { hostname, port } = new URL(server.url);
    const oldest = connect(Number(port), hostname);
    const gone = once(oldest.resume(), 'close');
    const halfOpen = [oldest, connect(Number(port), hostname), connect(Number(port), hostname)];
    await Promise.all(halfOpen.map((socket) => once(socket, 'connect')));
    const [client] = (await openClients(server, 1)) as [Client];
    await gone;
    expect(await client.join('t')).toEqual([]);
    for (const socket of halfOpen) socket.destroy();
  });
});

describe('allowed origins', () => {
  test('admit listed origins and clients without an Origin header, and refuse all others', async () => {
    const server = await startServer({ allowedOrigins: ['https://example.org'] });
    expect(await refusal(server, { origin: 'https://evil.example' })).toEqual({ code: 'origin-refused', status: 1008 });
    expect(await refusal(server, { origin: 'null' })).toMatchObject({ code: 'origin-refused' });
    await Client.open(server.url, { headers: { origin: 'https://example.org' } });
    await Client.open(server.url);
  });

  test('are normalized for case, trailing slash and default port', async () => {
    const allowedOrigins = ['https://Example.org/', 'http://localhost:80', 'capacitor://localhost', 'null'];
    const server = await startServer({ allowedOrigins });
    for (const origin of ['https://example.org', 'http://localhost', 'capacitor://localhost', 'null']) {
      await Client.open(server.url, { headers: { origin } });
    }
  });

  test.each(['example.org', '*', 'https://example.org/app', 'https://example.org/?a', '', 'localhost:8080'])(
    'that are not valid origins are rejected at startup: %s',
    async (origin) => {
      const starting = createSignalingServer({ port: 0, allowedOrigins: [origin] });
      await expect(starting).rejects.toMatchObject({
        code: 'INVALID_ARGUMENT',
        message: expect.stringContaining('such as https://example.org') as string,
      });
    },
  );
});

describe('access tokens', () => {
  const authorize = acceptTokens(['sesame', 'other']);

  test('a token is accepted in the Authorization header, a subprotocol, or the query string', async () => {
    const server = await startServer({ authorize });
    await Client.open(server.url, { headers: { authorization: 'Bearer sesame' } });
    const page = await Client.open(server.url, {}, ['flotilla', 'bearer.sesame']);
    expect(page.socket.protocol).toBe('flotilla');
    await Client.open(`${server.url}/?access_token=sesame`);
  });

  test('without a token, or with a wrong one, a client is refused', async () => {
    const server = await startServer({ authorize });
    expect(await refusal(server)).toEqual({ code: 'unauthorized', status: 1008 });
    expect(await refusal(server, { authorization: 'Bearer open' })).toMatchObject({ code: 'unauthorized' });
    expect(await refusal(server, {}, '/?access_token=')).toMatchObject({ code: 'unauthorized' });
    expect(await refusal(server, {}, '', ['flotilla', 'bearer.x'])).toMatchObject({ code: 'unauthorized' });
    expect(server.status.connections).toBe(0);
  });

  test('an `authorize` callback that throws refuses the client', async () => {
    const server = await startServer({
      authorize: () => {
        throw new Error('the database is down');
      },
    });
    expect(await refusal(server)).toMatchObject({ code: 'unauthorized' });
  });

  test('an `authorize` callback that hangs times out, and its connection slot is freed', async () => {
    const clock = new VirtualClock();
    let checks = 0;
    let asked: () => void = () => undefined;
    const server = await startServer({
      clock,
      maxConnections: 1,
      authorize: () => {
        asked();
        return checks++ > 0 || new Promise<boolean>(() => undefined);
      },
    });
    const waiting = new Client(server.url);
    await new Promise<void>((resolve) => (asked = resolve));
    expect(await refusal(server)).toMatchObject({ code: 'server-full' });
    clock.pass(10_500);
    expect((await waiting.closed).code).toBe(1006);
    await Client.open(server.url);
  });
});

describe('timeouts', () => {
  test('a client that is in no topic for `handshakeMs` is disconnected, also after leaving its last topic', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, handshakeMs: 5000, pingMs: 86_400_000 });
    const [never, left, stays] = (await openClients(server, 3)) as [Client, Client, Client];
    await left.join('t');
    await stays.join('t');
    clock.pass(4000);
    left.send({ type: 'leave', topic: 't' });
    expect(await stays.next('peer-left')).toBeDefined();
    clock.pass(1000);
    expect(await never.next('error')).toMatchObject({ code: 'handshake-timeout' });
    expect(await never.closed).toMatchObject({
      code: 1008,
      reason: expect.stringContaining('handshake-timeout') as string,
    });
    clock.pass(4000);
    expect(await left.until('error')).toMatchObject({ code: 'handshake-timeout' });
    expect(await stays.join('u')).toEqual([]);
  });

  test('after its event loop stalled, the server reads pending messages before it times out clients', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, handshakeMs: 5000, pingMs: 86_400_000 });
    const [prompt, never] = (await openClients(server, 2)) as [Client, Client];
    // The message stays in the server's socket buffer until this test yields.
    prompt.send({ type: 'join', topic: 't' });
    clock.sleep(6000);
    clock.pass(0);
    expect(await prompt.next('joined')).toBeDefined();
    clock.pass(250);
    expect(await never.next('error')).toMatchObject({ code: 'handshake-timeout' });
    expect(await prompt.join('u')).toEqual([]);
  });

  test('a server that stalls repeatedly still times out clients', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, handshakeMs: 5000, pingMs: 86_400_000 });
    const [never] = (await openClients(server, 1)) as [Client];
    for (let i = 0; i < 2; i++) {
      clock.sleep(6000);
      clock.pass(0);
    }
    expect(await never.next('error')).toMatchObject({ code: 'handshake-timeout' });
  });

  test('a socket with an incomplete HTTP request is closed after `handshakeMs`', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, handshakeMs: 5000 });
    const { hostname, port } = new URL(server.url);
    const socket = connect(Number(port), hostname);
    const closed = once(socket.resume(), 'close');
    await once(socket, 'connect');
    socket.write('GET / HTTP/1.1\r\nHost: x\r\nX-Slow');
    // The server has accepted the socket by the time it has answered a later client.
    await openClients(server, 1);
    clock.pass(5250);
    await closed;
  });

  test('a client that misses two pings is disconnected, and its peers are notified', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, pingMs: 10_000 });
    const [honest] = (await openClients(server, 1)) as [Client];
    await honest.join('t');
    const deaf = await Client.open(server.url, { autoPong: false });
    await deaf.join('t');
    await honest.next('peer-joined');
    let pinged = 0;
    deaf.socket.on('ping', () => pinged++);
    for (let i = 0; i < 2; i++) {
      const answered = once(honest.socket, 'ping');
      clock.pass(10_000);
      await answered;
      // The pong reaches the server before any later message.
      await honest.settled();
    }
    clock.pass(10_000);
    expect((await honest.until('peer-left')).peer).toBe(deaf.name);
    expect(pinged).toBe(2);
  });

  test('a client whose pongs are late stays connected while its messages arrive', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, pingMs: 10_000 });
    const slow = await Client.open(server.url, { autoPong: false });
    await slow.join('t');
    for (let i = 0; i < 5; i++) {
      clock.pass(10_000);
      slow.send({ type: 'relay', topic: 't', to: slow.name, data: '' });
      expect(await Promise.race([slow.next('relay'), slow.closed])).toMatchObject({ from: slow.name });
    }
  });

  test('a client that does not answer the close frame is terminated', async () => {
    const server = await startServer();
    const [client] = (await openClients(server, 1)) as [Client];
    client.socket.pause();
    await server.close();
    expect(server.status.connections).toBe(0);
    client.socket.resume();
    await client.closed;
  });
});

describe('message limits', () => {
  test('messages above `maxMessagesPerSecond` are dropped, and the allowance refills over time', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, maxMessagesPerSecond: 1, maxFaults: 100 });
    const [a] = (await openClients(server, 1)) as [Client];
    for (let i = 0; i < 5; i++) a.send({ type: 'join', topic: 't' });
    for (let i = 0; i < 4; i++) await a.next('joined');
    expect(await a.next('error')).toMatchObject({ code: 'rate-limited' });
    clock.pass(1000);
    await a.join('t');
    a.send({ type: 'join', topic: 't' });
    expect(await a.next('error')).toMatchObject({ code: 'rate-limited' });
  });

  test('pings count towards the rate limit, so a ping flood closes the connection', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, maxMessagesPerSecond: 1, maxFaults: 3 });
    const [a] = (await openClients(server, 1)) as [Client];
    for (let i = 0; i < 10; i++) a.socket.ping();
    expect(await a.closed).toMatchObject({ code: 1008, reason: expect.stringContaining('rate-limited') as string });
  });

  test('a slow reader is disconnected when its send buffer exceeds `maxBufferedBytes`', async () => {
    const clock = new VirtualClock();
    const server = await startServer({ clock, maxBufferedBytes: 20_000, maxMessagesPerSecond: 1_000_000 });
    const [sender, slow] = (await openClients(server, 2)) as [Client, Client];
    await sender.join('t');
    await slow.join('t');
    slow.socket.pause();
    await sender.next('peer-joined');
    const left = sender.next('peer-left');
    const state = { isThere: true };
    void left.then(() => (state.isThere = false));
    while (state.isThere) {
      for (let i = 0; i < 20; i++) sender.send({ type: 'relay', topic: 't', to: slow.name, data: 'x'.repeat(60_000) });
      await new Promise((resolve) => setImmediate(resolve));
    }
    slow.socket.resume();
    expect(await slow.closed).toMatchObject({
      code: 1008,
      reason: 'slow-reader: the client reads too slowly: more than 20000 bytes are queued',
    });
  });

  test('the client with the largest send buffer is disconnected first when `maxBufferedTotalBytes` is exceeded', async () => {
    const clock = new VirtualClock();
    const mebi = 1024 * 1024;
    const limits = { maxBufferedBytes: 64 * mebi, maxBufferedTotalBytes: mebi, maxMessagesPerSecond: 1_000_000 };
    const server = await startServer({ clock, ...limits });
    const [sender, slow, slower] = (await openClients(server, 3)) as [Client, Client, Client];
    for (const client of [sender, slow, slower]) await client.join('t');
    for (const client of [slow, slower]) client.socket.pause();
    const relay = (to: Client, count: number): void => {
      for (let i = 0; i < count; i++) sender.send({ type: 'relay', topic: 't', to: to.name, data: 'x'.repeat(60_000) });
    };
    // Send more than the kernel's socket buffers can absorb on both sides of the loopback.
    relay(slow, 150);
    relay(slower, 400);
    await sender.settled();
    clock.pass(250);
    expect((await sender.until('peer-left')).peer).toBe(slower.name);
    slower.socket.resume();
    expect((await slower.closed).reason).toMatch(/^slow-reader: the server's send buffers exceed/);
    for (const client of [slow, slower]) client.socket.terminate();
  });
});

test('an out-of-range option is rejected with an error that names it', async () => {
  await expect(createSignalingServer({ port: 0, maxConnections: 0 })).rejects.toThrow(
    /maxConnections must be .* from 1/,
  );
  await expect(createSignalingServer({ port: 0, pingMs: 1.5 })).rejects.toThrow(/pingMs/);
  await expect(createSignalingServer({ port: 70_000 })).rejects.toThrow(/port/);
  expect(() => behindProxies(['everybody'])).toThrow(/everybody/);
});
