/** The server of the previous release hosts current pages, and today's server continues its data and its backup. */
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { type GroupId, Table } from '../../src/index.ts';
import type { FlotillaServer } from '../../src/server/index.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { polling } from '../server/mounted.ts';
import { extract, madeBy } from './archives.ts';
import { asJson, bookingRules, recordedZone } from './bookings.ts';
import { closedAfterTest, serve, today } from './proxied-server.ts';
import { released } from './released-code.ts';
import type { Package } from './released-package.ts';
import { lenient } from './lenient.ts';

const made = (madeBy('fbf8df9a') as { readonly server: { readonly id: GroupId; readonly state: object } }).server;
const options = { keepVote: true, log: () => undefined };

beforeEach(() => {
  vi.stubEnv('TZ', recordedZone);
  onTestFinished(() => void vi.unstubAllEnvs());
});

function unpack(path: 'data' | 'backups'): string {
  const folder = temporaryFolder();
  extract('fbf8df9a', 'server.br', folder);
  return join(folder, path);
}

const machineOf = (build: Package) =>
  lenient(build.defineMachine(bookingRules(build === today ? Table : released.Table)));

/** Checks the stored state in the backend and in a page of each build, and that all three then write together. */
async function expectShared(flotilla: FlotillaServer, build: Package): Promise<void> {
  const backend = await closedAfterTest(flotilla.open({ name: 'bookings', machine: machineOf(build) }));
  const groups = [backend];
  for (const pages of [released, today])
    groups.push(
      await closedAfterTest(pages.joinGroup({ machine: machineOf(pages), invite: backend.invite, storage: 'memory' })),
    );
  for (const group of groups) {
    await group.barrier();
    expect([group.id, asJson(group.state)]).toEqual([made.id, made.state]);
  }
  for (const group of groups) await group.propose({ op: 'vote', option: 0 });
  for (const group of groups)
    await expect.poll(() => asJson(group.state), polling).toEqual({ ...made.state, votes: { bytes: [4, 2, 1] } });
}

test.each([
  ["today's", today],
  ['the released', released],
])('%s server continues the directory of 1.0.0-rc.2, for pages of both', async (_, build) => {
  await expectShared(await serve(build, { ...options, store: { directory: unpack('data') } }), build);
});

test("C35 today's backend seals a group of 1.0.0-rc.2 that no page has open, and keeps its state", async () => {
  const flotilla = await serve(today, { ...options, store: { directory: unpack('data') } });
  const machine = today.defineMachine(bookingRules(Table));
  const backend = await closedAfterTest(flotilla.open({ name: 'bookings', machine }));
  await expect.poll(() => backend.region?.timeZone, polling).toBe(recordedZone);
  const { invite } = backend;
  const page = await closedAfterTest(today.joinGroup({ machine, invite, storage: 'memory' }));
  await page.barrier();
  for (const group of [backend, page]) expect(asJson(group.state)).toEqual(made.state);
});

test('the backup folder of 1.0.0-rc.2 restores the same state', async () => {
  const path = unpack('backups');
  const flotilla = await serve(today, {
    ...options,
    store: { directory: temporaryFolder() },
    backup: { directory: path },
  });
  await flotilla.restore({ path });
  await flotilla.recover({ id: made.id });
  await expectShared(flotilla, today);
});

test('C45 the released server backs up, restores and recovers a strict group, which stays strict', async () => {
  const machine = today.defineMachine({
    name: 'powers',
    initial: [] as readonly number[],
    // The portable functions look different from the built-in ones.
    apply: (powers, exponent: number) => ({
      state: [...powers, Math.pow(10, exponent)],
      result: !String(Math.pow).includes('native code'),
    }),
  });
  const store = { directory: temporaryFolder() };
  const path = temporaryFolder();
  const first = await serve(today, { ...options, store });
  const backend = await first.open({ name: 'powers', machine });
  const { id, invite } = backend;
  await backend.propose(1);
  await first.close();
  const write = async (exponent: number): Promise<unknown> => {
    const page = await closedAfterTest(today.joinGroup({ machine, invite, storage: 'memory', guest: true }));
    return [await page.propose(exponent), page.state];
  };

  const second = await serve(released, { ...options, store, backup: { directory: path } });
  expect(await write(2)).toEqual([true, [10, 100]]);
  await second.close();

  const third = await serve(released, {
    ...options,
    store: { directory: temporaryFolder() },
    backup: { directory: path },
  });
  await third.restore({ path });
  await third.recover({ id });
  expect(await write(3)).toEqual([true, [10, 100, 1000]]);
});
