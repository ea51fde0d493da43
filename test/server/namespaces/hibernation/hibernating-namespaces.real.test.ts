/** Hibernation in Node, with real sockets and stores. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { hasPostgres } from '../../../../scripts/shared/postgres.ts';
import { compileServe, ServeProcess } from '../../../../scripts/shared/serve-process.ts';
import type { GroupStatus } from '../../../../src/group/status.ts';
import { decodeInvite } from '../../../../src/identity/invite.ts';
import { BackupFolder } from '../../../../src/server/hosting/backup/backup-folder.ts';
import { createServer, type FlotillaServer } from '../../../../src/server/index.ts';
import { nodePlatform } from '../../../../src/server/node/node-platform.ts';
import { NodeServer } from '../../../../src/server/node/node-server.ts';
import { visitor } from '../../../cli/server-process.ts';
import { list } from '../../../host/tabs.ts';
import { Deployment, metricOf } from '../../cluster/fixture.ts';
import { temporaryFolder } from '../../hosting/fixture.ts';
import { createInPage, metric, mount, polling } from '../../mounted.ts';
import { usePostgres } from '../../stores/postgres/fixture.ts';
import { board, hasRole, signIn, withAccounts } from '../account-fixture.ts';

const database = usePostgres();
const soon = { hibernateAfterMs: 200 };

const hibernates = (page: { status(): GroupStatus }): Promise<void> =>
  expect.poll(() => page.status().server?.isHibernating, polling).toBe(true);

const namesIn = async (flotilla: FlotillaServer): Promise<string[]> =>
  (await flotilla.groups()).map(({ name }) => name);

test.each(['board', ''])(
  'Z5 the namespace "%s" hibernates, and a command wakes it on the same sockets',
  async (name) => {
    const authorize = vi.fn((_: Request) => true);
    const server = await mount({ ...soon, authorize });
    const ann = await createInPage(server.flotilla.address(name));
    const ben = await (await visitor()).join(list, decodeInvite(ann.invite));
    await ben.barrier();
    const metrics = ['server_hibernating_names', 'server_open_groups', 'server_groups', 'signaling_connections'];
    for (const page of [ann, ben]) {
      await expect.poll(() => Promise.all(metrics.map((each) => metric(server, each))), polling).toEqual([1, 0, 1, 2]);
      await hibernates(page);
      await page.propose('woken');
    }
    await expect.poll(() => ann.state, polling).toEqual(['woken', 'woken']);
    expect(authorize.mock.calls.filter(([{ method }]) => method === 'GET')).toHaveLength(2);
    expect(server.log).toEqual([]);
  },
);

test('the socket of a page does not keep a hibernating namespace in memory', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const { flotilla } = await mount({ hibernateAfterMs: 1000 });
  const page = await createInPage(flotilla.address('board'));
  const { namespaces } = flotilla instanceof NodeServer ? flotilla : expect.unreachable();
  const groups = new WeakRef(namespaces.find('board')?.core.deps.groups ?? expect.unreachable());
  await hibernates(page);
  const isRetained = (): boolean => {
    collect();
    return groups.deref() !== undefined;
  };
  await expect.poll(isRetained, { interval: 500, timeout: 10_000 }).toBe(false);
});

test('`flotilla serve --hibernate-after` hibernates', async () => {
  await compileServe();
  const server = await ServeProcess.start('--data', temporaryFolder(), '--port', '0', '--hibernate-after', '0.2');
  onTestFinished(() => server.end('SIGKILL'));
  const page = await createInPage(server.address);
  await hibernates(page);
  expect(await page.propose('woken')).toBe(1);
});

test('`hibernateAfterMs` has the same range as at the edge', async () => {
  await expect(createServer({ hibernateAfterMs: 99 })).rejects.toThrow('at least 100 milliseconds');
});

test('Z3 after a restart, a group that hibernated continues without its pages', async () => {
  const server = await mount(soon);
  const page = await createInPage(server.flotilla.address('board'));
  await page.propose('before');
  await hibernates(page);
  await server.flotilla.close();
  await expect.poll(() => page.status().server?.isHibernating, polling).toBeUndefined();
  page.close();
  await using group = await (await server.restart()).flotilla.open({ name: 'board', machine: list });
  expect(await group.propose('after')).toBe(2);
});

test('G4 `disconnect` reaches a hibernating page, and an `authorize` that outlasts the next hibernation', async () => {
  let finish: (() => void) | undefined;
  const server = await mount({
    ...soon,
    closeAfterMs: 100,
    async authorize(request, ...rest) {
      if (request.headers.has('slow')) await new Promise<void>((resolve) => (finish = resolve));
      return withAccounts.authorize?.(request, ...rest);
    },
  });
  (await server.flotilla.open(board)).close();
  let token = 'editor:ann';
  const page = await signIn(server, () => token);
  await hibernates(page);
  const slow = new WebSocket(server.at('/sync/g/board'), { headers: { slow: '1', authorization: `Bearer ${token}` } });
  const first = new Promise((resolve) => slow.once('message', resolve));
  await expect.poll(() => finish, polling).toBeDefined();
  token = 'reader:ann';
  await server.flotilla.disconnect({ name: board.name, user: 'ann' });
  await hasRole(page, 'reader');
  await hibernates(page);
  finish?.();
  expect(String(await first)).toContain('must be authorized again');
});

test('G4 `disconnect` reaches an `authorize` that outlasts `closeAfterMs`, although no page is connected', async () => {
  let finish: (() => void) | undefined;
  const server = await mount({
    closeAfterMs: 100,
    async authorize() {
      await new Promise<void>((resolve) => (finish = resolve));
      return { user: 'ann', role: 'editor' };
    },
  });
  const { namespaces } = server.flotilla instanceof NodeServer ? server.flotilla : expect.unreachable();
  const slow = new WebSocket(server.at('/sync/g/board'));
  const first = new Promise((resolve) => slow.once('message', resolve));
  await expect.poll(() => finish, polling).toBeDefined();
  await server.flotilla.disconnect({ name: board.name, user: 'ann' });
  await namespaces.use('used-later', () => undefined);
  await expect.poll(() => namespaces.find('used-later') === null, polling).toBe(true);
  finish?.();
  expect(String(await first)).toContain('must be authorized again');
  await expect.poll(() => namespaces.find(board.name) === null, { interval: 500, timeout: 40_000 }).toBe(true);
});

test('`onOpen` ends when its namespace hibernates, and its feed continues after the wake-up', async () => {
  const signals: AbortSignal[] = [];
  const commands: unknown[] = [];
  let after: string | null = null;
  const { flotilla } = await mount({
    ...soon,
    async onOpen(name, signal): Promise<void> {
      signals.push(signal);
      for await (const change of flotilla.changes({ name, machine: list, feed: 'mirror', after })) {
        commands.push(change.command);
        after = change.cursor;
      }
    },
  });
  const page = await createInPage(flotilla.address('board'));
  for (const command of ['one', 'two']) {
    await page.propose(command);
    await hibernates(page);
    expect(signals.at(-1)?.aborted).toBe(true);
  }
  expect(commands).toEqual(['one', 'two']);
});

test.each(['board', ''])('Z9 a group in the namespace "%s" expires only after its last page has left', async (name) => {
  const onOpen = vi.fn();
  const { flotilla } = await mount({ ...soon, closeAfterMs: 100, forgetAfterMs: 500, onOpen });
  const page = await createInPage(flotilla.address(name));
  await hibernates(page);
  onOpen.mockClear();
  (await flotilla.open({ name: 'unused', machine: list })).close();
  await expect.poll(() => namesIn(flotilla), polling).toEqual([name]);
  expect(onOpen).not.toHaveBeenCalledWith(name, expect.anything());
  page.close();
  await expect.poll(() => namesIn(flotilla), polling).toEqual([]);
});

test('Z9 the empty namespace is backed up while it hibernates', async () => {
  const directory = temporaryFolder();
  const { flotilla } = await mount({ ...soon, backup: { directory, everyMs: 5000 } });
  const page = await createInPage(flotilla.address());
  await hibernates(page);
  const folder = new BackupFolder(nodePlatform().files, directory);
  const count = async (): Promise<number> => (await folder.groups()).get(page.id)?.length ?? 0;
  await expect.poll(count, polling).toBeGreaterThan(await count());
});

describe.skipIf(!hasPostgres)('on PostgreSQL', () => {
  const options = { ...soon, closeAfterMs: 100 };

  async function write({ flotilla }: { readonly flotilla: FlotillaServer }, command: string): Promise<void> {
    await using group = await flotilla.open({ name: 'board', machine: list });
    await group.propose(command);
  }

  test('Z8 the owner keeps a namespace for local and forwarded pages until it shuts down or they leave', async () => {
    const deployment = await Deployment.open(database());
    const owner = await deployment.start(options);
    const direct = await createInPage(owner.flotilla.address('board'));
    const other = await deployment.start(options);
    const forwarded = await (await visitor()).join(list, decodeInvite(direct.invite));
    await hibernates(forwarded);
    await write(other, 'one');
    await expect.poll(() => [direct.state, forwarded.state], polling).toEqual([['one'], ['one']]);
    await expect.poll(() => metricOf(owner, 'hibernating_names'), polling).toBe(1);

    await owner.flotilla.close();
    await write(other, 'two');
    await expect.poll(() => [direct.state.length, forwarded.state.length], polling).toEqual([2, 2]);
    await hibernates(direct);
    for (const page of [direct, forwarded]) page.close();
    const owned = `SELECT 1 FROM "${deployment.schema}".flotilla_names WHERE process IS NOT NULL`;
    await expect.poll(async () => (await deployment.pool.query(owned)).rowCount, polling).toBe(0);
    expect(await other.flotilla.groups()).toMatchObject([{ status: 'idle' }]);
  });

  test('Z8 an owner that loses a hibernating namespace disconnects its pages', async () => {
    const deployment = await Deployment.open(database());
    const owner = await deployment.start(options);
    const page = await createInPage(owner.flotilla.address('board'));
    const other = await deployment.start(options);
    await hibernates(page);
    await deployment.pool.query(`UPDATE "${deployment.schema}".flotilla_names SET process = NULL, token = NULL`);
    await write(other, 'one');
    await expect.poll(() => page.state, polling).toEqual(['one']);
  });
});
