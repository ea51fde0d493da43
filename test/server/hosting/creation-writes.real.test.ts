import { expect, test } from 'vitest';
import { NodeServer } from '../../../src/server/node/node-server.ts';
import { list } from '../../host/tabs.ts';
import { guarded } from '../backend/backend-machines.ts';
import { type Mounted, mount } from '../mounted.ts';

test.each<[string, (server: Mounted) => Promise<unknown>]>([
  ['a backend', ({ flotilla }) => flotilla.open({ name: 'new', machine: list })],
  ['a backend, with access control,', ({ flotilla }) => flotilla.open({ name: 'new', machine: guarded })],
])('D17 %s creates a namespace and its group in at most 8 synced writes', async (_, create) => {
  const server = await mount();
  const { store } = server.flotilla instanceof NodeServer ? server.flotilla.namespaces : expect.unreachable();
  const before = store.syncs;
  await create(server);
  expect(store.syncs - before).toBeLessThanOrEqual(8);
});
