/** Members of a virtual cluster that lose their browsers and follow links, with and without a hosting server. */
import { describe, expect, test, vi } from 'vitest';
import { personalLinks } from '../../../src/group/personal-links.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';

const machine = defineMachine({
  name: 'notes',
  initial: [] as readonly string[],
  may: () => true,
  apply: (state, note: string) => ({ state: [...state, note], result: null }),
});

async function openClub(options: { hosted?: boolean; tabs?: number; members?: number }) {
  const cluster = await openCluster({ machine, ...options });
  const [a, b, c] = cluster.members;
  if (!a || !b || !c) throw new Error('the cluster lacks a member');
  return { cluster, a, b, c };
}

test('a hosted cluster has an owner, and its server leads it also after a restart', async () => {
  const { cluster, a, b, c } = await openClub({ hosted: true });
  expect(cluster.members.map(({ group }) => group.me?.role)).toEqual(['owner', 'editor', 'editor']);
  await a.propose('first');
  await cluster.server.stop();
  await Promise.all([a.crash(), b.crash()]);
  await cluster.server.restart();
  expect(await cluster.untilLeader()).toBe(cluster.server);
  expect(await c.read()).toEqual(['first']);
});

test('refuses `hosted` together with `server`', async () => {
  await expect(openCluster({ machine, hosted: true, server: true })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
  });
});

test('an account gets no personal link', async () => {
  const cluster = await openCluster({ machine, server: true, users: ['ann'] });
  const { group } = cluster.members[0] ?? expect.fail();
  const refusal = { code: 'NOT_ALLOWED', message: expect.stringContaining('has no personal link') as unknown };
  await expect(cluster.wait(personalLinks(group).create())).rejects.toMatchObject(refusal);
  expect(group.users.list.find(({ id }) => id === group.me?.id)?.devices).toEqual([group.me?.device]);
});

test('a damaged link leaves the page open', async () => {
  const { c } = await openClub({});
  await expect(c.join('nonsense')).rejects.toMatchObject({ code: 'INVALID_INVITE' });
  expect(c.isOpen).toBe(true);
});

test('all tabs of a lost browser close, and return as one new user', async () => {
  const { cluster, a, b } = await openClub({ members: 6, tabs: 2 });
  const before = a.group.me?.id;
  await a.loseBrowser();
  expect([a.isOpen, b.isOpen]).toEqual([false, false]);
  await a.reopen();
  await b.reopen();
  await b.propose('back');
  await cluster.untilConverged();
  expect(a.group.me?.id).not.toBe(before);
  expect(a.group.me).toEqual(b.group.me);
});

test('a member recovers by a personal link only if the test confirms it', async () => {
  const { cluster, a, b, c } = await openClub({});
  const { link } = await cluster.wait(personalLinks(a.group).create());
  await a.propose('before');
  await cluster.untilConverged();
  await c.crash();
  await a.loseBrowser();
  cluster.timeoutMs = 30_000;
  await expect(a.join(link)).rejects.toThrow('timed out');
  expect([a.isOpen, b.group.status().quorum.reached]).toEqual([false, false]);
  await a.join(link, { confirmLink: () => true });
  expect(await a.read()).toEqual(['before']);
});

describe.each([false, true])('with hosted: %s', (hosted) => {
  test('the owner returns by her personal link, once her new browser is online', async () => {
    const { cluster, a } = await openClub({ hosted });
    const id = a.group.me?.id;
    const { link } = await cluster.wait(personalLinks(a.group).create());
    await a.loseBrowser();
    const outage = await cluster.isolate(a);
    const confirmLink = vi.fn(() => true);
    const joined = a.join(link, { confirmLink });
    await cluster.advance(5000);
    expect(confirmLink).not.toHaveBeenCalled();
    await outage.undo();
    await joined;
    await a.reload();
    await a.propose('back');
    expect(a.group.me).toMatchObject({ id, role: 'owner' });
  });

  test('a member keeps the role of its link after a reload', async () => {
    const { cluster, a, c } = await openClub({ hosted });
    const link = await cluster.wait(a.group.invites.create({ role: 'reader' }));
    await c.loseBrowser();
    await c.join(link);
    expect(c.group.me?.role).toBe('reader');
    await c.reload();
    await cluster.advance(5000);
    expect(c.group.me?.role).toBe('reader');
    expect(c.group.status().unusedInvite).toBeUndefined();
  });
});
