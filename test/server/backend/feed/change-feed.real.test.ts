import { join } from 'node:path';
import { expect, test } from 'vitest';
import { decodeInvite } from '../../../../src/identity/invite.ts';
import type { GroupId } from '../../../../src/ids.ts';
import { defineMachine } from '../../../../src/machine/define/reducer.ts';
import { NodeServer } from '../../../../src/server/node/node-server.ts';
import { temporaryFolder } from '../../hosting/fixture.ts';
import { visitor } from '../../../cli/server-process.ts';
import { count, counter, name, openPage, type Page, Table, upTo, writeLarge } from './feed-fixture.ts';
import { mount, type Mounted, polling } from '../../mounted.ts';

const namesOf = ({ flotilla }: Mounted): NodeServer['namespaces'] =>
  flotilla instanceof NodeServer ? flotilla.namespaces : expect.unreachable();
const memberOf = (server: Mounted, group: GroupId) =>
  namesOf(server).find(name)?.core.deps.host.replicaOf(group)?.member;
const snapshotOf = (server: Mounted, { id }: Page): number =>
  memberOf(server, id)?.components.raft.snapshot?.index ?? 0;
const feedsOf = (server: Mounted, group: GroupId) =>
  namesOf(server).use(name, async ({ core }) => (await core.deps.index.entry(group))?.feeds);

/** Starts a server and a page, and consumes the first command. */
async function start(options: Parameters<typeof mount>[0] = {}): Promise<[Mounted, Page, Table]> {
  const server = await mount(options);
  const page = await openPage(server);
  const table = new Table();
  await page.propose('first');
  await table.consume(server, 1);
  return [server, page, table];
}

test('delivers the commands written while the consumer was down, across a restart, then compacts', async () => {
  const [first, page, table] = await start();
  await writeLarge(page, 60);
  const server = await first.restart();
  await writeLarge(page, 40);
  expect(snapshotOf(server, page)).toBe(0);
  const stop = table.follow(server);
  await table.until(101);
  await expect.poll(() => snapshotOf(server, page), polling).toBeGreaterThan(0);
  await stop();
  await page.propose('after the snapshot');
  await table.consume(server, 102);
  expect(table.results).toEqual(upTo(102));
});

test('compacts behind a feed that always lags', async () => {
  const [server, page, table] = await start();
  await writeLarge(page, 30);
  for (let last = 6; snapshotOf(server, page) === 0; last += 5) {
    expect(last).toBeLessThan(300);
    await writeLarge(page, 5);
    await table.consume(server, last);
    const stored = async () => (await feedsOf(server, page.id))?.[0]?.[1]?.through.index;
    if (last > 40) await expect.poll(stored, polling).toBeGreaterThanOrEqual(last - 5);
  }
  expect(table.results).toEqual(upTo(table.results.length));
});

test('keeps a cursor valid when the log is compacted behind rejected commands', async () => {
  const server = await mount();
  const picky = defineMachine({ name: 'orders', initial: 0, apply: (n: number, c: string) => count(n, c.slice(0, 3)) });
  const page = await openPage(server, picky);
  const table = new Table();
  const stop = table.follow(server, { machine: picky });
  await page.propose('first');
  for (let i = 0; i < 60; i++) await expect(page.propose('bad'.padEnd(100_000))).rejects.toThrow('refused');
  await expect.poll(() => memberOf(server, page.id)?.components.raft.startIndex, polling).toBeGreaterThan(10);
  await stop();
  const next = await server.restart();
  await page.propose('second');
  await table.consume(next, 2, { machine: picky });
  expect(table.results).toEqual([1, 2]);
});

test('drops a feed beyond maxFeedBytes, logs it, and resyncs from the state', async () => {
  const [server, page, table] = await start({ maxFeedBytes: 1e6 });
  await writeLarge(page, 60);
  await expect.poll(() => memberOf(server, page.id)?.components.raft.startIndex, polling).toBeGreaterThan(10);
  const subject = `feed sql of group ${page.id}`;
  expect(server.log).toContainEqual({ name, subject, problem: expect.stringContaining('maxFeedBytes') as unknown });
  await expect(table.consume(server, 61)).rejects.toMatchObject({ code: 'COMPACTED' });
  await expect(new Table().consume(server, 61, { feed: 'late' })).rejects.toMatchObject({ code: 'COMPACTED' });
  table.follow(server, { resync: table.resync });
  await table.until(61);
  await page.propose('next');
  await table.until(62);
  expect(table.resyncs).toMatchObject([{ reason: 'COMPACTED', state: 61 }]);
  expect(server.log).toContainEqual({ name, subject, problem: null });
});

test('compacts again after the feed is removed', async () => {
  const [server, page] = await start();
  await writeLarge(page, 50);
  expect(await server.flotilla.removeFeed({ name, feed: 'sql' })).toBe(true);
  expect(await server.flotilla.removeFeed({ name, feed: 'sql' })).toBe(false);
  await expect.poll(() => snapshotOf(server, page), polling).toBeGreaterThan(0);
});

test('keeps its vote at shutdown, so that the page cannot commit without it', async () => {
  const [server, page] = await start();
  await server.flotilla.close();
  expect(page.status().member.role).not.toBe('leader');
});

test('yields the authors of signed commands', async () => {
  const server = await mount();
  const one = defineMachine({ name: 'orders', initial: 0, apply: count, may: () => true });
  const page = await openPage(server, one);
  await page.propose('signed');
  const changes = server.flotilla.changes({ name, machine: one, feed: 'sql', after: null });
  expect((await changes.next()).value).toMatchObject({ command: 'signed', result: 1, author: { id: page.me?.id } });
  await changes.return?.();
  await expect(new Table().consume(server, 1, { machine: counter })).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
});

test('refuses a cursor that a rollback has discarded, and continues from one that it has kept', async () => {
  const directory = temporaryFolder();
  const [server, page, table] = await start({ backup: { directory } });
  const file = await namesOf(server).use(name, ({ core }) => core.deps.backups?.exportNow(page.id));
  const early = Object.assign(new Table(), { cursor: table.cursor });
  for (const command of ['lost', 'lost too']) await page.propose(command);
  await table.consume(server, 3);
  const running = table.consume(server, Infinity).catch((error: unknown) => error);
  page.close();
  await namesOf(server).call(name, 'restore', file ?? '');
  expect(await running).toMatchObject({ code: 'RECOVERED' });
  await expect(table.consume(server, 4)).rejects.toMatchObject({ code: 'RECOVERED' });
  const stop = early.follow(server, { feed: 'early' });
  await expect.poll(() => feedsOf(server, page.id), polling).toHaveLength(2);
  await stop();
  table.follow(server, { resync: table.resync });
  await table.until(1);
  expect(table.resyncs).toMatchObject([{ reason: 'RECOVERED', state: 1 }]);
});

test('restores its registrations from the backup folder', async () => {
  const directory = temporaryFolder();
  const [server, page] = await start({ backup: { directory } });
  await namesOf(server).use(name, ({ core }) => core.deps.backups?.exportNow(page.id));
  page.close();
  await server.flotilla.close();
  const next = await mount({ backup: { directory } });
  await namesOf(next).call(name, 'restore', join(directory, 'names', 'g-shop'));
  expect(await feedsOf(next, page.id)).toEqual([['sql', null]]);
});

test('follows a group that is unloaded and loaded again while the consumer waits', async () => {
  const server = await mount({ closeAfterMs: 100 });
  const host = await visitor();
  const page = await openPage(server, counter, host);
  const table = new Table();
  table.follow(server);
  await page.propose('one');
  await table.until(1);
  const first = memberOf(server, page.id);
  page.close();
  await expect.poll(() => first?.stopped, polling).not.toBeNull();
  await (await host.join(counter, decodeInvite(page.invite))).propose('two');
  await table.until(2);
});

test('halts at an upgrade that its machine lacks, and continues there with the new machine', async () => {
  const server = await mount();
  const host = await visitor();
  const old = await openPage(server, counter, host);
  const table = new Table();
  await old.propose('one');
  old.close();
  const migrate = (state: number): number => state;
  const next = defineMachine({ name: 'orders', version: 2, initial: 0, apply: count, previous: counter, migrate });
  const page = await host.join(next, decodeInvite(old.invite));
  await page.upgrade();
  await page.propose('two');
  await expect(table.consume(server, 2)).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED' });
  await table.consume(server, 2, { machine: next });
  expect(table.results).toEqual([1, 2]);
});

test('finishes its backlog in onOpen after a restart without a visitor, then lets the namespace close', async () => {
  const table = new Table();
  const gate = new AbortController();
  const opened = new Promise((resolve) => gate.signal.addEventListener('abort', resolve));
  let server = await mount({ onOpen: () => undefined });
  const page = await openPage(server);
  for (const command of ['one', 'two', 'three']) await page.propose(command);
  page.close();
  const restarted: Promise<Mounted> = server.restart({
    closeAfterMs: 200,
    async onOpen(_, signal) {
      const { flotilla } = await restarted;
      for await (const change of flotilla.changes({
        name,
        machine: counter,
        feed: 'sql',
        after: table.cursor,
        signal,
      })) {
        table.step(change);
        table.results.push(change.result);
        await opened;
      }
    },
  });
  server = await restarted;
  await table.until(1);
  // The idle group is unloaded while the consumer is still busy with its first command.
  await expect.poll(() => memberOf(server, page.id), polling).toBeUndefined();
  gate.abort();
  await table.until(3);
  await expect.poll(() => namesOf(server).find(name), polling).toBeNull();
  expect(server.log).toEqual([]);
});
