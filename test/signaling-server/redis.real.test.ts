/** Several servers that share their topics through a real Redis. To clients, they must behave like a single server. */
import { createClient } from '@redis/client';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type {
  FoundingWish,
  ServerMessage,
  SignalingServer,
  SignalingServerOptions,
} from '../../signaling-server/index.ts';
import { ProtocolError } from '../../signaling-server/protocol.ts';
import { openRedisTopics } from '../../signaling-server/redis/redis-topics.ts';
import { LocalTopics, type Peer, type Topics } from '../../signaling-server/topics.ts';
import { Client, openClients, startServer } from './client.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { startSilentProxy } from '../silent-proxy.ts';
import { Command } from './command.ts';
import { hasRedis, RedisServer } from './redis.ts';

if (!hasRedis)
  process.stderr.write('skipped: servers that share topics, for want of redis-server (apt-get install redis-server)\n');

let redis: RedisServer;
let prefix = '';
let tests = 0;

async function startServers(count: number, options: Partial<SignalingServerOptions> = {}, clock?: VirtualClock) {
  const starting = Array.from({ length: count }, async () =>
    startServer({ topics: await openRedisTopics({ url: redis.url, prefix, ...(clock && { clock }) }), ...options }),
  );
  return Promise.all(starting);
}

/** Starts a server in a child process, so that a test can kill or freeze it. */
function startCommand(...options: readonly string[]): Command {
  return new Command(['--port', '0', '--redis', redis.url, '--redis-prefix', prefix, ...options]);
}

/** A direct Redis client, used to inspect keys and to delete them instead of waiting for their expiry. */
let reader: ReturnType<typeof createClient>;

const keys = async () => (await reader.keys('*')).filter((key) => key.startsWith(prefix));

/** Returns the liveness keys of the running servers. A server whose key is deleted immediately counts as dead. */
const lives = async () => (await keys()).filter((key) => key.includes('alive:'));

/** The interval at which a server checks the liveness of the other servers. */
const beatMs = 5_000;

/** Opens `count` clients, distributed round-robin over the servers. */
async function clientsOf(servers: readonly SignalingServer[], count: number): Promise<Client[]> {
  const clients: Client[] = [];
  for (let i = 0; i < count; i++) clients.push(...(await openClients(at(servers, i), 1)));
  return clients;
}

describe.skipIf(!hasRedis)('servers that share topics through Redis', { timeout: 30_000 }, () => {
  beforeAll(async () => {
    redis = await RedisServer.start();
    reader = createClient({ url: redis.url });
    await reader.connect();
  });
  beforeEach(() => {
    prefix = `test-${++tests}:`;
  });
  afterAll(async () => {
    await reader.close();
    await redis.stop();
  });

  test('introduce their peers to each other, and relay between them', async () => {
    const [a, b, c] = (await clientsOf(await startServers(3), 3)) as [Client, Client, Client];
    expect(await a.join('t')).toEqual([]);
    expect(await b.join('t')).toEqual([a.name]);
    expect((await a.next('peer-joined')).peer).toBe(b.name);
    expect(await c.join('t')).toEqual([a.name, b.name]);
    const data = 'an offer, "quoted" \u2028 \u{1f6f3}';
    c.send({ type: 'relay', topic: 't', to: a.name, data });
    await a.next('peer-joined');
    expect(await a.next('relay')).toEqual({ type: 'relay', topic: 't', from: c.name, data });
    await b.next('peer-joined');
    c.socket.terminate();
    expect((await b.next('peer-left')).peer).toBe(c.name);
    a.send({ type: 'leave', topic: 't' });
    expect((await b.until('peer-left')).peer).toBe(a.name);
    b.send({ type: 'relay', topic: 't', to: a.name, data });
    expect(await b.next('error')).toMatchObject({ code: 'no-such-peer' });
  });

  test('grant the bootstrap token to exactly one concurrent requester, and pass it on when the holder disconnects', async () => {
    const clients = await clientsOf(await startServers(3), 9);
    const foundings = await Promise.all(clients.map((client) => client.joinWith('t', 'ask')));
    const [first] = foundings;
    expect(first).toMatchObject({ state: 'held' });
    for (const founding of foundings) expect(founding).toEqual(first);
    const holder = clients.find(({ name }) => first?.state === 'held' && name === first.by);
    holder?.socket.terminate();
    const others = clients.filter((client) => client !== holder);
    const next = await Promise.all(others.map(async (client) => (await client.until('founding')).founding));
    expect(next[0]).toMatchObject({ state: 'held' });
    for (const founding of next) expect(founding).toEqual(next[0]);
    others[0]?.send({ type: 'founded', topic: 't' });
    for (const client of others) expect((await client.until('founding')).founding).toEqual({ state: 'founded' });
    for (const client of others) client.send({ type: 'leave', topic: 't' });
    for (const client of others) await client.settled();
    const [late] = (await clientsOf(await startServers(1), 1)) as [Client];
    expect(await late.joinWith('t', 'ask')).toEqual({ state: 'held', by: late.name });
  });

  test('enforce `maxPeersPerTopic` across all servers', async () => {
    const [a, b, c] = (await clientsOf(await startServers(3, { maxPeersPerTopic: 2 }), 3)) as [Client, Client, Client];
    await a.join('t');
    await b.join('t');
    c.send({ type: 'join', topic: 't' });
    expect(await c.next('error')).toMatchObject({ code: 'topic-full', topic: 't' });
    a.socket.close();
    await b.until('peer-left');
    expect(await c.join('t')).toEqual([b.name]);
  });

  test('evict their own idle peers to admit new ones', async () => {
    const clock = new VirtualClock();
    const options = { clock, maxPeersPerTopic: 2, pingMs: 86_400_000 };
    const [one, other] = (await startServers(2, options)) as [SignalingServer, SignalingServer];
    const [first, idle] = (await openClients(one, 2)) as [Client, Client];
    await first.join('t');
    await idle.join('t');
    clock.pass(10_000);
    const [newcomer] = (await openClients(one, 1)) as [Client];
    expect(await newcomer.join('t')).toEqual([first.name]);
    expect(await idle.next('error')).toMatchObject({ code: 'topic-full', topic: 't' });
    const [elsewhere] = (await openClients(other, 1)) as [Client];
    elsewhere.send({ type: 'join', topic: 't' });
    expect(await elsewhere.next('error')).toMatchObject({ code: 'topic-full', topic: 't' });
  });

  test('remove the peers of a killed server, and reassign the bootstrap token', async () => {
    const command = startCommand();
    const lost = await Client.open(await command.url);
    const life = await lives();
    const clock = new VirtualClock();
    const [stays] = (await clientsOf(await startServers(1, {}, clock), 1)) as [Client];
    expect(await lost.joinWith('t', 'ask')).toMatchObject({ state: 'held' });
    expect(await stays.joinWith('t', 'ask')).toEqual({ state: 'held', by: lost.name });
    command.kill('SIGKILL');
    await command.ended;
    await reader.del(life);
    clock.pass(beatMs);
    expect((await stays.until('peer-left')).peer).toBe(lost.name);
    expect((await stays.until('founding')).founding).toEqual({ state: 'held', by: stays.name });
  });

  test('discard the peers of a killed server when a new client joins their topic', async () => {
    const command = startCommand();
    const lost = await Client.open(await command.url);
    await lost.joinWith('t', 'ask');
    const life = await lives();
    const [late] = (await clientsOf(await startServers(1), 1)) as [Client];
    command.kill('SIGKILL');
    await command.ended;
    await reader.del(life);
    expect(await late.joinWith('t', 'ask')).toEqual({ state: 'held', by: late.name });
  });

  test('restore the peers of a frozen server that was presumed dead once it resumes', async () => {
    // The server detects that it was presumed dead at its next heartbeat, after a third of this TTL.
    const command = startCommand('--redis-ttl-ms', '3000');
    const frozen = await Client.open(await command.url);
    const life = await lives();
    const clock = new VirtualClock();
    const [stays] = (await clientsOf(await startServers(1, {}, clock), 1)) as [Client];
    await frozen.join('t');
    expect(await stays.join('t')).toEqual([frozen.name]);
    command.kill('SIGSTOP');
    await reader.del(life);
    clock.pass(beatMs);
    expect((await stays.until('peer-left')).peer).toBe(frozen.name);
    command.kill('SIGCONT');
    expect((await stays.until('peer-joined')).peer).toBe(frozen.name);
    stays.send({ type: 'relay', topic: 't', to: frozen.name, data: 'awake?' });
    expect((await frozen.until('relay')).data).toBe('awake?');
  });

  test('relay between local peers during a Redis outage, refuse other requests, and resynchronize afterwards', async () => {
    const own = await RedisServer.start();
    const start = async () => startServer({ topics: await openRedisTopics({ url: own.url, prefix }) });
    const one = await start();
    const other = await start();
    const [a, b, c] = [...(await openClients(one, 3))] as [Client, Client, Client];
    const [far, leaves] = (await openClients(other, 2)) as [Client, Client];
    expect(await a.joinWith('t', 'ask')).toEqual({ state: 'held', by: a.name });
    expect(await b.joinWith('t', 'ask')).toEqual({ state: 'held', by: a.name });
    for (const client of [far, leaves]) await client.joinWith('t', 'ask');
    await own.stop();
    const health = async (server: SignalingServer) =>
      (await fetch(`${server.url.replace('ws', 'http')}/healthz`)).status;
    while ((await health(one)) !== 503 || (await health(other)) !== 503);
    a.send({ type: 'relay', topic: 't', to: b.name, data: 'still here' });
    expect((await b.until('relay')).data).toBe('still here');
    a.send({ type: 'relay', topic: 't', to: far.name, data: 'x' });
    expect(await a.until('error')).toMatchObject({ code: 'unavailable' });
    c.send({ type: 'join', topic: 't' });
    expect(await c.next('error')).toMatchObject({ code: 'unavailable', topic: 't' });
    leaves.socket.terminate();
    await leaves.closed;
    await own.restart();
    while ((await health(one)) !== 200 || (await health(other)) !== 200);
    // Redis restarted empty. The token holder is unchanged, and the peer that disconnected meanwhile is removed.
    c.send({ type: 'join', topic: 't', founding: 'ask' });
    const joined = await c.until('joined');
    expect([...joined.peers].sort()).toEqual([a.name, b.name, far.name].sort());
    expect(joined.founding).toEqual({ state: 'held', by: a.name });
    expect((await far.until('peer-left')).peer).toBe(leaves.name);
    far.send({ type: 'relay', topic: 't', to: a.name, data: 'back' });
    expect((await a.until('relay')).data).toBe('back');
    await Promise.all([one.close(), other.close()]);
    await own.stop();
  });

  test('detect a silently dropped Redis connection, and reconnect', async () => {
    const proxy = await startSilentProxy(redis.port);
    const notices: string[] = [];
    const topics = await openRedisTopics({
      url: `redis://127.0.0.1:${proxy.port}`,
      prefix,
      ttlMs: 600,
      report: (event) => {
        if (event.type === 'notice') notices.push(event.text);
      },
    });
    const [cut, whole] = [await startServer({ topics }), ...(await startServers(1))] as [
      SignalingServer,
      SignalingServer,
    ];
    const [a, b] = (await clientsOf([cut, whole], 2)) as [Client, Client];
    await a.join('t');
    expect(await b.join('t')).toEqual([a.name]);
    proxy.silence();
    await expect.poll(() => cut.status.health).toBe('unavailable');
    await expect.poll(() => cut.status.health, { timeout: 10_000 }).toBe('ok');
    expect(notices).toEqual([expect.stringContaining('not responding'), expect.stringContaining('reconnected')]);
    b.send({ type: 'relay', topic: 't', to: a.name, data: 'still there?' });
    expect((await a.until('relay')).data).toBe('still there?');
    a.send({ type: 'relay', topic: 't', to: b.name, data: 'yes' });
    expect((await b.until('relay')).data).toBe('yes');
  });

  test('remove all their Redis keys on close, and never put topic names in keys', async () => {
    const servers = await startServers(2);
    const clients = await clientsOf(servers, 4);
    for (const client of clients) await client.joinWith('a topic of ours', 'ask');
    expect((await keys()).filter((key) => key.includes('topic:'))).toHaveLength(1);
    for (const key of await keys()) {
      expect(key).not.toContain('of ours');
      expect(await reader.pTTL(key)).toBeGreaterThan(0);
    }
    await Promise.all(servers.map((server) => server.close()));
    expect(await keys()).toEqual([]);
  });

  test('behave like a single server for random sequences of client actions', { timeout: 120_000 }, async () => {
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 25 }), async (steps) => {
        prefix = `test-${++tests}:`;
        const opening = [0, 1, 2].map(() => openRedisTopics({ url: redis.url, prefix }));
        const shared = await Promise.all(opening);
        const alone = new LocalTopics();
        const here = new World(() => alone);
        const there = new World((peer) => at(shared, peer));
        for (const one of steps) {
          here.act(one);
          there.act(one);
          await there.settle(one.peer, shared);
          expect(there.delivered).toEqual(here.delivered);
        }
        await Promise.all(shared.map((topics) => topics.close()));
      }),
      { numRuns: 60 },
    );
  });
});

/** Returns the item at `index`, wrapping around at the end of the list. */
function at<T>(list: readonly T[], index: number): T {
  const one = list[index % list.length];
  if (one === undefined) throw new Error('nothing to choose from');
  return one;
}

const maxPeers = 3;
const peerCount = 5;

interface Step {
  readonly peer: number;
  readonly topic: string;
  readonly act: 'join' | 'ask' | 'done' | 'leave' | 'founded' | 'relay';
  readonly to: number;
}

const step: fc.Arbitrary<Step> = fc.record({
  peer: fc.nat(peerCount - 1),
  topic: fc.constantFrom('t', 'u'),
  act: fc.constantFrom('join', 'ask', 'ask', 'done', 'leave', 'leave', 'founded', 'relay'),
  to: fc.nat(peerCount - 1),
});

/** A set of peers with fixed names that record the messages they receive. */
class World {
  readonly delivered: string[][] = [];
  readonly #topicsOf: (peer: number) => Topics;
  readonly #peers: RecordingPeer[] = [];

  constructor(topicsOf: (peer: number) => Topics) {
    this.#topicsOf = topicsOf;
    for (let i = 0; i < peerCount; i++) {
      const peer = new RecordingPeer(`peer ${i}`);
      this.#peers.push(peer);
      this.delivered.push(peer.delivered);
    }
  }

  act({ peer: index, topic, act, to }: Step): void {
    const peer = at(this.#peers, index);
    const topics = this.#topicsOf(index);
    const isIn = peer.topics.has(topic);
    const wishes: Partial<Record<Step['act'], FoundingWish>> = { ask: 'ask', done: 'done' };
    if (act === 'leave') {
      if (peer.topics.delete(topic)) topics.leave(peer, topic);
    } else if (act === 'founded') {
      if (isIn) topics.found(topic);
    } else if (act === 'relay') {
      peer.attempt(() => {
        if (isIn) topics.relay(peer, topic, `peer ${to}`, `from ${index}`);
      });
    } else {
      peer.topics.add(topic);
      peer.attempt(() => topics.join(peer, topic, wishes[act], maxPeers));
    }
  }

  /** Waits until all peers have received the effects of a step: first on the actor's server, then on the others. */
  async settle(actor: number, servers: readonly Topics[]): Promise<void> {
    const own = this.#topicsOf(actor);
    for (const topics of [own, ...servers.filter((other) => other !== own)]) {
      const probe = new RecordingPeer('probe');
      await probe.passThrough(topics, `probe of ${servers.indexOf(topics)}`);
    }
  }
}

class RecordingPeer implements Peer {
  readonly name: string;
  readonly address = '127.0.0.1';
  readonly delivered: string[] = [];
  readonly topics = new Set<string>();
  #arrived: () => void = () => undefined;

  constructor(name: string) {
    this.name = name;
  }

  attempt(act: () => void): void {
    try {
      act();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.refuse(error);
    }
  }

  deliver(topic: string, message: ServerMessage): void {
    if (this.topics.has(topic)) this.delivered.push(JSON.stringify(message));
    this.#arrived();
  }

  refuse({ code, topic }: ProtocolError): void {
    if (topic !== null) this.topics.delete(topic);
    this.delivered.push(`${topic}: ${code}`);
  }

  /** Joins and leaves a topic, as a barrier for all earlier operations on that server. */
  async passThrough(topics: Topics, topic: string): Promise<void> {
    this.topics.add(topic);
    const arrived = new Promise<void>((resolve) => (this.#arrived = resolve));
    topics.join(this, topic, undefined, maxPeers);
    await arrived;
    topics.leave(this, topic);
  }
}
