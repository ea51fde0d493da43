/**
 * `flotilla serve --move-to`: moves a data directory to PostgreSQL. At any moment at most one of the two can start.
 *
 * 1. The database is marked as incomplete, and loses what an earlier attempt has copied.
 * 2. All records are copied, and read back.
 * 3. The directory is marked as moved. This commits the move.
 * 4. The database is marked as complete.
 */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { invalid } from '../../../arguments.ts';
import { RaftError } from '../../../errors.ts';
import type { ServerKey } from '../../../features/server-client/server-public-key.ts';
import { serverKeyNote } from '../../hosting/catalog/server-keys.ts';
import { optionalPackage, rethrow } from '../../../optional-package.ts';
import type { Level, LevelOperation } from '../../../storage/key-value/leveldb-connection.ts';
import { formatKey, inLevelDb, noteKey } from '../../../storage/key-value/leveldb-records.ts';
import { encodeMove, type Move, moveIn } from '../../../storage/key-value/moved-marker.ts';
import { decodeRecord } from '../../../storage/record-format.ts';
import { activeNameOf, locateKey } from '../directory-store.ts';
import { afterAllKeys } from '../leases/record-cache.ts';
import { prefixOf } from './migrations.ts';
import { explain, openTables, type PostgresInit, targetOf } from './open-postgres.ts';
import type { PostgresOption } from './postgres-option.ts';
import type { PostgresTables } from './postgres-tables.ts';

/** The number of records in each read and write. Most are small, and the usual maximum is 60 kB. */
const pageSize = 256;
/** How long the deletion of an incomplete copy may take. */
const deletionMs = 3_600_000;

/** A digest of a namespace's records, in key order. */
class Digest {
  readonly #hash = createHash('sha256');

  add(key: string, value: Uint8Array): void {
    this.#hash.update(`${key} ${value.byteLength} `).update(value);
  }

  finish(): string {
    return this.#hash.digest('hex');
  }
}

interface CopiedNamespace {
  readonly digest: Digest;
  writes: number;
}

class DirectoryMove {
  readonly #level: Level;
  readonly #tables: PostgresTables;
  readonly #prefix: string;
  readonly #move: Move;
  readonly #namespaces = new Map<string, CopiedNamespace>();

  constructor(level: Level, tables: PostgresTables, schema: string, move: Move) {
    this.#level = level;
    this.#tables = tables;
    this.#prefix = prefixOf(schema);
    this.#move = move;
  }

  /** Reserves the database for this move. It must be unused, or hold an incomplete copy of the same server. */
  async begin(key: ServerKey): Promise<void> {
    const f = this.#prefix;
    const { sql } = this.#tables;
    const { id, destination } = this.#move;
    const readKey = async (): Promise<string | null> => (await sql.query(`SELECT key FROM ${f}server`))[0]?.[0] ?? null;
    // The key is sent only to a database that has none.
    if ((await readKey()) === null) {
      const insert = `INSERT INTO ${f}server (key, move, is_moving) VALUES ($1, $2, true) ON CONFLICT DO NOTHING`;
      await sql.query(insert, [JSON.stringify(key), id]);
    }
    const storedKey = await readKey();
    const reserve = `UPDATE ${f}server SET move = $1 FROM ${f}commit_durably() WHERE is_moving RETURNING ''`;
    if (storedKey !== JSON.stringify(key) || (await sql.query(reserve, [id])).length === 0) {
      const isSame = (JSON.parse(storedKey ?? '{}') as ServerKey).publicKey === key.publicKey;
      const holder = isSame ? 'already has this server, from another copy of its data' : 'belongs to another server';
      throw invalid(`${destination} ${holder}: use an empty database, or another --postgres-schema`);
    }
    this.#tables.storedKey = storedKey;
    // The directory may have been in use since an earlier attempt.
    const ours = `EXISTS (SELECT FROM ${f}server WHERE move = $1 AND is_moving FOR SHARE)`;
    for (const table of ['names', 'records', 'groups'])
      await sql.query(`DELETE FROM ${f}${table} WHERE ${ours}`, [id], deletionMs);
  }

  /** Writes with the id of the move as the token, so that a later attempt fences this one off. */
  async #write(name: string, operations: readonly LevelOperation[], isActive?: true): Promise<void> {
    const f = this.#prefix;
    const token = this.#move.id;
    const copied = this.#namespaces.get(name) ?? { digest: new Digest(), writes: 0 };
    this.#namespaces.set(name, copied);
    if (copied.writes === 0) {
      const text = `INSERT INTO ${f}names (name, token) SELECT $1, move FROM ${f}server WHERE move = $2 FOR SHARE`;
      await this.#tables.sql.query(text, [name, token]);
    }
    const change = { operations, ...(isActive && { isActive }) };
    if (!(await this.#tables.write({ name, token }, ++copied.writes, change))) throw this.#superseded();
    for (const operation of operations) if (operation.type === 'put') copied.digest.add(operation.key, operation.value);
  }

  #superseded(): RaftError {
    return new RaftError('STORAGE_IN_USE', `another move to ${this.#move.destination} has replaced this one`);
  }

  /** Copies all records, and returns the number of namespaces. */
  async copy(): Promise<number> {
    const active: string[] = [];
    for (let gte: string | null = ''; gte !== null;) {
      const page: [string, Uint8Array][] = await inLevelDb('reading the directory', () =>
        this.#level.iterator({ gte: gte ?? '', limit: pageSize }).all(),
      );
      const byName = new Map<string, LevelOperation[]>();
      for (const [stored, value] of page) {
        const located = locateKey(stored);
        const activeName = activeNameOf(stored);
        if (activeName !== null) active.push(activeName);
        if (located === null) continue;
        const operations = byName.get(located.name) ?? [];
        byName.set(located.name, operations);
        operations.push({ type: 'put', key: located.key, value });
      }
      await Promise.all([...byName].map(([name, operations]) => this.#write(name, operations)));
      gte = page.length < pageSize ? null : `${page.at(-1)?.[0]}\x01`;
    }
    for (const name of active) if (this.#namespaces.has(name)) await this.#write(name, [], true);
    return this.#namespaces.size;
  }

  /** Reads every namespace back, and compares it with what was read from the directory. */
  async verify(): Promise<void> {
    for (const [name, copied] of this.#namespaces) {
      const digest = new Digest();
      for (let gte: string | null = ''; gte !== null;) {
        const select = { gte, lt: afterAllKeys, limit: pageSize };
        const { token, records } = await this.#tables.read(name, { select, maxValueBytes: Number.POSITIVE_INFINITY });
        if (token !== this.#move.id) throw this.#superseded();
        for (const { key, value } of records) digest.add(key, value ?? new Uint8Array());
        gte = records.length < pageSize ? null : `${records.at(-1)?.key}\x01`;
      }
      if (digest.finish() === copied.digest.finish()) continue;
      throw new RaftError(
        'STORAGE_CORRUPT',
        `the copy of the namespace "${name}" differs, so the directory was not moved`,
      );
    }
  }

  /** Lets servers start on the database. Returns false if it does not hold this move. */
  async finish(): Promise<boolean> {
    const f = this.#prefix;
    const text = `UPDATE ${f}server SET is_moving = false FROM ${f}commit_durably() WHERE move = $1 RETURNING ''`;
    return (await this.#tables.sql.query(text, [this.#move.id])).length > 0;
  }
}

/** Opens the directory without `LevelDatabase`, which refuses it once it is marked. Its lock excludes a server. */
async function openDirectory(directory: string): Promise<Level> {
  if (!existsSync(join(directory, 'CURRENT'))) throw invalid(`${directory} is not a data directory: check --data`);
  const { ClassicLevel } = await optionalPackage('classic-level', () => import('classic-level').catch(rethrow));
  const level = new ClassicLevel<string, Uint8Array>(directory, { keyEncoding: 'utf8', valueEncoding: 'view' });
  await inLevelDb(`opening ${directory}`, () => level.open()).catch((cause: unknown) => {
    if (!(cause instanceof RaftError) || cause.code !== 'STORAGE_IN_USE') throw cause;
    throw new RaftError('STORAGE_IN_USE', `another process is using ${directory}: stop the server first`, { cause });
  });
  return level;
}

/**
 * Moves a directory, or completes an interrupted move. Resolves to a report for the operator.
 * @throws RaftError INVALID_ARGUMENT, STORAGE_IN_USE, STORAGE_CORRUPT, and the errors of `openTables`
 */
export async function moveDirectory(directory: string, option: PostgresOption, init: PostgresInit): Promise<string> {
  const target = targetOf(option, init.clock);
  const destination = `the schema "${option.schema}" of PostgreSQL at ${target}`;
  const level = await openDirectory(directory);
  let tables: PostgresTables | undefined;
  try {
    const [marker, key] = await level.getMany([formatKey, noteKey(serverKeyNote)]);
    if (marker === undefined || key === undefined) throw invalid(`no server has used ${directory}: check --data`);
    const earlier = moveIn(marker);
    if (earlier === null) decodeRecord("the directory's format marker", marker, (fields) => fields.rest());
    tables = await openTables(option, init);
    const record = earlier ?? { id: randomUUID(), destination };
    const move = new DirectoryMove(level, tables, option.schema, record);
    let report = `${directory} has already been moved to ${destination}`;
    if (earlier === null) {
      await move.begin(JSON.parse(new TextDecoder().decode(key)) as ServerKey);
      const namespaces = await move.copy();
      await move.verify();
      report = `moved ${await tables.countGroups()} groups of ${namespaces} namespaces to ${destination}, and verified the copy`;
      await inLevelDb(`marking ${directory} as moved`, () => level.put(formatKey, encodeMove(record), { sync: true }));
    }
    if (!(await move.finish())) {
      throw invalid(`${directory} was moved to ${record.destination}, and this database does not hold that move`);
    }
    return `${report}\nStart the server with --postgres instead of --data. The directory cannot be used again.`;
  } catch (error) {
    throw explain(error, target, option.schema);
  } finally {
    await tables?.close();
    await level.close();
  }
}
