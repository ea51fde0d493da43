/** `group.pendingInOtherTabs`, in a browser whose group has no quorum. */
import { expect, test, vi } from 'vitest';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { TestBrowser } from '../../host/browser.ts';
import { list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

/** The only voter is away, so the browser's commands wait until `comeBack`. */
async function waitingBrowser() {
  const tabs = new Tabs();
  const options = { outbox: true, autopilot: false };
  const voter = tabs.open(0);
  const invite = decodeInvite((await tabs.opened(voter.create(list, signalingUrl, options))).invite);
  const browser = new TestBrowser(tabs, 1);
  const openTab = (number: number): Promise<List> => tabs.outcome(browser.open(number).join(list, invite, options));
  const first = await openTab(0);
  await tabs.outcome(first.barrier());
  await tabs.pass(1000);
  voter.close();
  await tabs.pass(1000);
  async function edit(group: List, ...items: readonly string[]): Promise<void> {
    for (const item of items) group.propose(item, { timeoutMs: Infinity }).catch(() => undefined);
    await tabs.until(() => group.pending.every(({ isPersisted }) => isPersisted), 'the outbox');
  }
  const comeBack = () => tabs.opened(tabs.open(0).join(list, invite, options));
  return { tabs, browser, first, openTab, edit, comeBack };
}

/** Returns the list of all counts that a subscriber receives. */
function countsOf(group: List): readonly number[] {
  const counts: number[] = [];
  group.pendingInOtherTabs.subscribe((count) => counts.push(count));
  return counts;
}

test("each tab counts the other tabs' commands from its opening until they are committed", async () => {
  const { tabs, first, openTab, edit, comeBack } = await waitingBrowser();
  const ofFirst = countsOf(first);
  await edit(first, 'a', 'b');
  const second = await openTab(1);
  const ofSecond = countsOf(second);
  const ofThird = countsOf(await openTab(2));
  expect([second.pending, second.optimistic]).toEqual([[], []]);
  await edit(second, 'c');
  await tabs.pass(1500);
  expect([ofFirst, ofSecond, ofThird]).toEqual([[0, 1], [2], [2, 3]]);

  await comeBack();
  await tabs.until(() => first.state.length === 3 && second.state.length === 3, 'the commits');
  await tabs.pass(2000);
  expect([ofFirst, ofSecond, ofThird].map((counts) => counts.at(-1))).toEqual([0, 0, 0]);
});

test.each(['primary', 'secondary'])('the commands of a closed %s tab count once in each other tab', async (role) => {
  const { tabs, first, openTab, edit } = await waitingBrowser();
  const second = await openTab(1);
  const third = await openTab(2);
  const [closing, heir] = role === 'primary' ? [first, second] : [second, first];
  await edit(closing, 'a');
  const ofHeir = countsOf(heir);
  const ofThird = countsOf(third);
  await tabs.pass(1500);
  const totals = new Set<number>();
  heir.on('pending', (pending) => totals.add(pending.length + heir.pendingInOtherTabs.getSnapshot()));
  closing.close();
  await tabs.until(() => heir.pending.length === 1, 'the takeover');
  await tabs.pass(10);
  expect(ofHeir.at(-1)).toBe(0);
  await tabs.pass(5000);
  expect([ofHeir, ofThird, [...totals]]).toEqual([[0, 1, 0], [0, 1], [1]]);
});

test('a failed read keeps the count, and is retried', async () => {
  const { tabs, browser, first, openTab, edit } = await waitingBrowser();
  await edit(first, 'a');
  const counts = countsOf(await openTab(1));
  const read = vi.spyOn(browser.database, 'waiting').mockRejectedValue(new Error('the connection is lost'));
  await edit(first, 'b');
  await tabs.pass(3000);
  expect(counts).toEqual([1]);
  read.mockRestore();
  await tabs.pass(1500);
  expect(counts).toEqual([1, 2]);
});

test('a tab polls rarely while it is alone, and not at all without a subscriber or after it has closed', async () => {
  const { tabs, browser, first } = await waitingBrowser();
  const read = vi.spyOn(browser.database, 'outboxes');
  async function readsInAMinute(): Promise<number> {
    read.mockClear();
    await tabs.pass(60_000);
    return read.mock.calls.length;
  }
  const ofFailover = await readsInAMinute();
  const [one, other] = [1, 2].map(() => first.pendingInOtherTabs.subscribe(() => undefined));
  one?.();
  one?.();
  expect((await readsInAMinute()) - ofFailover).toBeOneOf([2, 3]);
  other?.();
  expect(await readsInAMinute()).toBe(ofFailover);
  countsOf(first);
  first.close();
  expect(await readsInAMinute()).toBe(0);
});

test('a host that has no tabs counts none', async () => {
  const [group = expect.unreachable()] = (await new Tabs().gather(1, { outbox: true })).groups;
  expect(countsOf(group)).toEqual([0]);
});
