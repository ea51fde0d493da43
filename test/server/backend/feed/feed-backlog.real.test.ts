/** A feed of `onOpen` catches up although nobody visits its namespace. */
import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { ServerOptions } from '../../../../src/server/index.ts';
import { NodeServer } from '../../../../src/server/node/node-server.ts';
import { temporaryFolder } from '../../hosting/fixture.ts';
import { metric, mount, type Mounted, polling } from '../../mounted.ts';
import { counter, name, Table } from './feed-fixture.ts';

type BeforeFeed = (signal: AbortSignal) => unknown;

async function start() {
  const table = new Table();
  const hook: { before: BeforeFeed } = { before: () => undefined };
  const settings = { closeAfterMs: 100, backup: { directory: temporaryFolder() } };
  const onOpen: ServerOptions['onOpen'] = async (_, signal) => {
    await hook.before(signal);
    await table.consume(await started, Infinity, { signal, resync: table.resync, resyncIfReplaced: true });
  };
  let started = mount({ ...settings, onOpen });
  const restart = async (hasOnOpen: boolean): Promise<Mounted> =>
    (started = (await started).restart({ ...settings, ...(hasOnOpen && { onOpen }) }));
  return { server: await started, table, hook, restart };
}

async function write({ flotilla }: Mounted): Promise<void> {
  const group = await flotilla.open({ name, machine: counter });
  await group.propose('item');
  group.close();
}

const namesOf = ({ flotilla }: Mounted): NodeServer['namespaces'] =>
  flotilla instanceof NodeServer ? flotilla.namespaces : expect.unreachable();
const untilIdle = (server: Mounted) => expect.poll(() => namesOf(server).find(name) === null, polling).toBe(true);

test('H8 runs onOpen again for a feed that first starts after its signal', async () => {
  const { server, table, hook } = await start();
  hook.before = async (signal) => {
    await once(signal, 'abort');
    hook.before = () => undefined;
  };
  await write(server);
  await table.until(1);
  await untilIdle(server);
});

test.each([true, false])(
  'H8 resyncs after the rollback of an idle namespace (by a server with onOpen: %s)',
  async (has) => {
    const { server, table, restart } = await start();
    await write(server);
    const path = await namesOf(server).use(name, ({ core }) =>
      core.deps.backups?.exportNow(core.groups[0]?.id ?? expect.unreachable()),
    );
    await write(server);
    await table.until(2);
    await untilIdle(server);
    const restoring = await restart(has);
    await restoring.flotilla.restore({ path: path ?? '' });
    const last = has ? restoring : await restart(true);
    await table.until(1);
    await untilIdle(last);
  },
);

test('H8 delivers what a server without onOpen has committed, and reports the feed while it fails', async () => {
  const { server, table, hook, restart } = await start();
  await write(server);
  await table.until(1);
  await untilIdle(server);
  await write(await restart(false));
  hook.before = () => Promise.reject(new Error('the table is missing'));
  const last = await restart(true);
  const readiness = (): Promise<unknown> => last.flotilla.readiness();
  await expect.poll(readiness, polling).toMatchObject({ status: 'feed-behind' });
  expect(await metric(last, 'server_lagging_feeds')).toBe(1);
  expect(await metric(last, 'server_failing_names')).toBe(1);
  hook.before = () => undefined;
  await table.until(2);
  await expect.poll(readiness, polling).toMatchObject({ status: 'ok' });
});

test('lets a namespace close while a feed outside onOpen is behind', async () => {
  const { server } = await start();
  await write(server);
  await new Table().consume(server, 1, { feed: 'nightly' });
  await write(server);
  await untilIdle(server);
  expect(server.log).toEqual([]);
});

test('resyncs in a namespace that was created again only with resyncIfReplaced', async () => {
  const { server, table } = await start();
  await write(server);
  await write(server);
  await table.until(2);
  const old = { after: table.cursor, feed: 'other' };
  await server.flotilla.delete({ name });
  await write(server);
  await table.until(1);
  expect(table.resyncs).toMatchObject([{ reason: 'RECOVERED', previous: old.after }]);
  for (const options of [{ resync: table.resync }, { resyncIfReplaced: true }]) {
    await expect(table.consume(server, 1, { ...old, ...options })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
});
