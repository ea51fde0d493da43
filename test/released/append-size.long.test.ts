/** Members with different values of `maxAppendBytes`, in one group with a member of the previous release. */
import { expect, test } from 'vitest';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { previous } from './archives.ts';
import { notesBy } from './server-groups.ts';
import { builds, openHost } from './virtual-hosts.ts';
import { lenient } from './lenient.ts';

const { today, [previous]: released } = builds;
const notes = lenient(notesBy(today.defineMachine));
const oldNotes = notesBy(released.defineMachine);
const largest = { maxAppendBytes: 1024 * 1024 };

test('each leader sends appends of its own size, which all members accept', async () => {
  const tabs = new Tabs();
  const small = await tabs.opened(openHost(tabs, 0, today).create(notes, signalingUrl, { maxAppendBytes: 1024 }));
  const old = await tabs.opened(openHost(tabs, 1, released).join(oldNotes, small.invite));
  const large = await tabs.opened(openHost(tabs, 2, today).join(notes, small.invite, largest));
  const groups = [small, old, large];
  await tabs.until(() => small.members.list.filter(({ kind }) => kind === 'voter').length === 3, 'three voters', 50);
  // The entries of the seal precede the first command, and are not counted.
  await tabs.outcome(small.propose('first'));
  const appends: number[] = [];
  for (const leader of groups) {
    await tabs.outcome(leader.members.transferLeadership(leader.memberId));
    await tabs.outcome(leader.barrier());
    const before = leader.metrics().traffic.sent.bulk.frames;
    await tabs.outcome(Promise.all(Array.from({ length: 12 }, () => leader.propose('x'.repeat(20_000)))));
    for (const group of groups) await tabs.outcome(group.barrier());
    appends.push((leader.metrics().traffic.sent.bulk.frames - before) / 2);
  }
  // One further append, without entries, announces the commit. Today's leaders also append their receipt.
  expect(appends).toEqual([12 + 2, 4 + 1, 1 + 2]);
  expect(groups.map(({ state }) => state.length)).toEqual([37, 37, 37]);
});

test('the largest append of tiny commands stays within the number of fields that the previous release decodes', async () => {
  const counter = {
    name: 'counter',
    initial: 0,
    apply: (sum: number, add: number) => ({ state: sum + add, result: 0 }),
  };
  const tabs = new Tabs();
  const leader = await tabs.opened(
    openHost(tabs, 0, today).create(lenient(today.defineMachine(counter)), signalingUrl, {
      ...largest,
      snapshots: { newcomersSkipLog: false },
    }),
  );
  await tabs.outcome(Promise.all(Array.from({ length: 9000 }, () => leader.propose(1))));
  const old = await tabs.opened(openHost(tabs, 1, released).join(released.defineMachine(counter), leader.invite));
  await tabs.outcome(old.barrier());
  expect(old.state).toBe(9000);
  expect(old.metrics().traffic.received.bulk.frames).toBeGreaterThanOrEqual(3);
});
