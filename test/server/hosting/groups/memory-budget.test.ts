/** Which groups a server loads, unloads and defers to stay within `maxMemoryBytes`. */
import { expect, test, vi } from 'vitest';
import { fullAccess } from '../../../../src/identity/derived-keys.ts';
import type { GroupId } from '../../../../src/ids.ts';
import { addGroup, groupId, inviteOf, ManualClock, openCore, openDatabase, polling } from '../fixture.ts';

/** Starts a server with three stored groups. By default it has room for two, which take about 350 kB each. */
async function start(maxMemoryBytes = 1.6e6) {
  const database = await openDatabase();
  const ids = [await addGroup(database), await addGroup(database), await addGroup(database)] as const;
  const clock = new ManualClock();
  const log = new Map<string, string | null>();
  const core = await openCore(database, { maxMemoryBytes, logProblem: (...line) => void log.set(...line) }, clock);
  const { groups, index, topics } = core.deps;
  const visited = new Set<string | undefined>();
  vi.spyOn(topics, 'clients').mockImplementation((topic) => Number(visited.has(topic)));
  const topicOf = async (id: GroupId) => (await index.entry(id))?.topics[0];
  return {
    ids,
    core,
    loaded: () => ids.map((id) => groups.loaded(id) !== null),
    warning: () => log.get('memory') ?? null,
    leave: async (id: GroupId) => void visited.delete(await topicOf(id)),
    visit: async (id: GroupId) => {
      visited.add(await topicOf(id));
      return core.keep(await inviteOf(database, id), null);
    },
    /** Each link counts as 50 kB. */
    link: (id: GroupId, count: number) => {
      vi.spyOn(groups.loaded(id) ?? expect.unreachable(), 'linkCount', 'get').mockReturnValue(count);
    },
    /** Runs a tick, and lets the decisions that it has queued start. */
    tick: async () => {
      clock.tick(1000);
      await new Promise(setImmediate);
    },
  };
}

test('K17 defers a group instead of displacing one with pages, and loads it when they leave', async () => {
  const { ids, core, visit, leave, loaded, tick, warning } = await start();
  expect([await visit(ids[0]), await visit(ids[1]), warning()]).toEqual([null, null, null]);
  expect(await visit(ids[2])).toMatchObject({ code: 'unavailable' });
  expect(warning()).toMatch(/^it is full/);
  await tick();
  expect(core.deps.groups.isDeferred(ids[2])).toBe(true);
  expect(warning()).toMatch(/^it is full/);
  await leave(ids[0]);
  await tick();
  await expect.poll(loaded, polling).toEqual([false, true, true]);
});

test('K17 refuses a new group without storing it, unless a group without pages can make room', async () => {
  const { ids, core, visit, leave, warning } = await start();
  for (const id of ids.slice(0, 2)) await visit(id);
  const invite = { group: groupId('n'), access: fullAccess(), signaling: null };
  expect(await core.keep(invite, null)).toMatchObject({ code: 'unavailable' });
  expect(await core.deps.index.entry(invite.group)).toBeNull();
  expect(warning()).toMatch(/^it is full/);
  await leave(ids[0]);
  expect(await core.keep(invite, null)).toBeNull();
});

test('K17 unloads only as many groups as needed, and none that a recovery uses', async () => {
  const { ids, core, loaded } = await start();
  const { groups } = core.deps;
  for (const id of ids) await groups.load(id);
  expect(loaded()).toEqual([false, true, true]);
  await groups.whileLoaded(ids[1], 'recovery', async () => {
    await groups.load(ids[0]);
  });
  expect(loaded()).toEqual([true, true, false]);
});

test('K17 groups that load at once do not count on the same room', async () => {
  const { ids, visit, loaded } = await start(1.3e6);
  await Promise.all(ids.map(visit));
  expect(loaded().filter(Boolean)).toHaveLength(1);
});

test('K17 admits and keeps a single group of any size', async () => {
  const { ids, core, visit, loaded, tick } = await start(1000);
  expect(core.deps.groups.memory?.refusesNewGroup()).toBe(false);
  expect(await visit(ids[0])).toBeNull();
  await tick();
  expect(loaded()).toEqual([true, false, false]);
});

test('K17 defers the largest group beyond the overdraft, and saves what its next load needs', async () => {
  const { ids, core, visit, link, loaded, tick, warning } = await start();
  for (const id of ids.slice(0, 2)) await visit(id);
  link(ids[1], 20);
  await tick();
  expect(loaded()).toEqual([true, true, false]);
  expect(warning()).toMatch(/over 75%/);
  link(ids[1], 50);
  await tick();
  await expect.poll(loaded, polling).toEqual([true, false, false]);
  await expect.poll(() => core.deps.index.entry(ids[1]), polling).toMatchObject({ memoryBytes: 2.4e6 });
});

test('K17 does not unload an overdrawn group during its recovery, and ends the warning once it has shrunk', async () => {
  const { ids, core, visit, link, loaded, tick, warning } = await start();
  await visit(ids[0]);
  await visit(ids[1]);
  const { groups } = core.deps;
  link(ids[1], 30);
  await groups.whileLoaded(ids[0], 'recovery', () => groups.whileLoaded(ids[1], 'recovery', tick));
  expect(loaded()).toEqual([true, true, false]);
  link(ids[1], 0);
  await tick();
  expect(warning()).toBeNull();
});
