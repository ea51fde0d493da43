/** A server keeps its groups at shutdown, and those that follow its clock also above the size limit. */
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster, type VirtualServerOptions } from '../../../toolkit/testing/index.ts';
import { fullTier } from '../../cases.ts';

const rules = {
  name: 'text',
  initial: '',
  apply: (_: string, text: string) => ({ state: text, result: null }),
};
const plain = defineMachine(rules);
const scheduled = defineMachine({ ...rules, due: () => null });
const controlled = defineMachine({ ...rules, may: 'editor', due: () => null });

async function start(machine: typeof plain, server: VirtualServerOptions = {}) {
  const cluster = await openCluster({ machine, members: 1, server: { log: () => undefined, ...server } });
  onTestFinished(() => cluster.close());
  const [page] = cluster.members;
  if (page === undefined) throw new Error('the cluster needs a member');
  const untilVoter = (): Promise<unknown> =>
    cluster.until('the page votes under the server', ({ member, server: hosting }) => {
      const voters = member.members.filter(({ kind, connected }) => kind === 'voter' && connected);
      return hosting?.isHosted === true && member.role === 'follower' && voters.length === 2;
    });
  const writeInBackend = (): Promise<null> =>
    cluster.server.run(async (flotilla) => {
      await using group = await flotilla.open({ name: 'test', machine });
      return await group.propose('from the backend');
    });
  await untilVoter();
  return { cluster, page, untilVoter, writeInBackend };
}

test.for([
  ['neither `due` nor `serverTime`', plain, {}],
  ['`due`', scheduled, {}],
  ['`due` and `may`', controlled, {}],
  ['`due` that the restarted backend has not opened', scheduled, { machines: () => null }],
  ['`serverTime`', plain, { serverTime: true }],
] as const)('C16 a group with %s needs no page after a restart', async ([, machine, server]) => {
  const { cluster, page, untilVoter, writeInBackend } = await start(machine, server);
  await cluster.server.stop();
  await expect(page.propose('alone', { timeoutMs: 3000 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  await cluster.heal();
  await untilVoter();
  await cluster.server.stop();
  await page.close();
  await cluster.heal();
  expect(await writeInBackend()).toBeNull();
});

test.for([
  ['`keepVote: false`', plain, { keepVote: false }],
  ['`due` and `keepVote: false`', scheduled, { keepVote: false }],
  ['`serverTime` and `keepVote: false`', plain, { serverTime: true, keepVote: false }],
] as const)('a group with %s is handed over at shutdown', async ([, machine, server]) => {
  const { cluster, page } = await start(machine, server);
  await cluster.server.stop();
  expect(await page.propose('alone')).toBeNull();
});

test('C16 a group above the size limit stays with the server, and can shrink', fullTier, async () => {
  const log: unknown[] = [];
  const server = { maxGroupBytes: 60_000, log: (event: unknown) => log.push(event) };
  const { cluster, page, writeInBackend } = await start(scheduled, server);
  const roles = new Set<string>();
  page.group.on('status', ({ member }) => roles.add(member.role));
  await page.propose('x'.repeat(100_000));
  await cluster.advance(20_000);
  expect(JSON.stringify(log)).toContain('its commands are delayed');
  const shrunk = page.group.propose('small', { timeoutMs: Infinity });
  await cluster.advance(150_000);
  await cluster.wait(shrunk);
  expect(roles).not.toContain('leader');
  // The server now knows of `due` only from a snapshot.
  await cluster.server.stop();
  await page.close();
  await cluster.heal();
  expect(await writeInBackend()).toBeNull();
});
