/** The option `earlyCommit` of `flotilla/node`, over a custom transport. */
import { createGroup, joinGroup } from 'flotilla/node';
import { expect, onTestFinished, test, vi } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { EarlyCommits } from '../../early-commits.ts';
import { list } from '../../host/tabs.ts';
import { closing, connect, newTransport } from './wires.ts';

/** Opens two voters. Only the follower gets the option. */
async function openPair(earlyCommit: boolean | undefined) {
  const common = { machine: list, autopilot: false } as const;
  const one = newTransport();
  const other = newTransport();
  connect(one, other);
  const leader = closing(await createGroup({ ...common, storage: 'memory', transport: one }));
  const database = new MemoryDatabase(await makeIdentity());
  const joining = { ...common, database, transport: other, invite: leader.invite, waiting: () => undefined };
  const follower = closing(await joinGroup({ ...joining, earlyCommit }));
  await leader.members.promote(follower.memberId);
  const early = new EarlyCommits();
  follower.on('trace', early.observe);
  const reopen = async (value: boolean | undefined) => closing(await joinGroup({ ...joining, earlyCommit: value }));
  return { leader, follower, early, reopen };
}

test('a member in Node commits early over a custom transport', async () => {
  const { leader, follower, early } = await openPair(undefined);
  await follower.propose('early');
  expect(early.count).toBeGreaterThan(0);
  expect((await leader.read()).value).toEqual(['early']);
});

test.each([true, false, undefined])(
  'an open group keeps `earlyCommit: %s`, and warns about another value',
  async (first) => {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
    onTestFinished(() => warn.mockRestore());
    const { early, reopen } = await openPair(first);
    await reopen(first ?? true);
    await reopen(undefined);
    expect(warn).not.toHaveBeenCalled();
    const again = await reopen(first === false);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('an open group keeps its first `earlyCommit`')]]);
    await again.propose('one');
    expect(early.offers > 0).toBe(first !== false);
  },
);
