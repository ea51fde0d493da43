/** `openRoom` with each value of `create`, in virtual time. */
import { expect, test } from 'vitest';
import { enterRoom } from '../../../src/features/rooms/enter-room.ts';
import type { Cause } from '../../../src/group/cause.ts';
import type { Host } from '../../../src/host/host.ts';
import { list, signalingUrl, Tabs } from '../../host/tabs.ts';

/** The shortest virtual time after which a host without the bootstrap token creates a group. */
const waitWithoutTokenMs = 10_000;

function enter(host: Host, name: string, create?: boolean) {
  const causes: Cause[] = [];
  const cancel = new AbortController();
  const options = { machine: list, signaling: signalingUrl, name, create, signal: cancel.signal };
  const group = enterRoom({ ...options, waiting: (_why, cause) => causes.push(cause) }, (action) => action(host));
  group.catch(() => undefined);
  const findsNoRoom = (): boolean => causes.some((cause) => 'noSuchRoom' in cause);
  return { group, causes, cancel, findsNoRoom };
}

test('a mistyped name reports that there is no such room, and stores nothing', async () => {
  const tabs = new Tabs();
  await tabs.outcome(enter(tabs.open(0), 'K9MF28', true).group);
  const host = tabs.open(1);
  const typo = enter(host, 'K9MF2B', false);
  await tabs.pass(15_000);
  expect(typo.causes.at(-1)).toEqual({ kind: 'no-members-online', isLocalOnly: false, noSuchRoom: true });
  typo.cancel.abort();
  await expect(typo.group).rejects.toMatchObject({ code: 'ABORTED' });
  expect(await host.groups()).toEqual([]);

  const corrected = enter(host, 'K9MF28', false);
  await tabs.outcome(corrected.group);
  expect(corrected.findsNoRoom()).toBe(false);
});

test('visitors that arrive first do not delay the creator, and then join, also with a capitalized name', async () => {
  const tabs = new Tabs();
  const early = ['quiz', 'Quiz '].map((name, i) => enter(tabs.open(i), name, false));
  await tabs.until(() => early.every(({ findsNoRoom }) => findsNoRoom()), 'both to find no room');
  const arrivedAt = tabs.clock.now();
  const { id } = await tabs.outcome(enter(tabs.open(2), 'quiz', true).group);
  expect(tabs.clock.now() - arrivedAt).toBeLessThan(waitWithoutTokenMs);
  for (const { group } of early) expect((await tabs.outcome(group)).id).toBe(id);
});

test('a waiting call opens the group that another call of the same tab creates', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const waiting = enter(host, 'quiz', false);
  await tabs.until(waiting.findsNoRoom, 'the report');
  const calledAt = tabs.clock.now();
  const created = await tabs.outcome(enter(host, 'quiz', true).group);
  expect(await tabs.outcome(waiting.group)).toBe(created);
  expect(tabs.clock.now() - calledAt).toBeLessThan(waitWithoutTokenMs / 2);
});

test.each(['club', 'Club '])('by default, %j gets no second group while its members are away', async (name) => {
  const tabs = new Tabs();
  const ann = tabs.open(0);
  const first = await tabs.outcome(enter(ann, 'club', true).group);
  await tabs.outcome(first.propose('A1'));
  first.close();
  await tabs.pass(5000);
  const ben = tabs.open(1);
  const calledAt = tabs.clock.now();
  await expect(tabs.outcome(enter(ben, name).group)).rejects.toMatchObject({
    code: 'NO_SUCH_GROUP',
    outcome: 'not-done',
  });
  expect(tabs.clock.now() - calledAt).toBeLessThan(waitWithoutTokenMs / 2);
  expect(await ben.groups()).toEqual([]);

  expect((await tabs.outcome(enter(ann, name).group)).id).toBe(first.id);
  expect((await tabs.outcome(enter(ben, name).group)).state).toEqual(['A1']);
});

test('a default call that fails does not fail a concurrent one that creates', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  enter(host, 'club');
  enter(tabs.open(1), 'club');
  const { id } = await tabs.outcome(enter(host, 'club', true).group);
  expect((await tabs.outcome(enter(tabs.open(2), 'club').group)).id).toBe(id);
});
