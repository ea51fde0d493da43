/** A `relay` to `*`, with which a client greets a topic's peers before the answer to its join has arrived. */
import { expect, test } from 'vitest';
import type { FoundingWish } from '../../signaling-server/protocol.ts';
import { LocalTopics, type Peer } from '../../signaling-server/topics.ts';
import { Client, openClients, startServer } from './client.ts';

const topic = 'topic';

function joinAndGreet(client: Client, data = 'hello'): void {
  client.send({ type: 'join', topic });
  client.send({ type: 'relay', topic, to: '*', data });
}

/** Answers a join only after the client's next messages have been handled, as topics in Redis do. */
class SlowTopics extends LocalTopics {
  override join(peer: Peer, name: string, wish: FoundingWish | undefined, maxPeers: number): void {
    setTimeout(() => super.join(peer, name, wish, maxPeers), 20);
  }
}

test.each([
  ['at once', LocalTopics],
  ['later', SlowTopics],
])('a greeting reaches each earlier peer once, if the join is answered %s', async (_, Topics) => {
  const server = await startServer({ topics: new Topics() });
  const earlier = await openClients(server, 2);
  for (const client of earlier) await client.join(topic);
  const newcomer = await Client.open(server.url);
  joinAndGreet(newcomer);
  for (const client of earlier) {
    expect(await client.until('relay')).toEqual({ type: 'relay', topic, from: newcomer.name, data: 'hello' });
  }
  newcomer.send({ type: 'relay', topic, to: '*', data: 'repeated' });
  for (const client of earlier) {
    newcomer.send({ type: 'relay', topic, to: client.name, data: 'direct' });
    expect((await client.until('relay')).data).toBe('direct');
  }
});

test('the greetings behind refused joins do not close the connection', async () => {
  const server = await startServer({ maxPeersPerTopic: 1, maxFaults: 2 });
  await (await Client.open(server.url)).join(topic);
  const refused = await Client.open(server.url);
  for (let i = 0; i < 3; i++) {
    joinAndGreet(refused);
    expect((await refused.next('error')).code).toBe('topic-full');
  }
  expect(await refused.join('another')).toEqual([]);
});

test('each copy of a greeting counts toward the rate limit, and a long greeting is refused', async () => {
  const server = await startServer({ maxMessagesPerSecond: 1 });
  for (const client of await openClients(server, 12)) await client.join(topic);
  const long = await Client.open(server.url);
  const fast = await Client.open(server.url);
  joinAndGreet(long, 'x'.repeat(8193));
  expect((await long.until('error')).code).toBe('too-large');
  joinAndGreet(fast);
  expect((await fast.until('error')).code).toBe('rate-limited');
});
