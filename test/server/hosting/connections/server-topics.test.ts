/** A page must not create a second group in a room that the server knows, however long the server takes to load it. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { FoundingWish, ServerMessage } from '../../../../signaling-server/protocol.ts';
import type { Peer } from '../../../../signaling-server/topics.ts';
import type { HostId } from '../../../../src/ids.ts';
import { ServerTopics, type TopicResolver } from '../../../../src/server/hosting/connections/server-topics.ts';
import { groupId } from '../fixture.ts';

const topic = 'room';
const hosted = { type: 'joined', founding: { state: 'founded', isHosted: true } };
const mayCreate = { type: 'joined', founding: { state: 'held', by: 'page' } };
const unavailable = { code: 'unavailable' };

/**
 * Creates the server's topics. By default the room has a group that never finishes loading. Each returned step resolves
 * when its microtasks have run.
 */
function start(resolver: Partial<TopicResolver> = {}) {
  const topics = new ServerTopics({
    groupIn: () => Promise.resolve(groupId('A')),
    load: () => new Promise(() => undefined),
    ...resolver,
  });
  const own = topics.connect();
  const ownMember = (type: 'join' | 'leave'): Promise<void> => {
    own.send(JSON.stringify({ type, topic }));
    return setImmediate();
  };
  const visit = async (wish: FoundingWish = 'ask', name = 'page') => {
    const received: unknown[] = [];
    const peer: Peer = {
      name,
      address: name,
      deliver: (_, message) => received.push(message),
      refuse: ({ code }) => received.push({ code }),
    };
    topics.join(peer, topic, wish, 10);
    await setImmediate();
    return { peer, received };
  };
  return { topics, own, ownMember, visit };
}

test('a page may create the group of an unknown room', async () => {
  const { visit } = start({ groupIn: () => Promise.resolve(null) });
  expect((await visit()).received).toMatchObject([mayCreate]);
});

test("a page gets no answer in a known room until the server's member is in it", async () => {
  const { topics, ownMember, visit } = start();
  const { received } = await visit();
  expect([received, topics.clients(topic)]).toEqual([[], 1]);
  await ownMember('join');
  expect(received).toMatchObject([hosted]);
  expect((await visit('ask', 'second')).received).toMatchObject([hosted]);
});

test('a page does not wait for the server when another page has the group', async () => {
  const { visit } = start();
  const { received } = await visit();
  await visit('done', 'member');
  expect(received).toMatchObject([hosted]);
});

test.each<[string, Partial<TopicResolver>]>([
  ['the group cannot be loaded', { load: () => Promise.resolve(false) }],
  ['the index cannot be read', { groupIn: () => Promise.reject(new Error('disk failure')) }],
])('a page is refused when %s', async (_, resolver) => {
  const { topics, visit } = start(resolver);
  expect((await visit()).received).toEqual([unavailable]);
  expect(topics.clients(topic)).toBe(0);
});

test("a page that waits for an offer is refused when the server's member leaves", async () => {
  const { ownMember, visit } = start();
  await ownMember('join');
  const { received } = await visit();
  await ownMember('leave');
  expect(received).toMatchObject([hosted, unavailable]);
});

test('a waiting page may create a group once the room is released', async () => {
  const { topics, visit } = start();
  const { received } = await visit();
  topics.release(topic);
  expect(received).toMatchObject([mayCreate]);
});

test('a page that leaves while the server looks up the group of a topic is not added to the topic', async () => {
  const { promise: answered, resolve: answer } = Promise.withResolvers<null>();
  const { topics, visit } = start({ groupIn: () => answered });
  const { peer, received } = await visit();
  topics.leave(peer, topic);
  answer(null);
  await setImmediate();
  expect([received, topics.size]).toEqual([[], 0]);
});

/** Starts the topics with an announced member, and returns a function that sends that member messages from a page. */
function startWithMember(resolver: Partial<TopicResolver> = {}) {
  const started = start(resolver);
  const { topics, own } = started;
  topics.announce({ host: 'host' as HostId, run: 'run' }, () => expect.unreachable(), 1e6);
  const name = topics.member?.identity.peer ?? '';
  const relayed: string[] = [];
  own.onmessage = ({ data }) => {
    const message = JSON.parse(data as string) as ServerMessage;
    if (message.type === 'relay') relayed.push(message.data);
  };
  const send = (from: Peer, ...texts: readonly string[]): void => {
    for (const text of texts) topics.relay(from, topic, name, text);
  };
  return { ...started, relayed, send, absent: { type: 'peer-left', topic, peer: name } };
}

test.each<FoundingWish>(['ask', 'done'])(
  "a page's first two messages to the server's member wait until the group is loaded (%s)",
  async (wish) => {
    const { ownMember, visit, send, relayed, absent } = startWithMember();
    const { peer, received } = await visit(wish);
    send(peer, 'hello', 'offer');
    expect(received).not.toContainEqual(absent);
    send(peer, 'third');
    expect(received).toContainEqual(absent);
    await ownMember('join');
    expect(relayed).toEqual(['hello', 'offer']);
  },
);

test("a page learns that the server's member is absent if the group does not load", async () => {
  let fail = (): void => undefined;
  const load = () => new Promise<boolean>((resolve) => (fail = () => resolve(false)));
  const { ownMember, visit, send, relayed, absent } = startWithMember({ load });
  const { peer, received } = await visit('done');
  send(peer, 'hello');
  fail();
  await setImmediate();
  expect(received).toContainEqual(absent);
  await ownMember('join');
  expect(relayed).toEqual([]);
});

test('a page cannot advertise in the room of a deleted group while it has that group open', async () => {
  let rooms: readonly string[] = [];
  const { topics, visit } = start({
    groupIn: () => Promise.resolve(null),
    deletedRoomsOf: (own) => (own === 'group' ? rooms : []),
  });
  const { peer, received } = await visit('done', 'stale');
  topics.join(peer, 'group', undefined, 10);
  rooms = [topic];
  topics.release('group');
  expect(received).toContainEqual(unavailable);
  expect(() => topics.join(peer, topic, 'done', 10)).toThrow('was deleted');
  expect((await visit()).received).toMatchObject([mayCreate]);
  topics.leave(peer, 'group');
  topics.join(peer, topic, 'done', 10);
  expect(topics.clients(topic)).toBe(2);
});
