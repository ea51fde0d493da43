/** V11 beside a voter of release 0.5.0, which resigns but sends no notices. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import type * as Features from '../../src/features/index.ts';
import type { Host } from '../../src/host/host.ts';
import { resignVotes } from '../../src/host/signing-out.ts';
import type { defineMachine } from '../../src/machine/reducer.ts';
import { Team } from '../host/team.ts';
import { unpackModules } from './released-package.ts';

const source = unpackModules('b5a8a54a');
const load = (path: string): Promise<unknown> => import(pathToFileURL(join(source, path)).href);
const released = {
  ...((await load('../chunks/base-CQ93lDr-.js')) as { Host: typeof Host }),
  ...((await load('../chunks/features-BikScvlZ.js')) as typeof Features),
  ...((await load('index.js')) as { defineMachine: typeof defineMachine }),
};
const list = released.defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
});
const autopilot = { minVoters: 3 };

/** Two of three voters have the last command. Browser 1 runs the release. */
async function meet() {
  const team = await Team.meet(3, autopilot);
  team.page(1).host.close();
  const database = team.databases[1] ?? expect.fail();
  const host = new released.Host({
    database,
    clock: team.clock,
    features: released.features,
    connector: team.network.connector(database.host, 8),
    fillRandom: (bytes) => bytes.fill(7),
    idle: () => undefined,
    release: () => undefined,
  });
  const old = await team.opened(host.join(list, team.page(0).group.invite, { autopilot }));
  await team.pass(1000);
  await team.leave(2);
  await team.write(0);
  const { member } = host.internals().groups.get(old.id)?.replicas.networked ?? expect.fail();
  // The release does not export the steps of `signOut`. This one is all that reaches a peer.
  const resign = () =>
    member.components.driver.react(() => member.components.peerServices.autopilot.resignations.resign());
  return { team, old, resign };
}

test('V11 a 0.5.0 voter whose link breaks right after it resigns may return', async () => {
  const { team, old, resign } = await meet();
  resign();
  await team.pass(100);
  team.network.disconnect(team.databases[0]?.host ?? expect.fail(), team.databases[1]?.host ?? expect.fail());
  await team.pass(100);
  expect(team.page(0).group.status().quorum.missing).toContain(old.memberId);
});

test.each([
  [0, { copies: 1, absent: 1, losses: ['data'] }],
  [3000, { copies: 1, absent: 2, losses: ['data'] }],
  [11_000, { copies: 2, absent: 2, losses: [] }],
])('V11 a 0.5.0 voter that closes %d ms after resigning leaves %j', async (delayMs, expected) => {
  const { team, old, resign } = await meet();
  resign();
  await team.pass(delayMs);
  old.close();
  await team.pass(11_000);
  await team.visit(0);
  const { copies, absent } = team.page(0).group.status();
  const losses = (await team.losses(0)).map(({ vote = 'data' }) => vote);
  expect({ copies, absent: absent.length, losses }).toEqual(expected);
});

test('V11 a 0.5.0 voter that is still there after a reload of its peer is a copy', async () => {
  const { team, resign } = await meet();
  resign();
  await team.pass(100);
  await team.visit(0);
  expect(await team.losses(0)).toEqual([]);
});

test('V11 a sign-out does not wait for a confirmation from 0.5.0, which continues afterwards', async () => {
  const { team, old } = await meet();
  await team.visit(2);
  await team.until(() => resignVotes(team.page(0).host, team.target).length === 0, 'the handover');
  await team.discard(0);
  expect(await team.outcome(old.propose('later'))).toBe(3);
});
