/** The owner of a namespace is a child process that is killed, terminated, frozen or cut off from PostgreSQL. */
import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { hasPostgres } from '../../../scripts/shared/postgres.ts';
import type { Group } from '../../../src/group/group.ts';
import { joinByInvite } from '../../../src/host/public-api.ts';
import { visitor } from '../../cli/server-process.ts';
import { Table, upTo } from '../backend/feed/feed-fixture.ts';
import { usePostgres } from '../stores/postgres/fixture.ts';
import { counter, mirror, name } from './application.ts';
import { Deployment, type LocalProcess, metricOf, Relay } from './fixture.ts';

type Counter = Group<number, string, number>;
const database = usePostgres();
const patiently = { timeoutMs: 30_000 };

async function openBackend({ flotilla }: LocalProcess): Promise<Counter> {
  const group = await flotilla.open({ name, machine: counter, ...patiently });
  onTestFinished(() => group.close());
  return group;
}

async function openPage({ invite }: Counter): Promise<Counter> {
  const host = await visitor();
  return joinByInvite({ machine: counter, invite }, (action) => action(host));
}

/** Proposes until the returned function is called, which resolves to the results that were acknowledged. */
function keepWriting(...groups: readonly Counter[]): () => Promise<number[]> {
  const stopped = new AbortController();
  const results: number[] = [];
  const writers = groups.map(async (group) => {
    while (!stopped.signal.aborted) results.push(await group.propose('command', patiently));
  });
  return async () => {
    stopped.abort();
    await Promise.all(writers);
    return results.sort((one, other) => one - other);
  };
}

async function untilMore(group: Counter): Promise<void> {
  const before = group.state;
  await expect.poll(() => group.state).toBeGreaterThan(before + 10);
}

describe.skipIf(!hasPostgres)('failover', () => {
  test('H4 pages, the backend and a feed of another process continue through a kill, exactly once', async () => {
    const deployment = await Deployment.open(database());
    const [owner, other] = await Promise.all([deployment.spawn(), deployment.start()]);
    await owner.read('/create');
    const backend = await openBackend(other);
    const table = new Table();
    const stopFeed = table.follow(other, { name, machine: counter });
    const page = await openPage(backend);
    const stop = keepWriting(page, backend);
    await untilMore(page);
    expect(await metricOf(other, 'forwarded_connections')).toBe(1);
    owner.signal('SIGKILL');
    await expect.poll(() => metricOf(other, 'open_groups')).toBe(1);
    await untilMore(page);
    const results = await stop();
    expect(results).toEqual(upTo(results.length));
    await table.until(results.length);
    await stopFeed();
  });

  test("H8 a dead owner's onOpen is resumed without a visitor", async () => {
    const deployment = await Deployment.open(database());
    const { pool } = deployment;
    await pool.query('CREATE TABLE mirrored (previous text PRIMARY KEY, cursor text, result integer)');
    const results = async (): Promise<number[]> =>
      (await pool.query<{ result: number }>('SELECT result FROM mirrored ORDER BY 1')).rows.map((row) => row.result);
    const [owner, first] = await Promise.all([deployment.spawn('mirrored'), deployment.start()]);
    await owner.read('/create');
    const backend = await openBackend(first);
    await backend.propose('mirrored');
    await expect.poll(results).toEqual([1]);
    // The lock gives the owner a backlog.
    const lock = await pool.connect();
    await lock.query('BEGIN; LOCK mirrored');
    for (let i = 0; i < 5; i++) await backend.propose('waits');
    await first.flotilla.close();
    const other: LocalProcess = await deployment.start({ onOpen: () => mirror(other.flotilla, pool, 'mirrored') });
    owner.signal('SIGKILL');
    await lock.query('COMMIT').finally(() => lock.release());
    await expect.poll(results).toEqual(upTo(6));
  });

  test('H5 a frozen owner is replaced, and after its thaw serves no stale read and loses nothing', async () => {
    const deployment = await Deployment.open(database());
    const [owner, other] = await Promise.all([deployment.spawn(), deployment.start()]);
    await owner.read('/create');
    const page = await openPage(await openBackend(other));
    const stop = keepWriting(page);
    await untilMore(page);
    const [direct, forwarded] = [owner, other].map(({ at }) => new WebSocket(at(`/sync/g/${name}`)));
    if (direct === undefined || forwarded === undefined) expect.unreachable();
    await Promise.all([once(direct, 'message'), once(forwarded, 'message')]);
    direct.send(JSON.stringify({ type: 'join', topic: 'a'.repeat(22) }));
    await once(direct, 'message');
    const isCut = once(forwarded, 'close');
    const isDirectCut = once(direct, 'close');
    owner.signal('SIGSTOP');
    await isCut;
    await untilMore(page);
    const results = await stop();
    const read = owner.read();
    owner.signal('SIGCONT');
    expect(Number(await read)).toBe(results.length);
    expect(results).toEqual(upTo(results.length));
    expect((await isDirectCut)[0]).toBe(1006);
    expect(owner.output).toContain('aborted');
    expect(await page.propose('after')).toBe(results.length + 1);
  });

  test('H6 a terminated owner hands nothing over, so the group continues after its only page has gone', async () => {
    const deployment = await Deployment.open(database());
    const [owner, first] = await Promise.all([deployment.spawn(), deployment.start({ closeAfterMs: 1 })]);
    await owner.read('/create');
    const backend = await openBackend(first);
    deployment.front.target = owner.port;
    const page = await openPage(backend);
    await page.propose('acknowledged');
    backend.close();
    const kinds = (): string[] => page.status().member.members.map(({ kind }) => kind);
    await expect.poll(kinds).toEqual(['voter', 'voter']);
    const roles = new Set<string>();
    page.on('status', ({ member }) => roles.add(member.role));
    owner.signal('SIGTERM');
    await expect.poll(() => page.status().link.connected).toEqual([]);
    page.close();
    expect([...roles]).not.toContain('leader');
    expect(await (await openBackend(first)).propose('next', patiently)).toBe(2);
  });

  test('H5 an owner that is cut off from the database answers nothing, reports it, and returns', async () => {
    const deployment = await Deployment.open(database());
    const link = await Relay.open(database().port);
    const url = database().url().replace(`:${database().port}/`, `:${link.port}/`);
    const [owner, other] = await Promise.all([deployment.spawn(undefined, url), deployment.start()]);
    const status = async (path: string): Promise<number> => (await fetch(owner.at(`/sync/${path}`))).status;
    await owner.read('/create');
    const backend = await openBackend(other);
    const asker = new WebSocket(owner.at(`/sync/g/${name}`));
    await once(asker, 'message');
    const isCut = once(asker, 'close');
    link.setCut(true);
    expect(await backend.propose('elsewhere', patiently)).toBe(1);
    expect(await metricOf(other, 'open_groups')).toBe(1);
    const read = owner.read();
    expect(await status('readyz')).toBe(503);
    await expect.poll(() => status('healthz')).toBe(503);
    await isCut;
    link.setCut(false);
    expect(await read).toBe('1');
    await expect.poll(() => Promise.all([status('healthz'), status('readyz')])).toEqual([200, 200]);
  });
});
