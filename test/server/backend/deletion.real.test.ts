/** What LevelDB and PostgreSQL have after an erasure or a deletion that follows rollbacks, also those of 0.9.0. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { hasPostgres } from '../../../scripts/shared/postgres.ts';
import { defineMachine } from '../../../src/machine/reducer.ts';
import * as node from '../../../src/node/index.ts';
import * as server from '../../../src/server/index.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { importPackage, type Package } from '../../released/released-package.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { portOf } from '../mounted.ts';
import { withAccounts } from '../namespaces/account-fixture.ts';
import { type Row, textsIn } from '../stored-texts.ts';
import { newSchema, poolFor, usePostgres } from '../stores/postgres/fixture.ts';
import { wallBy } from '../wall.ts';

vi.setConfig({ testTimeout: 180_000 });

const cluster = usePostgres();
const current: Package = { defineMachine, ...node, ...server };
const released = await importPackage('0f70c17e');

const name = 'wall';
const cy = 'cy@example.org';
const [early, late, kept] = [randomUUID(), randomUUID(), randomUUID()];
const all = [cy, early, late, kept];

interface Store {
  option(build: Package): NonNullable<server.ServerOptions['store']>;
  /** Returns every key and value. No server may be running. */
  rows(): Promise<readonly Row[]>;
}

function inLevelDb(): Store {
  const directory = temporaryFolder();
  return {
    option: () => ({ directory }),
    async rows() {
      const level = new ClassicLevel<string, Uint8Array>(directory, { valueEncoding: 'view' });
      return level
        .iterator()
        .all()
        .finally(() => level.close());
    },
  };
}

function inPostgres(): Store {
  const pool = poolFor(cluster().url());
  const schema = newSchema();
  return {
    option: (build) => build.postgres(pool, { schema }),
    async rows() {
      const query = 'SELECT tablename AS name FROM pg_tables WHERE schemaname = $1';
      const found: Row[] = [];
      for (const table of (await pool.query<{ name: string }>(query, [schema])).rows) {
        const { rows } = await pool.query<object>(`SELECT * FROM ${schema}.${table.name} AS t ORDER BY t`);
        for (const value of rows.flatMap((row): unknown[] => Object.values(row))) {
          found.push([table.name, Buffer.isBuffer(value) ? value : Buffer.from(String(value))]);
        }
      }
      return found;
    },
  };
}

/** Runs a server for the time of an action, and returns which texts its store has afterwards. */
async function run(
  build: Package,
  store: Store,
  action: (flotilla: server.FlotillaServer, build: Package) => Promise<unknown>,
): Promise<readonly string[]> {
  const options = { ...withAccounts, url: '/sync', keepVote: true, log: () => undefined };
  const flotilla = await build.createServer({ ...options, store: store.option(build) });
  onTestFinished(() => flotilla.close());
  const http = createHttpServer().listen(0, '127.0.0.1');
  flotilla.attach(http);
  await portOf(http);
  await action(flotilla, build);
  await flotilla.close();
  return textsIn(await store.rows(), all);
}

const openWall = (flotilla: server.FlotillaServer, build: Package) =>
  flotilla.open({ name, machine: wallBy(build.defineMachine) });

/** Cy writes in a page, and the operator rolls the group back twice, to an export from between her texts. */
async function writeAndRollBack(flotilla: server.FlotillaServer, build: Package): Promise<void> {
  const backend = await openWall(flotilla, build);
  await backend.propose(kept);
  backend.close();
  const path = join(temporaryFolder(), 'wall.flotilla');
  const directory = temporaryFolder();
  const write = async (text: string): Promise<void> => {
    const options = { name, directory, server: flotilla.address(name), token: () => `editor:${cy}` };
    const page = await build.openRoom({ ...options, machine: wallBy(build.defineMachine) });
    await page.propose(text);
    await page[Symbol.asyncDispose]();
  };
  await write(early);
  const database = await vi.waitFor(() => LevelDatabase.open(directory), { timeout: 30_000 });
  const chunks: Uint8Array[] = [];
  for await (const chunk of database.export(backend.id)) chunks.push(chunk);
  await database.close();
  writeFileSync(path, Buffer.concat(chunks));
  await write(late);
  for (let count = 0; count < 2; count++) expect((await flotilla.restore({ path })).report).toContain('rolled back');
}

async function erase(flotilla: server.FlotillaServer, build: Package): Promise<void> {
  const backend = await openWall(flotilla, build);
  await backend.propose(`-${early}`, { timeoutMs: 60_000 });
  await backend.users.erase(cy);
}

describe.each([['LevelDB', inLevelDb] as const, ...(hasPostgres ? [['PostgreSQL', inPostgres] as const] : [])])(
  '%s',
  (_, newStore) => {
    test('P41 has no erased text after rollbacks, and nothing of a deleted group', async () => {
      const store = newStore();
      expect(await run(current, store, writeAndRollBack)).toEqual([cy, early, kept]);
      expect(await run(current, store, erase)).toEqual([kept]);
      expect(await run(current, store, (flotilla) => flotilla.delete({ name }))).toEqual([]);
    });

    test('P41 an erasure deletes the store that a rollback in 0.9.0 has replaced', async () => {
      const store = newStore();
      expect(await run(released, store, writeAndRollBack)).toEqual(all);
      expect(await run(current, store, erase)).toEqual([kept]);
      await run(released, store, async (flotilla) => {
        expect((await openWall(flotilla, released)).state).toEqual([kept]);
      });
    });

    test('P41 loading a group completes an erasure of 0.9.0', async () => {
      const store = newStore();
      await run(released, store, writeAndRollBack);
      expect(await run(released, store, erase)).toEqual(all);
      expect(await run(current, store, openWall)).toEqual([kept]);
    });
  },
);
