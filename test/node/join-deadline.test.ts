/** How long `joinGroup` in Node waits for the state without a `waiting` callback. */
import { expect, test } from 'vitest';
import { decodeInvite } from '../../src/identity/invite.ts';
import { joinDeadline } from '../../src/node/join-deadline.ts';
import { list, signalingUrl, Tabs } from '../host/tabs.ts';

test('the deadline does not pass while the state is being downloaded, and passes once its sender has left', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const settings = { snapshots: { entries: 20, bytes: 1e9 }, raft: { trailingEntries: 0, snapshotWindowBytes: 1 } };
  const first = await tabs.opened(host.create(list, signalingUrl, { settings }));
  await tabs.outcome(Promise.all(Array.from({ length: 20 }, () => first.propose('x'.repeat(200_000)))));
  await tabs.until(() => first.metrics().counters.snapshotsTaken > 0, 'a snapshot');
  tabs.delayMs = 300;
  const second = await tabs.opened(tabs.open(1).join(list, decodeInvite(first.invite)));
  let hasPassed = false;
  const sleep = (ms: number): Promise<void> => new Promise((resolve) => tabs.clock.after(ms, resolve));
  const deadline = joinDeadline(second, sleep).then(() => (hasPassed = true));
  const end = tabs.clock.now() + 25_000;
  await tabs.until(() => tabs.clock.now() > end, 'two periods', 100);
  expect([hasPassed, second.status().cause?.kind]).toEqual([false, 'loading']);
  host.close();
  await tabs.outcome(deadline, 100);
  expect(tabs.clock.now()).toBeLessThan(end + 10_000);
});
