/** Tests the in-memory cluster in virtual time: calls, faults, and what a member retains across restarts. */
import { describe, expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster, type VirtualCluster } from '../../../toolkit/testing/index.ts';

const shoppingList = defineMachine({
  name: 'shopping list',
  initial: [] as string[],
  apply: (state: string[], item: string) => ({ state: [...state, item], result: state.length + 1 }),
});

type Lists = VirtualCluster<string[], string, number>;

/** Waits for a leader, and returns it together with the other members. */
async function leaderFirst(group: Lists) {
  const leader = await group.untilLeader();
  const [one, two, ...others] = group.members.filter((member) => member !== leader);
  if (one === undefined || two === undefined) throw new Error('too few members');
  return { leader, one, two, others };
}

test("in a 2:3 partition the majority commits, and the minority's command commits after the partition heals", async () => {
  const group = await openCluster({ machine: shoppingList, members: 5 });
  const { leader: a, one: b, two: c, others } = await leaderFirst(group);
  const partition = await group.partition([a, b], [c, ...others]);
  const late = a.propose('milk', { timeoutMs: Infinity });
  await c.propose('bread');
  expect(await a.state()).toEqual([]);
  await partition.undo();
  await late;
  await group.untilConverged();
  expect(await b.state()).toEqual(['bread', 'milk']);
});

test('with access control, each member is a distinct author and keeps its identity after a crash', async () => {
  const machine = defineMachine({
    name: 'authors',
    initial: [] as readonly string[],
    may: 'editor',
    apply: (state, _word: string, { author }) => ({ state: [...state, author.id], result: undefined }),
  });
  const group = await openCluster({ machine, members: 3 });
  for (const member of group.members) await member.propose('hello');
  await group.members[1]?.crash();
  await group.members[1]?.reopen();
  await group.members[1]?.propose('again');
  await group.untilConverged();
  const [a, b, c] = group.members.map((member) => member.group.me?.id);
  expect(await group.members[0]?.state()).toEqual([a, b, c, b]);
  expect(new Set([a, b, c]).size).toBe(3);
});

test('a group of five stays available when two members crash and the owner removes two others', async () => {
  const machine = defineMachine({
    name: 'list',
    initial: [] as readonly string[],
    may: 'editor',
    apply: (items, item: string) => ({ state: [...items, item], result: undefined }),
  });
  const group = await openCluster({ machine, members: 5 });
  const [a, b, c, d, e] = group.members;
  if (!a || !b || !c || !d || !e) throw new Error('five members');
  await a.propose('before');
  const ids = [b, c].flatMap((member) => member.group.me?.id ?? []);
  for (const gone of [d, e]) await gone.crash();
  const removals = ids.map((id) => a.group.users.remove(id, { timeoutMs: 60_000 }));
  await group.advance(20_000);
  await Promise.all(removals);
  await a.propose('after');
  expect(await a.state()).toEqual(['before', 'after']);
});

describe('a member', () => {
  test('that crashes rejects its pending call with an unknown outcome, and catches up after reopening', async () => {
    const group = await openCluster({ machine: shoppingList });
    const { leader, one } = await leaderFirst(group);
    await leader.propose('milk');
    const cut = await group.isolate(leader);
    const open = leader.propose('eggs').catch((error: unknown) => error);
    await group.advance(10);
    await leader.crash();
    expect(await open).toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
    await cut.undo();
    await one.propose('bread');
    await leader.reopen();
    await group.untilConverged();
    expect(await leader.state()).toEqual(['milk', 'bread']);
  });

  test('keeps committed commands when all members crash at once', async () => {
    const group = await openCluster({ machine: shoppingList });
    await group.members[0]?.propose('milk');
    for (const member of group.members) await member.crash();
    for (const member of group.members) await member.reopen();
    await group.untilLeader();
    expect(await group.members[1]?.read()).toEqual(['milk']);
  });

  test('that is frozen is replaced as leader, and completes its pending command after it resumes', async () => {
    const group = await openCluster({ machine: shoppingList });
    const { leader, one } = await leaderFirst(group);
    const freeze = await leader.freeze();
    const answer = leader.propose('milk');
    await one.propose('bread');
    await freeze.undo();
    await answer;
    expect(await one.read()).toEqual(['bread', 'milk']);
  });

  test('can join late, and rejoins under a new id after its storage is wiped', async () => {
    const group = await openCluster({ machine: shoppingList });
    const { one } = await leaderFirst(group);
    await one.propose('milk');
    const newcomer = await group.join();
    await group.untilConverged();
    expect(await newcomer.state()).toEqual(['milk']);
    const before = newcomer.group.memberId;
    await newcomer.wipeStorage();
    await group.untilConverged();
    expect(newcomer.group.memberId).not.toBe(before);
    expect(await newcomer.read()).toEqual(['milk']);
  });

  test('stops with QUOTA_EXCEEDED when its storage stays full, and catches up after space is freed and it reloads', async () => {
    const group = await openCluster({ machine: shoppingList });
    const { leader, one } = await leaderFirst(group);
    const full = await one.fillStorage();
    await leader.propose('milk');
    await group.until('it has stopped', ({ stopped }) => stopped?.code === 'QUOTA_EXCEEDED', [one]);
    await full.undo();
    await one.reload();
    await group.untilConverged();
    expect(await one.state()).toEqual(['milk']);
  });
});

describe('a link', () => {
  test('that is cut in one direction closes, and reconnects after the cut is undone', async () => {
    const group = await openCluster({ machine: shoppingList });
    const { leader, one } = await leaderFirst(group);
    const cut = await group.cut(leader, one);
    await group.until('the link is gone', ({ link }) => link.connected.length < 2, [leader, one]);
    await cut.undo();
    await group.until('all are linked', ({ link }) => link.missing.length === 0);
  });

  test('with latency or packet loss still delivers every command', async () => {
    const group = await openCluster({ machine: shoppingList });
    const { leader, one, two } = await leaderFirst(group);
    await group.slow(leader, one, 100);
    await group.lossy(leader, two, 0.3);
    for (const item of ['milk', 'bread', 'eggs']) await leader.propose(item);
    await group.untilConverged();
    expect(await two.state()).toEqual(['milk', 'bread', 'eggs']);
  });

  test('with limited bandwidth transfers a large command once, at the lowest limit, without an election', async () => {
    const group = await openCluster({ machine: shoppingList });
    const { leader, one, two } = await leaderFirst(group);
    const { term } = (await leader.status()).member;
    await group.throttle(leader, one, 1_000_000);
    for (const follower of [one, two]) await group.throttle(leader, follower, 16_000);
    const start = group.now();
    await leader.propose('x'.repeat(160_000), { timeoutMs: 60_000 });
    expect(group.now() - start).toBeGreaterThan(10_000);
    expect(group.now() - start).toBeLessThan(13_000);
    await group.untilConverged();
    expect((await leader.status()).member).toMatchObject({ role: 'leader', term });
  });

  test('finishes a transfer at once when its bandwidth limit is undone', async () => {
    const group = await openCluster({ machine: shoppingList });
    const { leader, one } = await leaderFirst(group);
    const limit = await group.throttle(leader, one, 4000);
    for (const item of ['x'.repeat(100_000), 'milk']) await leader.propose(item);
    await group.advance(2000);
    expect(await one.state()).toEqual([]);
    await limit.undo();
    await group.advance(500);
    expect((await one.state()).map((item) => item.length)).toEqual([100_000, 4]);
  });

  test.each([0, -1, 0.5, Number.NaN])('rejects a bandwidth of %d', async (bytesPerSecond) => {
    const group = await openCluster({ machine: shoppingList });
    const { leader, one } = await leaderFirst(group);
    await expect(group.throttle(leader, one, bytesPerSecond)).rejects.toThrow(/bytesPerSecond must be a whole number/);
  });
});

test("a wait that times out reports the members' states and the active faults", async () => {
  const group = await openCluster({ machine: shoppingList });
  const { leader, one } = await leaderFirst(group);
  await group.isolate(leader);
  await one.crash();
  await group.advance(20_000);
  group.timeoutMs = 10_000;
  await expect(group.untilLeader()).rejects.toThrow(
    /timed out after 10000 ms waiting until .* follow one leader[^]*closed[^]*active fault: isolate/,
  );
});

test('the same seed gives the same leader and the same number of terms', async () => {
  const run = async (): Promise<unknown> => {
    const group = await openCluster({ machine: shoppingList, members: 5, seed: 7 });
    const first = await group.untilLeader();
    await first.crash();
    const { member } = await (await group.untilLeader()).status();
    return [first.name, member.term, member.id];
  };
  expect(await run()).toEqual(await run());
});

test('virtual time starts at the date that the guide to several lists names', async () => {
  const machine = defineMachine({
    name: 'date',
    initial: 0,
    apply: (_state: number, _command: null) => ({ state: 0, result: Date.now() }),
  });
  const cluster = await openCluster({ machine, members: 1 });
  const elapsedMs = ((await cluster.members[0]?.propose(null)) ?? NaN) - Date.parse('2023-11-14T22:13:20Z');
  await cluster.close();
  expect(elapsedMs).toBeGreaterThanOrEqual(0);
  expect(elapsedMs).toBeLessThan(5000);
});
