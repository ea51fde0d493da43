/**
 * Measures the takeover times in docs/guides/multi-tab.md: the latency of a command that is proposed right after the
 * primary tab has stopped. The writing tab is visible, and in every second round so is the primary tab. All other tabs
 * are hidden, as in normal use.
 */
import type { Fault } from '../toolkit/testing/cluster.ts';
import { quantile } from '../scripts/shared/figures.ts';
import { expect, test } from './fixtures.ts';
import type { ListMember } from './library.ts';
import { tabEndings } from './tab-endings.ts';

test.describe.configure({ timeout: 600_000 });

const rounds = 3;

const ends: Readonly<Record<string, (tab: ListMember) => Promise<() => Promise<unknown>>>> = {
  ...tabEndings,
  'shows another page': async (tab) => {
    await tab.page.goto('about:blank');
    return () => tab.reload();
  },
};

/** Proposes a command, and returns its latency in milliseconds. */
const timeToWrite = (tab: ListMember): Promise<number> =>
  tab.evaluate(async (group) => {
    const start = performance.now();
    await group.propose('word', { timeoutMs: 30_000 });
    return Math.round(performance.now() - start);
  });

for (const count of [2, 8, 12]) {
  test(
    `with ${count} tabs, a write commits within 10 s after the primary tab closes, crashes, freezes or navigates`,
    { tag: '@alone' },
    async ({ cluster, lists }) => {
      const group = await cluster({ members: count, isolation: 'none', ...lists({ hasServer: false }) });
      const hidden = new Map<ListMember, Fault>();
      const showOnly = async (visible: readonly ListMember[]): Promise<void> => {
        for (const tab of group.members) {
          const fault = hidden.get(tab);
          if (!visible.includes(tab)) {
            if (fault === undefined) hidden.set(tab, await tab.hide());
          } else if (hidden.delete(tab)) {
            await fault?.undo();
          }
        }
      };
      for (const [how, end] of Object.entries(ends)) {
        const times: number[] = [];
        for (let round = 0; round < rounds; round++) {
          const running = await group.untilLeader();
          const others = group.members.filter((tab) => tab !== running);
          const writer = others[round % others.length] ?? running;
          await showOnly(round % 2 === 0 ? [writer] : [writer, running]);
          for (const tab of others) await timeToWrite(tab);
          const comeBack = await end(running);
          // A closed tab reopens in a new window, which is visible.
          if (!running.isOpen) hidden.delete(running);
          times.push(await timeToWrite(writer));
          for (const tab of others) expect(await timeToWrite(tab)).toBeLessThan(10_000);
          await comeBack();
        }
        const description = `${how}, of ${count}: median ${quantile(times, 0.5)} ms, of ${times.join(', ')}`;
        test.info().annotations.push({ type: 'pause', description });
        expect(Math.max(...times)).toBeLessThan(10_000);
      }
    },
  );
}
