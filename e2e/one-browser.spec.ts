/**
 * Tests that all tabs of a browser are one member of a group. The primary tab runs the member, and another tab takes
 * over when the primary tab stops.
 */
import { expect, test } from './fixtures.ts';
import { type ListMember, reopen, stop } from './library.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

const idIn = (tab: ListMember) => tab.evaluate(({ memberId }) => memberId);
const membersIn = (tab: ListMember) => tab.evaluate(({ members }) => members.list);

test('a stored group can be reopened while another tab of the same origin has a different group open @long', async ({
  cluster,
  lists,
}) => {
  const usual = lists({ hasServer: false });
  const group = await cluster({ members: 1, isolation: 'none', ...usual });
  const [board] = group.members;
  await board.propose('yesterday');
  const id = await board.evaluate((of) => of.id);
  await board.close();

  const other = await group.join({ enter: (page, to) => usual.enter(page, { ...to, invite: null }) });
  await other.propose('something else');
  const again = await group.join({
    enter: (page) =>
      page.evaluate(async (which) => {
        await flotilla.openGroup({ ...options, id: which });
      }, id),
  });
  expect(await again.state()).toEqual(['yesterday']);
  expect(await again.propose('today')).toBe(2);
});

test('a page can open groups with different storage options, and an in-memory group leaves nothing on disk', async ({
  browserContext,
  harness,
}) => {
  const page = await browserContext.newPage();
  const beside = await browserContext.newPage();
  for (const each of [page, beside]) await each.goto(`${harness}library.html?{}`);
  const invite = await page.evaluate(async () => {
    const kept = await flotilla.createGroup(options);
    await kept.propose('kept');
    const secret = await flotilla.createGroup({ ...options, storage: 'memory' });
    await secret.propose('secret');
    return secret.invite;
  });
  const seen = await beside.evaluate(async (text) => {
    const kept = await flotilla.openGroup(options);
    const secret = await flotilla.joinGroup({ ...options, storage: 'memory', invite: text });
    const first = secret.state;
    await secret.propose('answer');
    const disk = (await flotilla.inspectStorage()).map(({ record }) => record.group === kept.id);
    return [kept.state, first, secret.state, disk];
  }, invite);
  expect(seen).toEqual([['kept'], ['secret'], ['secret', 'answer'], [true]]);
});

test('three tabs share one member, each can read and write, and the state persists after all have closed @smoke', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 3, isolation: 'none', ...lists({ hasServer: false }) });
  const tabs = [...group.members];
  const written: string[] = [];
  for (const tab of tabs) expect(await tab.propose(tab.name)).toBe(written.push(tab.name));
  for (const tab of tabs) {
    await expect.poll(() => tab.state()).toEqual(written);
    expect(await membersIn(tab)).toHaveLength(1);
  }
  for (const tab of tabs) {
    expect(await tab.propose('more')).toBe(written.push('more'));
    await tab.close();
  }
  const next = await group.join({ enter: reopen });
  expect(await next.state()).toEqual(written);
});

test('tabs that all reload at the same time still share the same single member @long', async ({ cluster, lists }) => {
  const { members: tabs } = await cluster({ members: 3, isolation: 'none', ...lists({ hasServer: false }) });
  const member = await idIn(tabs[0]);
  await tabs[1].propose('before');
  await Promise.all(
    tabs.map((tab) => {
      tab.entry = { enter: reopen };
      return tab.reload();
    }),
  );
  for (const tab of tabs) {
    expect(await tab.propose('after')).toEqual(expect.any(Number));
    expect(await membersIn(tab)).toEqual([{ id: member, kind: 'voter' }]);
  }
  const ids = await Promise.all(tabs.map(idIn));
  expect(ids.filter((id) => id === member)).toHaveLength(1);
});

/** Proposes a command while the primary tab is unavailable, and records the latency as a test annotation. */
async function proposeMeanwhile(tab: ListMember, command: string): Promise<unknown> {
  const { result, ms } = await tab.evaluate(async (group, text) => {
    const start = performance.now();
    return { result: await group.propose(text, { timeoutMs: 20_000 }), ms: performance.now() - start };
  }, command);
  test.info().annotations.push({ type: 'pause', description: `${Math.round(ms)} ms` });
  return result;
}

const ends = { 'is closed': (tab: ListMember) => tab.close(), crashes: (tab: ListMember) => tab.crash() } as const;

for (const [how, end] of Object.entries(ends)) {
  test(`another tab takes over the member when the primary tab ${how} @smoke`, async ({ cluster, lists }) => {
    const group = await cluster({ members: 3, isolation: 'none', ...lists({ hasServer: false }) });
    const [first, second, third] = group.members;
    const member = await idIn(first);
    expect(await second.propose('before')).toBe(1);
    await end(first);
    expect(await proposeMeanwhile(second, 'after')).toBe(2);
    expect(await third.propose('and on')).toBe(3);
    for (const tab of [second, third]) await expect.poll(() => tab.state()).toEqual(['before', 'after', 'and on']);
    expect([await idIn(second), await idIn(third)]).toContain(member);
  });
}

test('another tab takes over when the primary tab freezes, and the frozen tab resumes as a secondary tab @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 2, isolation: 'none', ...lists({ hasServer: false }) });
  const [first, second] = group.members;
  const member = await idIn(first);
  await first.propose('before');
  const wake = await stop(first);
  expect(await proposeMeanwhile(second, 'meanwhile')).toBe(2);
  expect(await idIn(second)).toBe(member);
  await wake();
  expect(await first.propose('awake')).toBe(3);
  expect(await idIn(first)).not.toBe(member);
  for (const tab of [first, second]) await expect.poll(() => tab.state()).toEqual(['before', 'meanwhile', 'awake']);
  expect((await first.status()).stopped).toBeNull();
});

test('the former primary tab takes over again when its successor freezes right after the takeover @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 2, isolation: 'none', ...lists({ hasServer: false }) });
  const [first, second] = group.members;
  const frozen = await first.freeze();
  expect(await proposeMeanwhile(second, 'in the second')).toBe(1);
  await frozen.undo();
  const wake = await second.freeze();
  expect(await proposeMeanwhile(first, 'in the first')).toBe(2);
  await wake.undo();
  await expect.poll(() => second.state()).toEqual(['in the second', 'in the first']);
});
