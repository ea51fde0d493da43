/**
 * The bootstrap token of a topic. At most one peer holds it, it passes to the next requester until the group is
 * bootstrapped, and its state is deleted with the topic.
 */
import { describe, expect, test } from 'vitest';
import type { Client } from './client.ts';
import { openClients, startServer } from './client.ts';

async function threeClients(): Promise<[Client, Client, Client]> {
  return (await openClients(await startServer(), 3)) as [Client, Client, Client];
}

test('the first peer that requests the bootstrap token gets it, and all peers are notified', async () => {
  const [a, b, c] = await threeClients();
  await a.join('t');
  expect(await b.joinWith('t', 'ask')).toEqual({ state: 'held', by: b.name });
  await a.next('peer-joined');
  expect(await a.next('founding')).toEqual({ type: 'founding', topic: 't', founding: { state: 'held', by: b.name } });
  expect(await c.joinWith('t', 'ask')).toEqual({ state: 'held', by: b.name });
  expect(await a.joinWith('t', 'ask')).toEqual({ state: 'held', by: b.name });
  expect(b.unread.filter(({ type }) => type === 'founding')).toEqual([]);
});

test('a peer that joins without requesting the bootstrap token does not get it', async () => {
  const [a, b] = await threeClients();
  a.send({ type: 'join', topic: 't' });
  expect((await a.next('joined')).founding).toEqual({ state: 'open' });
  b.send({ type: 'join', topic: 't' });
  expect((await b.next('joined')).founding).toEqual({ state: 'open' });
});

describe('when the holder of the bootstrap token leaves', () => {
  test('before bootstrapping, the token passes to the next requester in order', async () => {
    const [a, b, c] = await threeClients();
    await c.join('t');
    await a.joinWith('t', 'ask');
    await b.joinWith('t', 'ask');
    await c.joinWith('t', 'ask');
    a.socket.terminate();
    expect((await b.until('founding')).founding).toEqual({ state: 'held', by: b.name });
    expect((await c.until('founding')).founding).toEqual({ state: 'held', by: b.name });
    b.send({ type: 'leave', topic: 't' });
    expect((await c.until('founding')).founding).toEqual({ state: 'held', by: c.name });
  });

  test('and no other peer has requested it, the token is available to a later requester', async () => {
    const [a, b] = await threeClients();
    await b.join('t');
    await a.joinWith('t', 'ask');
    a.send({ type: 'leave', topic: 't' });
    expect((await b.until('founding')).founding.state).toBe('held');
    expect((await b.until('founding')).founding).toEqual({ state: 'open' });
    expect(await b.joinWith('t', 'ask')).toEqual({ state: 'held', by: b.name });
  });

  test('after bootstrapping, no peer gets the token', async () => {
    const [a, b, c] = await threeClients();
    await a.joinWith('t', 'ask');
    await b.joinWith('t', 'ask');
    a.send({ type: 'founded', topic: 't' });
    expect((await b.until('founding')).founding).toEqual({ state: 'founded' });
    a.socket.terminate();
    await b.until('peer-left');
    expect(await c.joinWith('t', 'ask')).toEqual({ state: 'founded' });
  });
});

test('the bootstrap state of a topic is reset when its last peer leaves', async () => {
  const [a, b] = await threeClients();
  await a.joinWith('t', 'ask');
  a.send({ type: 'founded', topic: 't' });
  await a.until('founding');
  a.send({ type: 'leave', topic: 't' });
  await a.settled();
  expect(await b.joinWith('t', 'ask')).toEqual({ state: 'held', by: b.name });
});

test('a member that joins with `done` marks the topic as bootstrapped, as after a server restart', async () => {
  const [a, b] = await threeClients();
  expect(await a.joinWith('t', 'done')).toEqual({ state: 'founded' });
  expect(await b.joinWith('t', 'ask')).toEqual({ state: 'founded' });
});

test('`founded` is rejected outside a joined topic, and an unknown `founding` value is malformed', async () => {
  const [a] = await threeClients();
  a.send({ type: 'founded', topic: 't' });
  expect(await a.next('error')).toMatchObject({ code: 'not-in-topic' });
  a.sendRaw('{"type":"join","topic":"t","founding":"perhaps"}');
  expect(await a.next('error')).toMatchObject({ code: 'malformed' });
});
