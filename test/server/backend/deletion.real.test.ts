/** What LevelDB and PostgreSQL have after an erasure or a deletion that follows rollbacks, also those of 0.9.0. */
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { hasPostgres } from '../../../scripts/shared/postgres.ts';
import * as node from '../../../src/node/index.ts';
import * as server from '../../../src/server/index.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { extract } from '../../released/archives.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { portOf } from '../mounted.ts';
import { withAccounts } from '../namespaces/account-fixture.ts';
import { type Row, textsIn } from '../stored-texts.ts';
import { poolFor, usePostgres } from '../stores/postgres/fixture.ts';
import { wall } from '../wall.ts';

vi.setConfig({ testTimeout: 180_000 });

const cluster = usePostgres();

const name = 'wall';
const cy = 'cy@example.org';
const [early, late, kept] = ['the early text of Cy', 'the late text of Cy', 'the text of the backend'];
const all = [cy, early, late, kept];

interface Store {
  option(): NonNullable<server.ServerOptions['store']>;
  /** Returns every key and value. No server may be running. */
  rows(): Promise<readonly Row[]>;
}

/** How far a server of 0.9.0 has come with the steps below. */
type Stage = 'rolled back' | 'erased';

function unpack(stage: Stage): string {
  const folder = temporaryFolder();
  extract('0f70c17e', 'erasures.br', folder);
  return join(folder, stage);
}

function inLevelDb(stage?: Stage): Store {
  const directory = stage === undefined ? temporaryFolder() : join(unpack(stage), 'data');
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

async function inPostgres(stage?: Stage): Promise<Store> {
  const url = await cluster().createDatabase();
  if (stage !== undefined) await cluster().query(readFileSync(join(unpack(stage), 'dump.sql'), 'utf8'), url);
  const pool = poolFor(url);
  const schema = 'flotilla';
  return {
    option: () => server.postgres(pool, { schema }),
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
  store: Store,
  action: (flotilla: server.FlotillaServer) => Promise<unknown>,
): Promise<readonly string[]> {
  const options = { ...withAccounts, url: '/sync', keepVote: true, log: () => undefined };
  const flotilla = await server.createServer({ ...options, store: store.option() });
  onTestFinished(() => flotilla.close());
  const http = createHttpServer().listen(0, '127.0.0.1');
  flotilla.attach(http);
  await portOf(http);
  await action(flotilla);
  await flotilla.close();
  return textsIn(await store.rows(), all);
}

const openWall = (flotilla: server.FlotillaServer) => flotilla.open({ name, machine: wall });

/** Cy writes in a page, and the operator rolls the group back twice, to an export from between her texts. */
async function writeAndRollBack(flotilla: server.FlotillaServer): Promise<void> {
  const backend = await openWall(flotilla);
  await backend.propose(kept);
  backend.close();
  const path = join(temporaryFolder(), 'wall.flotilla');
  const directory = temporaryFolder();
  const write = async (text: string): Promise<void> => {
    const options = { name, directory, server: flotilla.address(name), token: () => `editor:${cy}` };
    const page = await node.openRoom({ ...options, machine: wall });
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

async function erase(flotilla: server.FlotillaServer): Promise<void> {
  const backend = await openWall(flotilla);
  await backend.propose(`-${early}`, { timeoutMs: 60_000 });
  await backend.users.erase(cy);
}

describe.each([['LevelDB', inLevelDb] as const, ...(hasPostgres ? [['PostgreSQL', inPostgres] as const] : [])])(
  '%s',
  (_, newStore) => {
    test('P41 has no erased text after rollbacks, and nothing of a deleted group', async () => {
      const store = await newStore();
      expect(await run(store, writeAndRollBack)).toEqual([cy, early, kept]);
      expect(await run(store, erase)).toEqual([kept]);
      expect(await run(store, (flotilla) => flotilla.delete({ name }))).toEqual([]);
    });

    test('P41 an erasure deletes the store that a rollback in 0.9.0 has replaced', async () => {
      const store = await newStore('rolled back');
      expect(textsIn(await store.rows(), all)).toEqual(all);
      expect(await run(store, erase)).toEqual([kept]);
      await run(store, async (flotilla) => {
        expect((await openWall(flotilla)).state).toEqual([kept]);
      });
    });

    test('P41 loading a group completes an erasure of 0.9.0', async () => {
      const store = await newStore('erased');
      expect(textsIn(await store.rows(), all)).toEqual(all);
      expect(await run(store, openWall)).toEqual([kept]);
    });
  },
);
