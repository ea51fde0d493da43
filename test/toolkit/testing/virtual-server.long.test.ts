/**
 * A virtual cluster with a backend, accounts and several machine versions.
 *
 * @module-tag full
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster, type VirtualBackend, type VirtualServerOptions } from '../../../toolkit/testing/index.ts';
import { collectWarnings } from '../../warnings.ts';

const notes = defineMachine({
  name: 'notes',
  initial: [] as readonly string[],
  may: 'editor',
  apply: (state, text: string, { author }) => ({ state: [...state, `${author.id}: ${text}`], result: 1 }),
});

const rules = { name: 'counter', initial: 0 };
const v1 = defineMachine({ ...rules, apply: (count, by: number) => ({ state: count + by, result: 1 }) });
const v2 = defineMachine({
  ...rules,
  version: 2,
  previous: v1,
  apply: (count, by: number) => ({ state: count + by, result: 2 }),
});

function members<Member>({ members: [a, b] }: { readonly members: readonly Member[] }): [Member, Member] {
  if (a === undefined || b === undefined) throw new Error('the cluster needs two members');
  return [a, b];
}

test('`authorize` decides the user and the role of each browser', async () => {
  const roles: Record<string, string> = { ann: 'editor', bob: 'reader' };
  const authorize: VirtualServerOptions['authorize'] = (request, name) => {
    const user = request.headers.get('authorization')?.slice('Bearer '.length) ?? '';
    const role = roles[user];
    return name === 'board' && role !== undefined && { user, role };
  };
  const group = await openCluster({ machine: notes, users: ['ann', 'bob'], server: { name: 'board', authorize } });
  const [ann, bob] = members(group);
  expect(await group.untilLeader()).toBe(group.server);
  await ann.propose('one');
  await expect(bob.propose('early')).rejects.toMatchObject({ outcome: 'not-done' });
  await expect(group.join({ user: 'eve' })).rejects.toMatchObject({ code: 'NOT_ALLOWED' });

  roles.bob = 'editor';
  await group.server.run((flotilla) => flotilla.disconnect({ name: 'board', user: 'bob' }));
  await group.until('bob is an editor', () => bob.group.me?.role === 'editor');
  await bob.propose('two');
  await bob.reload({ user: 'ann' });
  await bob.propose('three');
  expect(await ann.read()).toEqual(['ann: one', 'bob: two', 'ann: three']);
  await group.close();
});

test.each(['stop', 'kill'] as const)(
  'after `%s`, the server has its data, and `onOpen` resumes a feed',
  async (end) => {
    const seen: string[] = [];
    let after: string | null = null;
    async function onOpen(name: string, signal: AbortSignal, flotilla: VirtualBackend): Promise<void> {
      for await (const change of flotilla.changes({ name, machine: notes, feed: 'copy', after, signal })) {
        seen.push(change.command);
        after = change.cursor;
      }
    }
    const group = await openCluster({ machine: notes, members: 2, tabs: 2, server: { onOpen, keepVote: true } });
    const [a, b] = members(group);
    await a.propose('one');
    await group.server[end]();
    await expect(group.server.run(() => 0)).rejects.toMatchObject({ code: 'CLOSED' });
    const late = b.group.propose('two', { timeoutMs: Infinity });
    await group.advance(5000);
    expect(b.group.status().cause).toEqual({ kind: 'server-unreachable' });
    await group.heal();
    await group.wait(late);
    await group.until('the feed has both', () => seen.length >= 2);
    expect(seen).toEqual(['one', 'two']);
    expect(await a.read()).toEqual(['a: one', 'a: two']);
  },
);

test('an offline member reloads, and sends its outbox when it returns, also under fake timers', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const group = await openCluster({ machine: notes, users: ['ann', 'Bo Ö'], outbox: true, server: true });
  const [a, b] = members(group);
  await b.offline();
  b.group.propose('offline').catch(() => undefined);
  await a.propose('online');
  await b.reload();
  expect(await a.read()).toEqual(['ann: online']);
  await group.heal();
  await group.until('the outbox has arrived', () => a.group.state.length === 2);
  expect(await b.read()).toEqual(['ann: online', 'Bo Ö: offline']);
});

test('a command wakes a hibernating name', async () => {
  const group = await openCluster({ machine: notes, members: 2, server: { hibernateAfterMs: 1000 } });
  await group.until('the namespace hibernates', ({ server }) => server?.isHibernating === true);
  expect(await members(group)[0].propose('wake')).toBe(1);
});

test('the server applies a due command days later, without a page and after a crash', async () => {
  const dayMs = 86_400_000;
  const machine = defineMachine({
    name: 'deadline',
    initial: { endsAt: 0, endedAt: 0 },
    may: 'editor',
    apply: (state, command: 'start' | 'end', { time }) => ({
      state: command === 'start' ? { endsAt: time + 3 * dayMs, endedAt: 0 } : { ...state, endedAt: time },
      result: null,
    }),
    due: ({ endsAt, endedAt }) => (endedAt < endsAt ? { at: endsAt, command: 'end' as const } : null),
  });
  const group = await openCluster({ machine, members: 2, server: true });
  const [a, b] = members(group);
  await a.propose('start');
  await Promise.all([a.close(), b.close()]);
  await group.server.kill();
  await group.server.restart();
  await group.advance(60_000);
  await group.server.jumpClock(3 * dayMs - 90_000);
  await group.advance(60_000);
  await a.reopen();
  const { endsAt, endedAt } = await a.read();
  expect(endedAt - endsAt).toBeGreaterThanOrEqual(0);
  expect(endedAt - endsAt).toBeLessThan(1000);
});

test('members with different versions share a group, and an old one halts after the upgrade', async () => {
  const group = await openCluster({ machine: v2, machines: [v1, v2] });
  const [a, b] = members(group);
  expect(await a.propose(1)).toBe(1);
  await a.reload({ machine: v2 });
  await group.untilLeader();
  await group.wait(b.group.upgrade());
  expect(await a.propose(1)).toBe(2);
  await expect(a.reload({ machine: v1 }).then(() => a.propose(1))).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
});

test('a backend deploys a new version while a page has the old one', async () => {
  const group = await openCluster({ machine: v2, machines: [v1, v2], server: { machines: () => v1 } });
  const [a, b] = members(group);
  expect(await a.propose(1)).toBe(1);
  await group.server.restart({ machines: () => v2 });
  await group.server.run(async (flotilla) => {
    const counter = await flotilla.open({ name: 'test', machine: v2 });
    // The shutdown has left the leadership to the old page, and the server must first regain it.
    await counter.upgrade();
    counter.close();
  });
  await group.until('a has halted', ({ member }) => member.halted?.code === 'UPGRADE_REQUIRED', [a]);
  await a.reload({ machine: v2 });
  expect(await a.propose(1)).toBe(2);
  expect(await b.read()).toBe(2);
});

test('warns about each option that has no effect', async () => {
  const warnings = collectWarnings();
  const ofPage: object = { autopilot: false, server: 'wss://sync.example#key', users: ['ann'], token: undefined };
  const group = await openCluster({ machine: v1, members: 1, ...ofPage });
  await group.join({ user: 'bob' });
  const server = { url: '/sync', keepVote: true };
  await openCluster({ machine: notes, members: 1, server });
  const names = warnings.map((message) => /`(.+)`/.exec(message)?.[1]);
  expect(names).toEqual(['autopilot', 'server', 'users', 'user', 'server.url']);
  expect(() => group.server).toThrow('has no server');
});

test('`wait` times out with the status of the members', async () => {
  const group = await openCluster({ machine: v1, members: 1 });
  group.timeoutMs = 1000;
  await expect(group.wait(new Promise(() => undefined))).rejects.toThrow(/after 1000 ms.*a {2}running/s);
});
