/** One browser with many tabs: the secondary tabs continue whether the primary tab closes, crashes or freezes. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state, item: string) => ({ state: [...state, item], result: state.length + 1 }),
});

/** Milliseconds until the lock of an unresponsive primary tab is preempted. */
const silentMs = 2000;

test.each([
  ['close', 4, 0],
  ['close', 12, 0],
  ['crash', 8, 0],
  ['freeze', 5, silentMs],
] as const)(
  'F5 after a %s of the primary tab among %i tabs, all other tabs can commit promptly',
  async (how, tabs, takeoverDelayMs) => {
    const group = await openCluster({ machine: list, members: tabs, tabs });
    // Wait until every secondary tab has fetched the committed entries and is idle.
    await group.advance(3000);
    const running = group.members.find((tab) => tab.group.status().member.role === 'leader');
    const others = group.members.filter((tab) => tab !== running);
    const end = group.now();
    await running?.[how]();
    const waits = others.map(async (tab) => {
      // When a proposal resolves, the state includes its command, even in the tab that takes over.
      const done = tab.group.propose(tab.name, { timeoutMs: 60_000 }).then(() => tab.group.state);
      await tab.propose('more', { timeoutMs: 60_000 });
      expect(await done).toContain(tab.name);
      return group.now() - end;
    });
    expect(Math.max(...(await Promise.all(waits)))).toBeLessThan(takeoverDelayMs + 1000);
  },
);
