/** The hosting Worker replaces the Worker of the previous release, and is rolled back to it, in workerd. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../src/index.ts';
import * as today from '../../src/node/index.ts';
import { startWorker, workerEntry } from '../server/edge/hosting.ts';
import { list, listBy } from '../server/edge/machines.ts';
import type { List } from '../server/edge/pages.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { extract, releasesSince } from './archives.ts';
import { released, releasedEntry } from './released-code.ts';
import { notesBy } from './server-groups.ts';

const patient = { timeoutMs: 40_000 };

async function opened(opening: Promise<List>): Promise<List> {
  const group = await opening;
  onTestFinished(() => group.close());
  return group;
}

test('keeps a room, a link and a released page through a deployment, a rollback and a redeployment', async () => {
  const signalingEntry = workerEntry('', 'signalingWorker', releasedEntry('server/edge/signaling/index.js'));
  const hostingEntry = workerEntry();
  const workerd = await startWorker(signalingEntry);
  const room = { name: 'kitchen', password: 'a long password for the kitchen' };
  const old = { machine: listBy(released.defineMachine), signaling: workerd.at('/signaling').replace('http', 'ws') };
  const oldPage = await opened(released.openRoom({ ...room, ...old, directory: temporaryFolder() }));
  const { invite } = oldPage;
  await oldPage.propose('before');

  await workerd.deploy(hostingEntry);
  const server = await workerd.address('/signaling');
  const page = await opened(
    today.joinGroup({ machine: list, invite, server, iceServers: [], directory: temporaryFolder() }),
  );
  const isLedByServer = (): boolean => ![null, page.memberId, oldPage.memberId].includes(page.status().member.leader);
  await expect.poll(isLedByServer).toBe(true);
  await oldPage.propose('hosted', patient);

  await workerd.deploy(signalingEntry);
  await expect.poll(() => page.status().cause?.kind).toBe('not-hosted');
  await expect.poll(() => page.status().noLeader).toContain('does not host groups');
  const pending = page.propose('rolled back', patient);
  await workerd.deploy(hostingEntry);
  await pending;
  await oldPage.propose('redeployed', patient);
  page.close();
  oldPage.close();

  const byName = await opened(released.openRoom({ ...room, ...old, directory: temporaryFolder() }));
  const byLink = await opened(released.joinGroup({ ...old, invite, directory: temporaryFolder() }));
  for (const newcomer of [byName, byLink]) {
    await newcomer.barrier();
    expect(newcomer.state).toEqual(['before', 'hosted', 'rolled back', 'redeployed']);
  }
}, 120_000);

test("the released hosting Worker and today's continue each other's group, under pages of both", async () => {
  const releasedWorker = workerEntry('', 'hostingWorker', releasedEntry('server/edge/index.js'));
  const workerd = await startWorker(releasedWorker);
  const common = {
    server: await workerd.address('/signaling'),
    storage: 'memory',
    iceServers: [],
    earlyCommit: true,
  } as const;
  const old = { ...common, machine: listBy(released.defineMachine) };
  const oldPage = await opened(released.createGroup(old));
  await expect.poll(() => ![null, oldPage.memberId].includes(oldPage.status().member.leader)).toBe(true);
  const { invite } = oldPage;
  await oldPage.propose('before');

  await workerd.deploy(workerEntry());
  const page = await opened(today.joinGroup({ ...common, machine: list, invite }));
  for (const each of [oldPage, page]) await each.propose('updated', patient);
  await workerd.deploy(releasedWorker);
  for (const each of [oldPage, page]) await each.propose('rolled back', patient);
  for (const each of [oldPage, page]) each.close();

  const newcomer = await opened(released.joinGroup({ ...old, invite }));
  await newcomer.barrier();
  expect(newcomer.state).toEqual(['before', 'updated', 'updated', 'rolled back', 'rolled back']);
}, 120_000);

test.each(releasesSince('03f91977'))(
  'continues the group in the storage of a hosting Worker of %s',
  async (release) => {
    const folder = temporaryFolder();
    extract(release, 'objects.br', folder);
    const prepare = (data: string): void => cpSync(join(folder, 'data'), data, { recursive: true });
    // The Worker's name is a part of the path of its objects.
    const workerd = await startWorker(workerEntry(), { prepare, config: { name: 'counter' } });
    const place = { invite: readFileSync(join(folder, 'invite'), 'utf8'), server: await workerd.address('/signaling') };
    const page = await today.joinGroup({
      ...place,
      iceServers: [],
      machine: notesBy(defineMachine),
      storage: 'memory',
    });
    onTestFinished(() => page.close());
    await page.propose('today', patient);
    expect(page.state).toEqual(['one', 'two', 'three', 'today']);
  },
  120_000,
);
