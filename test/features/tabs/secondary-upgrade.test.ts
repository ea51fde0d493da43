/** `group.upgrade()` in a secondary tab, which is outside the configuration and gets no reports from the leader. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

const newer = defineMachine({
  name: 'list',
  version: 2,
  previous: list,
  initial: [] as string[],
  migrate: (state: unknown) => state as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
});

/** Creates a group of version 1 with `count` voters. One of them is a browser with two tabs of version 2. */
async function scene(count: number): Promise<{ tabs: Tabs; secondary: List; others: List[] }> {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const first = await tabs.opened(browser.open(0).create(list, signalingUrl));
  await tabs.outcome(first.propose('old'));
  const others: List[] = [];
  for (let i = 1; i < count; i++) others.push(await tabs.outcome(tabs.open(i).join(list, first.invite)));
  const voters = (): number => first.members.list.filter(({ kind }) => kind === 'voter').length;
  await tabs.until(() => voters() === count, 'all to vote');
  const primary = await tabs.outcome(browser.open(1).join(newer, first.invite));
  await tabs.until(
    () => primary.status().member.members.some(({ isSelf }) => isSelf),
    'the newer tab to be the primary',
  );
  first.close();
  const secondary = await tabs.outcome(browser.open(2).join(newer, primary.invite));
  await tabs.outcome(secondary.read());
  expect(secondary.status().member.members.some(({ isSelf }) => isSelf)).toBe(false);
  return { tabs, secondary, others };
}

test('a secondary tab upgrades the group, and a second call changes nothing', async () => {
  const { tabs, secondary } = await scene(1);
  await tabs.outcome(secondary.upgrade());
  await tabs.outcome(secondary.upgrade());
  expect(await tabs.outcome(secondary.propose('new'))).toBe(2);
});

test('a secondary tab names the voters with older code, and appends nothing while they hold the majority', async () => {
  const { tabs, secondary, others } = await scene(3);
  const { lastIndex } = secondary.status().member;
  await expect(tabs.outcome(secondary.upgrade({ timeoutMs: 2000 }))).rejects.toMatchObject({
    code: 'UPGRADE_TOO_EARLY',
    outcome: 'not-done',
    message: expect.stringContaining(`${others[0]?.memberId} has version 1`) as unknown,
  });
  expect(secondary.status().member.lastIndex).toBe(lastIndex);
});

test('a secondary tab retries a refused upgrade until an offline voter returns with the new version', async () => {
  const { tabs, secondary, others } = await scene(3);
  const [, leaving] = others as [List, List];
  const { lastIndex } = secondary.status().member;
  const upgraded = secondary.upgrade({ timeoutMs: Infinity });
  leaving.close();
  await tabs.until(() => secondary.status().member.applied > lastIndex, 'the leader to refuse an attempt');
  await tabs.outcome(tabs.open(2).join(newer, secondary.invite));
  await tabs.outcome(upgraded);
  expect(await tabs.outcome(secondary.propose('new'))).toBe(2);
});
