/** C18: today's code continues the group time that 0.5.0 has saved, and shares it with the previous release. */
import { assert, expect, onTestFinished, test } from 'vitest';
import type { ApplyContext, GroupId } from '../../src/index.ts';
import { LevelDatabase } from '../../src/node/index.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { timers } from '../machine/timers.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { extract, madeBy } from './archives.ts';
import { builds, mixedPairs, openHost } from './virtual-hosts.ts';

const made = madeBy('b5a8a54a') as { readonly timers: { readonly id: GroupId; readonly elapsedMs: number } };

test('continues the group time in a store of b5a8a54a', async () => {
  const folder = temporaryFolder();
  extract('b5a8a54a', 'clients.br', folder);
  const database = await LevelDatabase.open(folder);
  onTestFinished(() => database.close());
  const record = await database.group(made.timers.id);
  assert(record?.idleTime);
  const tabs = new Tabs();
  const host = tabs.hostOn(database, database.host, {});
  onTestFinished(() => host.close());
  const group = await tabs.opened(host.open(timers, record));
  // No virtual time passes, so the new timer starts at the saved time.
  await tabs.outcome(group.propose({ id: 'today', inMs: 60_000 }), 0);
  const savedTime = record.idleTime.lastTime + made.timers.elapsedMs;
  expect(group.state.running).toMatchObject([{ id: 'pending' }, { id: 'today', at: savedTime + 60_000 }]);
});

/** Each command returns the group time since the previous one. */
const stopwatch = {
  name: 'stopwatch',
  initial: 0,
  apply: (last: number, _: null, { time }: ApplyContext) => ({ state: time, result: time - last }),
};

test.each(mixedPairs)(
  'a leader of %s continues the time that a follower of %s has measured',
  async (ofLeader, ofFollower) => {
    const tabs = new Tabs();
    const options = { autopilot: false };
    const machineOf = (name: keyof typeof builds) => builds[name].defineMachine(stopwatch);
    const host = openHost(tabs, 0, builds[ofLeader]);
    const created = await tabs.opened(host.create(machineOf(ofLeader), signalingUrl, options));
    const { invite } = created;
    const join = (number: number, name: keyof typeof builds) =>
      tabs.opened(openHost(tabs, number, builds[name]).join(machineOf(name), invite, options));
    const follower = await join(1, ofFollower);
    await tabs.outcome(follower.propose(null), 1);
    // The follower measures from its receipt, which is the last entry.
    await tabs.pass(2000);
    host.close();
    await tabs.pass(60_000);

    const leader = await join(0, ofLeader);
    await tabs.outcome(follower.barrier(), 1);
    await tabs.pass(3000);
    expect(await tabs.outcome(leader.propose(null))).toBeGreaterThan(60_000);
  },
);
