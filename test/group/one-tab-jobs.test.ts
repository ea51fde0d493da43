/** Which tab runs the jobs of `runInOneTab` if not all have one, in virtual time. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { TestBrowser } from '../host/browser.ts';
import { list, type List, signalingUrl, Tabs } from '../host/tabs.ts';

function track(tabs: Tabs) {
  const running = new Set<string>();
  const fences: number[] = [];
  const add = (name: string, group: List): (() => void) =>
    group.runInOneTab(({ signal, fence }) => {
      running.add(name);
      fences.push(fence);
      signal.addEventListener('abort', () => running.delete(name));
    });
  const runsIn = async (name: string): Promise<void> => {
    await tabs.until(() => running.has(name), `the job in ${name}`);
    await tabs.pass(500);
    expect([...running]).toEqual([name]);
  };
  return { running, fences, add, runsIn };
}

test('the job moves between the tabs that have one, with increasing fences', async () => {
  const tabs = new Tabs();
  const [leader, , follower] = (await tabs.gather(3)).groups as [List, List, List];
  const { fences, add, runsIn } = track(tabs);
  const cancelFollower = add('follower', follower);
  await runsIn('follower');
  const cancelLeader = add('leader', leader);
  await runsIn('follower');
  cancelFollower();
  await runsIn('leader');
  add('follower', follower);
  await runsIn('leader');
  cancelLeader();
  await runsIn('follower');
  expect(fences).toEqual([...new Set(fences)].sort((a, b) => a - b));
});

test.each(['its own', 'another'])('a secondary tab runs the job if %s browser leads, and no reader', async (which) => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const leader = await tabs.opened((which === 'another' ? tabs.open(5) : browser.open(0)).create(list, signalingUrl));
  const { add, runsIn } = track(tabs);
  add('reader', await tabs.outcome(tabs.open(6).join(list, leader.readOnlyInvite)));
  await tabs.outcome(browser.open(1).join(list, leader.invite));
  add('secondary', await tabs.outcome(browser.open(2).join(list, leader.invite)));
  await runsIn('secondary');
});

test('one tab runs the job after a cancellation has crossed the appointment', async () => {
  const tabs = new Tabs();
  const [, first, second] = (await tabs.gather(3)).groups as [List, List, List];
  const { running, add } = track(tabs);
  tabs.delayMs = 200;
  const cancel = add('first', first);
  await tabs.pass(100);
  cancel();
  add('second', second);
  await tabs.pass(150);
  add('first', first);
  await tabs.pass(3000);
  expect(running.size).toBe(1);
});

test('the job leaves a tab that an upgrade halts', async () => {
  const tabs = new Tabs();
  const apply = (state: string[], command: string) => ({ state: [...state, command], result: 0 });
  const newer = defineMachine({ name: 'list', version: 2, initial: [] as string[], apply, previous: list });
  const host = tabs.open(0);
  const created = await tabs.opened(host.create(list, signalingUrl));
  await tabs.outcome(created.propose('a'));
  created.close();
  const leader = await tabs.outcome(host.join(newer, created.invite, { autopilot: false }));
  const { add, runsIn } = track(tabs);
  add('old', await tabs.outcome(tabs.open(1).join(list, leader.invite)));
  await runsIn('old');
  add('new', leader);
  await tabs.outcome(leader.upgrade());
  await runsIn('new');
});
