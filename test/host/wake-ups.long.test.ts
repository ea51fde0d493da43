/** How often timers wake three pages whose groups are awake, but have no commands. */
import { expect, test } from 'vitest';
import { type Clock, scoped } from '../../src/clock.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { hostId, keys, list, signalingUrl, Tabs } from './tabs.ts';

test.each([1, 6])('three awake pages with %i groups have at most 20 timer wake-ups a second', async (groups) => {
  const tabs = new Tabs();
  let wakeUps = 0;
  const counted =
    (start: Clock['after']): Clock['after'] =>
    (milliseconds, callback) =>
      start(milliseconds, () => {
        wakeUps++;
        callback();
      });
  // The meshes use the shared clock, whose one-time timers also deliver the network's frames.
  tabs.clock.every = counted(tabs.clock.every.bind(tabs.clock));
  const clock = { ...scoped(tabs.clock), after: counted(tabs.clock.after.bind(tabs.clock)) };
  const open = (number: number) =>
    tabs.hostOn(new MemoryDatabase({ host: hostId(number), keys }), hostId(number), { clock });
  const first = open(0);
  const others = [open(1), open(2)];
  for (let i = 0; i < groups; i++) {
    const group = await tabs.opened(first.create(list, signalingUrl));
    for (const host of others) {
      const joined = await tabs.outcome(host.join(list, group.invite));
      await tabs.outcome(joined.propose('joined'));
    }
    await tabs.pass(130);
  }
  await tabs.pass(20_000);
  wakeUps = 0;
  await tabs.pass(20_000);
  expect(wakeUps / 20).toBeGreaterThan(5);
  expect(wakeUps / 20).toBeLessThanOrEqual(20);
});
