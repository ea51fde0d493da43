/** A split between today's code and the previous release. */
import { expect, test } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { forceNewGeneration } from '../../src/features/recovery/new-generation.ts';
import { listCalled, type List, signalingUrl, Tabs } from '../host/tabs.ts';
import { previous } from './archives.ts';
import { builds, openHost } from './virtual-hosts.ts';
import { lenient } from './lenient.ts';

test('M25 a host yields to a survivor of the previous release, which can also open its store afterwards', async () => {
  const tabs = new Tabs();
  const list = lenient(listCalled('list'));
  const hosts = [tabs.open(0), tabs.open(1)] as const;
  const founder = await tabs.opened(hosts[0].create(list, signalingUrl));
  const { id, invite } = founder;
  await tabs.opened(hosts[1].join(list, invite));
  await tabs.until(() => founder.members.list.length === 2, 'two members');
  await tabs.outcome(founder.propose('shared'));
  await tabs.pass(1000);
  for (const host of hosts) host.close();
  // The greater id survives. These bytes give ids that begin with "_" and "A".
  for (const [number, byte] of [255, 0].entries()) {
    const database = tabs.databases[number] ?? expect.fail();
    const record = (await database.group(id)) ?? expect.fail();
    let calls = 0;
    await forceNewGeneration(database, record, (length) => new Uint8Array(length).fill(byte).fill(calls++, 1, 2));
  }
  const open = (host: Host): Promise<List> => tabs.opened(host.join(list, invite));
  const old = await open(openHost(tabs, 0, builds[previous]));
  const host = openHost(tabs, 1, builds.today);
  const current = await open(host);
  await tabs.outcome(Promise.all([old.propose('old'), current.propose('current')]));
  await tabs.until(() => current.split?.isSurvivor === false, 'the split');
  await tabs.outcome(current.yieldToSurvivor());
  host.close();

  // The deployment is rolled back before the host has joined the survivor.
  const rolledBack = await open(openHost(tabs, 1, builds[previous]));
  const lost = new Promise((resolve) => rolledBack.on('conflict', ({ cause }) => resolve(cause)));
  expect(await tabs.outcome(lost)).toMatchObject([{ command: 'current' }]);
  await tabs.outcome(rolledBack.propose('together'));
  await tabs.until(() => old.state.length === 3, 'replication');
  expect([old.state, rolledBack.state]).toEqual([
    ['shared', 'old', 'together'],
    ['shared', 'old', 'together'],
  ]);
});
