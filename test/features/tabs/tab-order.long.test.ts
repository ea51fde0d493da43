/** The order of the changes that one user makes in several tabs (D22). */
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine, trackSync } from '../../../src/index.ts';
import { openCluster, type VirtualCluster } from '../../../toolkit/testing/index.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { cases } from '../../cases.ts';

const apply = (state: string[], item: string) => ({ state: [...state, item], result: null });
const list = defineMachine({ name: 'list', initial: [] as string[], apply });

type Tab = VirtualCluster<string[], string, null>['members'][number];

/** One browser keeps the group going, and the other is the user's. */
async function meet(options: { readonly seed?: number } = {}) {
  const cluster = await openCluster({ machine: list, members: 6, tabs: 3, ...options });
  onTestFinished(() => cluster.close());
  const [colleague = expect.fail()] = cluster.members;
  for (const spare of [1, 2]) await cluster.members[spare]?.close();
  await colleague.propose('first');
  await cluster.advance(5000);
  const tabs = cluster.members.slice(3);
  const [first = expect.fail(), second = first, third = first] = tabs;
  for (const { group } of tabs) trackSync(group);
  async function submit(tab: Tab, item: string, pauseMs = 1500): Promise<void> {
    expect(trackSync(tab.group).submit(item).error).toBeUndefined();
    await cluster.advance(pauseMs);
  }
  const others = cluster.members.slice(0, 3);
  const cutOff = () => cluster.partition(others, tabs);
  return { cluster, tabs, first, second, third, submit, cutOff, saved: () => colleague.group.state.slice(1) };
}

const statusOf = ({ group }: Tab) => trackSync(group).getSnapshot();

test('D22 changes in open tabs commit in the order in which she has made them', async () => {
  const { cluster, first, second, third, submit, cutOff, saved } = await meet();
  await cutOff();
  await cluster.advance(10_000);
  for (const [i, tab] of [third, second, first, third, first].entries()) await submit(tab, `${i}`);
  await cluster.heal();
  await cluster.advance(30_000);
  expect(saved()).toEqual(['0', '1', '2', '3', '4']);
});

test('D22 a change keeps its place although the clock was set back before it', async () => {
  const { cluster, tabs, first, second, submit, cutOff, saved } = await meet();
  await cutOff();
  await cluster.advance(10_000);
  await submit(second, 'early');
  for (const tab of tabs) await tab.jumpClock(-3_600_000);
  await submit(first, 'late');
  await cluster.heal();
  await cluster.advance(30_000);
  expect(saved()).toEqual(['early', 'late']);
});

test("D22 a command follows a closed tab's that it lists, also without a tracker", async () => {
  const cluster = await openCluster({ machine: list, members: 4, tabs: 2, outbox: true });
  onTestFinished(() => cluster.close());
  const [colleague = expect.fail(), , stays = colleague, closes = colleague] = cluster.members;
  await cluster.advance(5000);
  await cluster.partition(cluster.members.slice(0, 2), [stays, closes]);
  await cluster.advance(10_000);
  const propose = ({ group }: Tab, item: string): void =>
    void group.propose(item, { timeoutMs: Infinity }).catch(() => undefined);
  propose(closes, 'early');
  await cluster.advance(1000);
  await closes.close();
  await cluster.advance(5000);
  expect(stays.group.optimistic).toEqual(['early']);
  propose(stays, 'late');
  await cluster.heal();
  await cluster.advance(30_000);
  expect(colleague.group.state).toEqual(['early', 'late']);
});

test('D22 a change in a frozen tab holds up later ones, until she sends them anyway', async () => {
  const { cluster, first, second, submit, cutOff, saved } = await meet();
  const outage = await cutOff();
  await cluster.advance(10_000);
  await submit(second, 'early');
  const frozen = await second.freeze();
  await submit(first, 'late');
  await outage.undo();
  await cluster.advance(30_000);
  expect([saved(), first.group.status().cause]).toEqual([[], { kind: 'earlier-change', reason: 'other-tab' }]);
  const [line = expect.fail()] = statusOf(first).notices;
  expect(line.text).toContain('an earlier change in another tab');
  await cluster.wait(line.actions.find(({ label }) => label === 'Send anyway')?.run() ?? expect.fail());
  await cluster.advance(1000);
  expect([saved(), first.group.status().cause]).toEqual([['late'], undefined]);

  // Her decision outlasts the page.
  await first.reload();
  await submit(first, 'later', 5000);
  await frozen.undo();
  await cluster.advance(30_000);
  expect(saved()).toEqual(['late', 'later', 'early']);
});

test('D22 sending anyway does not end the order of changes after the clock is set back', async () => {
  const { cluster, tabs, first, second, submit, cutOff, saved } = await meet();
  const outage = await cutOff();
  await cluster.advance(10_000);
  await submit(second, 'held');
  const frozen = await second.freeze();
  await submit(first, 'forced');
  await outage.undo();
  await cluster.advance(30_000);
  await cluster.wait(first.group.sendAnyway());
  await cluster.advance(1000);
  await frozen.undo();
  await cluster.advance(30_000);

  for (const tab of tabs) await tab.jumpClock(-3_600_000);
  await cutOff();
  await cluster.advance(10_000);
  await submit(second, 'early', 5000);
  expect(first.group.pendingInOtherTabs.getSnapshot()).toBe(1);
  await submit(first, 'late');
  await cluster.heal();
  await cluster.advance(30_000);
  expect(saved()).toEqual(['forced', 'held', 'early', 'late']);
});

test('D22 a change that has committed holds nothing up, although its frozen tab still stores it', async () => {
  const { cluster, first, second, submit, saved } = await meet();
  trackSync(second.group).submit('early');
  while (!first.group.state.includes('early')) await cluster.advance(1);
  await second.freeze();
  await cluster.advance(3000);
  expect(first.group.pendingInOtherTabs.getSnapshot()).toBe(1);
  await submit(first, 'late');
  expect(saved()).toEqual(['early', 'late']);
});

test('D22 a change of a withdrawn version holds up later ones, and the status says so', async () => {
  const { cluster, first, second, submit, cutOff, saved } = await meet();
  await cutOff();
  await cluster.advance(10_000);
  const migrate = (state: string[]) => state;
  await second.reload({
    machine: defineMachine({ name: 'list', version: 2, previous: list, migrate, initial: [], apply }),
  });
  second.group.upgrade({ timeoutMs: Infinity }).catch(() => undefined);
  await submit(second, 'early');
  await second.close();
  await cluster.advance(25_000);
  await submit(first, 'late');
  await cluster.heal();
  await cluster.advance(30_000);
  expect([saved(), first.group.status().cause]).toEqual([[], { kind: 'earlier-change', reason: 'other-version' }]);
  await cluster.wait(first.group.sendAnyway());
  await cluster.advance(1000);
  expect(saved()).toEqual(['late']);
});

const { FIRST_SEED = '1', SEEDS = cases(16) } = process.env;

test.each(Array.from({ length: Number(SEEDS) }, (_, i) => Number(FIRST_SEED) + i))(
  'D22 a change commits once, and after all that its tab has shown or counted: seed %i',
  async (seed) => {
    const dice = new Dice(seed, 0);
    const { cluster, tabs, first, submit, cutOff, saved } = await meet({ seed });
    const follows = new Map<string, readonly string[]>();
    await cutOff();
    for (let step = 0; step < 40; step++) {
      const tab = dice.pick(tabs) ?? first;
      const pauseMs = dice.pick([20, 200, 1500, 3000]);
      if (!tab.isOpen) await tab.reopen();
      else if (dice.chance(0.6)) {
        const shown = tab.group.pending.map(({ command }) => command);
        const elsewhere = [...follows.keys()].filter((item) => !shown.includes(item) && !saved().includes(item));
        // A lower count does not say which changes it has.
        const isCounted = tab.group.pendingInOtherTabs.getSnapshot() >= elsewhere.length && saved().length === 0;
        follows.set(`${step}`, isCounted ? [...shown, ...elsewhere] : shown);
        await submit(tab, `${step}`, 20);
      } else if (dice.chance(0.8)) await (dice.chance(0.5) ? tab.close() : tab.crash());
      else if (step > 20) await (dice.chance(0.5) ? cluster.heal() : cutOff());
      await cluster.advance(pauseMs);
    }
    await cluster.heal();
    if (!first.isOpen) await first.reopen();
    for (let second = 0; second < 90 && saved().length < follows.size; second++) await cluster.advance(1000);
    await cluster.advance(3000);
    const order = saved();
    expect(order.toSorted()).toEqual([...follows.keys()].toSorted());
    for (const [item, earlier] of follows)
      expect(order.slice(0, order.indexOf(item)), `before ${item}`).toEqual(expect.arrayContaining([...earlier]));
  },
);
