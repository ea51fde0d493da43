/** The previous release reads an outbox in which a `propose` was stored after the `submit` that follows it. */
import { expect, test } from 'vitest';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { hostId, keys, signalingUrl, Tabs } from '../host/tabs.ts';
import { previous } from './archives.ts';
import { notesBy } from './server-groups.ts';
import { builds, openHost } from './virtual-hosts.ts';
import { lenient } from './lenient.ts';

const { today, [previous]: released } = builds;
const notes = lenient(notesBy(today.defineMachine));
const options = { autopilot: false };

test.each([0, 60_000])('it applies each command once and in order, after a delay of %i ms', async (delayMs) => {
  const tabs = new Tabs();
  const leader = await tabs.opened(openHost(tabs, 0, today).create(notes, signalingUrl, options));
  tabs.databases[1] = Object.assign(new MemoryDatabase({ host: hostId(1), keys }), { durability: 'strict' });
  const host = openHost(tabs, 1, today);
  const writer = await tabs.opened(host.join(notes, leader.invite, options));
  await tabs.outcome(writer.propose('first'));

  // Either the commands or their results are still on their way when the page ends.
  tabs.delayMs = delayMs + 200;
  const propose = (text: string): void => void writer.propose(text).catch(() => undefined);
  const submit = (text: string): void => void writer.control.proposing.propose(text, {}, {}).catch(() => undefined);
  propose('a');
  await tabs.pass(20);
  submit('b');
  propose('c');
  submit('d');
  await tabs.pass(300);
  expect(writer.pending.map(({ isPersisted }) => isPersisted)).toEqual([true, true, true, true]);
  host.close();

  tabs.delayMs = 1;
  const old = await tabs.opened(
    openHost(tabs, 1, released).join(notesBy(released.defineMachine), leader.invite, options),
  );
  expect(await tabs.outcome(Promise.all(old.restored.map(({ settled }) => settled)))).toEqual([2, 3, 4, 5]);
  await tabs.outcome(leader.barrier());
  expect(leader.state).toEqual(['first', 'a', 'b', 'c', 'd']);
});
