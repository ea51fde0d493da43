/** What a server's snapshot threshold means for newcomers, change feeds, backups and recoveries. */
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine, exportStore } from '../../src/index.ts';
import { openRoom } from '../../src/node/index.ts';
import type { ServerOptions } from '../../src/server/index.ts';
import { NodeServer } from '../../src/server/node/node-server.ts';
import { runToEnd, ServerProcess } from '../cli/server-process.ts';
import { count, counter, name, type Page, Table } from './backend/feed/feed-fixture.ts';
import { temporaryFolder } from './hosting/fixture.ts';
import { mount, type Mounted, polling } from './mounted.ts';
import { newBrowser, withAccounts } from './namespaces/account-fixture.ts';

vi.setConfig({ testTimeout: 180_000 });

const snapshotThreshold = 20;
const usual: ServerOptions = { keepVote: true };
const compacting: ServerOptions = { ...usual, snapshotThreshold };
const accounts: ServerOptions = { ...usual, ...withAccounts };
const compactingAccounts: ServerOptions = { ...accounts, snapshotThreshold };

/** These tests learn from a newcomer how much of the log the server has. */
const withLog = { snapshots: { newcomersSkipLog: false } };

type Server = Mounted | ServerProcess;
type PageOptions = Partial<Parameters<typeof openRoom<number, string, number>>[0]>;

/** The browsers of a merge have the default options. */
async function browserOf(user: string): Promise<PageOptions> {
  return { database: await newBrowser(), token: () => `editor:${user}`, snapshots: {} };
}

/** Opens the group, by default in a new browser. */
async function open(server: Server, options: PageOptions = {}): Promise<Page> {
  const page = await openRoom({
    name,
    machine: counter,
    database: await newBrowser(),
    server: 'flotilla' in server ? server.flotilla.address(name) : server.address,
    iceTransportPolicy: 'relay',
    ...withLog,
    ...options,
  });
  onTestFinished(() => page.close());
  return page;
}

/** Waits until the server leads, and proposes commands one at a time. */
async function write(page: Page, commands: number): Promise<Page> {
  const following = { role: 'follower', leader: expect.any(String) as unknown };
  await expect.poll(() => page.status().member, polling).toMatchObject(following);
  for (let i = 0; i < commands; i++) await page.propose('order');
  return page;
}

/** Returns how many commands a newcomer applies to reach `state`. */
async function replayed(server: Server, state: number): Promise<number> {
  const apply = vi.fn(count);
  const page = await open(server, { machine: defineMachine({ name: counter.name, initial: 0, apply }) });
  expect((await page.read()).value).toBe(state);
  page.close();
  return new Set(apply.mock.calls.map(([before]) => before)).size;
}

const untilCompacted = (server: Server, state: number): Promise<void> =>
  expect.poll(() => replayed(server, state), polling).toBeLessThan(snapshotThreshold);
const untilRecovered = (page: Page): Promise<void> =>
  expect.poll(() => page.status().stopped?.code, polling).toBe('RECOVERED');
const firstCommandOf = (page: Page): Promise<unknown> => page.commands({ from: 1 })[Symbol.asyncIterator]().next();
const backupsIn = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.flotilla'));
const lossesIn = ({ log }: Mounted): string[] =>
  log.filter(({ subject }) => subject.startsWith('lost commands')).map(({ problem }) => problem ?? '');

test('a newcomer to flotilla serve applies fewer commands than --snapshot-threshold', async () => {
  const server = await ServerProcess.start(temporaryFolder(), '--snapshot-threshold', String(snapshotThreshold));
  const writer = await write(await open(server), 50);
  await untilCompacted(server, 50);
  const newcomer = await write(await open(server), 1);
  await expect(firstCommandOf(newcomer)).rejects.toMatchObject({ code: 'COMPACTED' });
  expect(await firstCommandOf(writer)).toMatchObject({ value: { result: 1 } });
});

test.each([0, 1.5])('refuses a threshold of %s', async (value) => {
  const message = 'must be a whole number of at least 1';
  await expect(mount({ snapshotThreshold: value })).rejects.toThrow(`snapshotThreshold ${message}`);
  const { status, output } = await runToEnd('--data', temporaryFolder(), '--snapshot-threshold', String(value));
  expect(status).toBe(2);
  expect(output).toContain(message);
});

test('the threshold can be turned on and off for an existing directory', async () => {
  let server = await mount(usual);
  const page = await write(await open(server), 50);
  expect(await replayed(server, 50)).toBe(50);
  server = await server.restart(compacting);
  await untilCompacted(server, 50);
  server = await server.restart(usual);
  await write(page, 50);
  expect(await replayed(server, 100)).toBe(50);
});

test('with access control, a tenth of the threshold applies', async () => {
  const server = await mount({ ...usual, snapshotThreshold: 10 * snapshotThreshold });
  const machine = defineMachine({ name: counter.name, initial: 0, may: 'editor', apply: count });
  const page = await write(await open(server, { machine }), 1);
  const early = await open(server, { machine });
  expect(await firstCommandOf(early)).toMatchObject({ value: { result: 1 } });
  early.close();
  await write(page, 69);
  await vi.waitFor(async () => {
    const newcomer = await open(server, { machine });
    expect((await newcomer.read()).value).toBe(70);
    await expect(firstCommandOf(newcomer)).rejects.toMatchObject({ code: 'COMPACTED' });
  }, polling);
});

test('a lagging change feed delays compaction and misses nothing, and a late one must resync', async () => {
  const server = await mount(compacting);
  const page = await write(await open(server), 1);
  const table = new Table();
  await table.consume(server, 1);
  await write(page, 49);
  expect(await replayed(server, 50)).toBe(50);
  table.follow(server);
  await table.until(50);
  await untilCompacted(server, 50);
  await expect(new Table().consume(server, 50, { feed: 'late' })).rejects.toMatchObject({ code: 'COMPACTED' });
});

test('a backup of a compacted group restores it without any browser, also without the option', async () => {
  let server = await mount(compacting);
  const page = await write(await open(server), 50);
  await untilCompacted(server, 50);
  page.close();
  const backup = { directory: temporaryFolder() };
  server = await server.restart({ ...compacting, backup });
  await expect.poll(() => backupsIn(backup.directory), polling).not.toEqual([]);
  server = await server.restart({ ...usual, backup, store: { directory: temporaryFolder() } });
  await server.flotilla.restore({ path: backup.directory });
  const group = await server.flotilla.open({ name, machine: counter });
  expect(await group.propose('next', { timeoutMs: 90_000 })).toBe(51);
});

test('a group can be rolled back to a file from before the compaction', async () => {
  const server = await mount(compacting);
  const database = await newBrowser();
  const page = await write(await open(server, { database }), 3);
  const path = join(temporaryFolder(), 'early.flotilla');
  writeFileSync(path, new Uint8Array(await (await exportStore(database, page.id)).arrayBuffer()));
  await write(page, 47);
  await untilCompacted(server, 50);
  await server.flotilla.restore({ path });
  await untilRecovered(page);
  expect(await replayed(server, 3)).toBe(3);
  expect(lossesIn(server).join()).toContain('#4-50');
});

/**
 * Writes `before` commands that a rollback of the store undoes, then `after` more, and recovers the group.
 * @param witness which browser brings the first history back: its writer, or one that joined at its end
 */
async function mergeFork(options: ServerOptions, before: number, after: number, witness: 'writer' | 'newcomer') {
  let server = await mount(options);
  const { id } = await server.flotilla.open({ name, machine: counter });
  await server.flotilla.close();
  const directory = temporaryFolder();
  cpSync(server.directory, directory, { recursive: true });

  server = await server.restart();
  const browsers = { writer: await browserOf('ann'), newcomer: await browserOf('ben') };
  // A server compacts with a page's snapshot, which waits for its receipt.
  async function writeAndLeave(browser: PageOptions, commands: number): Promise<void> {
    const page = await write(await open(server, browser), commands);
    const { flotilla } = server;
    const database = flotilla instanceof NodeServer ? flotilla.namespaces.find(name)?.core.deps.database : undefined;
    const compactedTo = async () => (await database?.committed(id))?.state.start.index;
    if (commands > 2 * (options.snapshotThreshold ?? Infinity))
      await expect.poll(compactedTo, polling).toBeGreaterThanOrEqual(snapshotThreshold);
    page.close();
  }
  await writeAndLeave(browsers.writer, before);
  if (witness === 'newcomer') await writeAndLeave(browsers.newcomer, 1);

  server = await server.restart({ ...options, store: { directory } });
  await writeAndLeave(await browserOf('cy'), after);
  const page = await open(server, browsers[witness]);
  await expect.poll(() => page.status().server?.problem ?? '', polling).toContain('rolled back');
  await server.flotilla.recover({ id });
  await untilRecovered(page);
  const { value } = await (await open(server, browsers[witness])).read();
  return { value, losses: lossesIn(server) };
}

test('a merge keeps every command if a browser has its log since the fork', async () => {
  expect(await mergeFork(compactingAccounts, 70, 60, 'writer')).toEqual({ value: 130, losses: [] });
});

test("a merge keeps every command if the server has compacted beyond the end of the browser's log", async () => {
  expect(await mergeFork(compactingAccounts, 3, 60, 'writer')).toEqual({ value: 63, losses: [] });
});

test('a merge keeps every command if the server has not compacted since the fork', async () => {
  expect(await mergeFork(compactingAccounts, 70, 3, 'newcomer')).toEqual({ value: 74, losses: [] });
});

test('a merge drops and reports the shorter history if neither side has its log since the fork', async () => {
  const { value, losses } = await mergeFork(compactingAccounts, 70, 60, 'newcomer');
  expect(value).toBe(71);
  expect(losses.join()).toContain('#1-60');
});

test('the same merge keeps every command without the option', async () => {
  expect(await mergeFork(accounts, 70, 60, 'newcomer')).toEqual({ value: 131, losses: [] });
});
