/** `FencedTables` in PostgreSQL. Each step is one statement, so a process that freezes holds no lock. */
import type { Clock } from '../../../clock.ts';
import { RaftError } from '../../../errors.ts';
import type { ServerKey } from '../../../features/server-client/server-public-key.ts';
import type { GroupId } from '../../../ids.ts';
import { entryPrefix, type IndexEntry } from '../../hosting/catalog/group-index.ts';
import { serverKeyNote } from '../../hosting/catalog/server-keys.ts';
import type { LevelOperation } from '../../../storage/key-value/leveldb-connection.ts';
import { noteKey } from '../../../storage/key-value/leveldb-records.ts';
import {
  type Beat,
  type FencedChange,
  type Claimed,
  type Fence,
  type FencedTables,
  type FoundRecord,
  gapMs,
  type IdleEntry,
  leaseMs,
  type FencedReading,
  type RecordQuery,
  Unanswered,
  unreachableLeaseMs,
} from '../leases/fenced-tables.ts';
import { afterAllKeys } from '../leases/record-cache.ts';
import { encodeWakeTime, wakeAtIn } from '../../namespaces/due/wake-time.ts';
import type { CatalogEntry, RemoteOwner } from '../../namespaces/namespace-store.ts';
import { internalsOf } from './connection.ts';
import { Connections } from './connections.ts';
import { isSelfContained, repairIfCopied } from './copied-schema.ts';
import { idleName, prefixOf } from './migrations.ts';
import type { PostgresOption } from './postgres-option.ts';
import type { Row } from './statement.ts';
import { fromWakeIndex, indexedWrite, nameOfEntry, wakeKey } from './wake-index.ts';

const maxConnections = 10;
const maxInteger = 2 ** 31 - 1;
const entryKey = noteKey(entryPrefix);
const serverKeyRecord = noteKey(serverKeyNote);

const entryIn = (value: Uint8Array): IndexEntry => JSON.parse(new TextDecoder().decode(value)) as IndexEntry;
/** Returns an owner as it is stored in the catalog. No owner is the empty string. */
const ownerText = (owner: string | null): string => owner ?? '';
const ignore = (): void => undefined;

function recordIn([key, bytes, value]: Row): FoundRecord {
  return {
    key: key ?? '',
    bytes: Number(bytes),
    value: typeof value === 'string' ? Buffer.from(value, 'base64') : null,
  };
}

/** Returns the arguments of `flotilla_read` after the namespace. */
function readArguments(query: RecordQuery | null): unknown[] {
  if (query === null) return [null, null, null, false, null, null];
  const { select } = query;
  const maxBytes = Math.min(query.maxValueBytes, maxInteger);
  if ('keys' in select) return [select.keys, null, null, false, null, maxBytes];
  const { gte = '', lt = afterAllKeys, lte, reverse = false, limit = null } = select;
  return [null, gte, lte === undefined ? lt : `${lte}\x01`, reverse, limit, maxBytes];
}

export class PostgresTables implements FencedTables {
  /** The connections for everything but the lease. */
  readonly sql: Connections;
  /** The text of the key in `flotilla_server`, once it has been read. */
  storedKey: string | null = null;
  readonly #lease: Connections;
  readonly #option: PostgresOption;
  readonly #clock: Clock;
  readonly #prefix: string;
  /**
   * The condition of heartbeats and claims, because a copy can replace the schema while the server runs. The other
   * functions change nothing without the token of a claim.
   */
  readonly #isSelfContained: string;
  /** When the first heartbeat failed since the last that succeeded. */
  #interruptedAt: number | null = null;
  /** When the last heartbeat was answered. */
  beatenAt: number = Number.NEGATIVE_INFINITY;
  /** Called when the tables are closed. */
  onClose: () => void = ignore;

  constructor(option: PostgresOption, clock: Clock) {
    const pool = internalsOf(option.pool);
    const size = Math.max(1, Math.min(pool.options.max ?? maxConnections, maxConnections));
    this.sql = new Connections(option.pool, clock, { size, silentMs: 5000, maxSilentMs: 320_000 });
    // A hung heartbeat is replaced before the lease expires.
    this.#lease = new Connections(option.pool, clock, { size: 1, silentMs: leaseMs / 2, maxSilentMs: leaseMs });
    this.#option = option;
    this.#clock = clock;
    this.#prefix = prefixOf(option.schema);
    this.#isSelfContained = isSelfContained(option.schema);
    // Without a listener, a restart of the database ends the process if the application's pool has an idle connection.
    pool.on('error', ignore);
  }

  get localHost(): string | null {
    return this.#lease.localHost;
  }

  /** Opens the heartbeat's connection, which may take longer than the first heartbeat is allowed to. */
  async connect(): Promise<void> {
    await this.#lease.query('SELECT');
  }

  /** Sends `first` only if the database has no key, because parameters can appear in its log. */
  async serverKey(first: ServerKey | null): Promise<ServerKey | null> {
    const f = this.#prefix;
    const columns = 'key, is_moving::text';
    const rewrite = `UPDATE ${f}server SET id = id FROM ${f}commit_durably() RETURNING ${columns}`;
    let [row] = await this.sql.query(first === null ? `SELECT ${columns} FROM ${f}server` : rewrite);
    if (row === undefined && first !== null) {
      [row] = await this.sql.query(
        `INSERT INTO ${f}server AS s (key) SELECT $1 FROM ${f}commit_durably()
         ON CONFLICT (id) DO UPDATE SET key = s.key RETURNING ${columns}`,
        [JSON.stringify(first)],
      );
    }
    this.storedKey = row?.[0] ?? null;
    if (row?.[1] !== 'true') return JSON.parse(this.storedKey ?? 'null') as ServerKey | null;
    throw new RaftError(
      'STORAGE_IN_USE',
      'a data directory is being moved to this database: wait for `flotilla serve --move-to`, or run it again',
    );
  }

  /**
   * Makes a new process count silence from now, if another has not returned since the database started. Its start time
   * precedes the crash recovery, which can outlast a lease.
   */
  async #joinAfterRestart(process: string, address: string | null): Promise<void> {
    const table = `${this.#prefix}processes`;
    await this.#lease.query(
      `INSERT INTO ${table} SELECT $1, $2, now(), now() FROM set_config('synchronous_commit', 'off', true)
       WHERE EXISTS (SELECT FROM ${table} WHERE beat_at < pg_postmaster_start_time()) ON CONFLICT DO NOTHING`,
      [process, address],
    );
  }

  async beat(process: string, address: string | null): Promise<Beat> {
    if (this.beatenAt === Number.NEGATIVE_INFINITY) await this.#joinAfterRestart(process, address);
    const text = `SELECT * FROM ${this.#prefix}beat($1, $2, ${gapMs}, ${leaseMs}) WHERE ${this.#isSelfContained}`;
    const [row] = await this.#lease.query(text, [process, address]).catch((error: unknown) => {
      this.#interruptedAt ??= this.#clock.now();
      throw error;
    });
    // The database is back. Connections from before may be dead without either end having noticed.
    if (this.#interruptedAt !== null) this.sql.dropOlderThan(this.#interruptedAt);
    this.#interruptedAt = null;
    if (row === undefined) {
      await repairIfCopied(this.sql, this.#option.schema);
      throw new Unanswered('the schema was replaced by a copy');
    }
    this.beatenAt = this.#clock.now();
    const alive = JSON.parse(row[0] ?? '[]') as RemoteOwner[];
    return { alive, namespaces: Number(row[1]), writes: Number(row[2]) };
  }

  async idleList(): Promise<readonly IdleEntry[]> {
    const text = `SELECT convert_from(value, 'UTF8') FROM ${this.#prefix}records WHERE name = $1`;
    const rows = await this.sql.query(text, [idleName]);
    return rows.map(([entry]) => JSON.parse(entry ?? '') as IdleEntry);
  }

  async addIdle(entry: IdleEntry): Promise<void> {
    const f = this.#prefix;
    const text = `INSERT INTO ${f}records SELECT $1, $2, $3 FROM ${f}commit_durably()`;
    await this.sql.query(text, [idleName, entry.id, Buffer.from(JSON.stringify(entry))]);
  }

  async removeIdle(ids: readonly string[]): Promise<void> {
    await this.sql.query(`DELETE FROM ${this.#prefix}records WHERE name = $1 AND key = ANY ($2)`, [idleName, ids]);
  }

  async leave(process: string): Promise<void> {
    await this.#lease.query(`DELETE FROM ${this.#prefix}processes WHERE id = $1`, [process]);
  }

  async claim({ name, token }: Fence, process: string, silentMs: number): Promise<Claimed | RemoteOwner> {
    const text = `SELECT * FROM ${this.#prefix}claim($1, $2, $3, ${gapMs}, $4, ${unreachableLeaseMs})
      WHERE ${this.#isSelfContained}`;
    const [row] = await this.sql.query(text, [name, token, process, silentMs]);
    if (row === undefined) throw new Unanswered('the heartbeat of this process is late');
    const [owner = null, address = null, writes, isActive] = row;
    return owner === null ? { writes: Number(writes), isActive: isActive === 'true' } : { process: owner, address };
  }

  /** The condition that the process `p` is alive, as seen by the process `$1`. */
  get #isAlive(): string {
    return `${this.#prefix}silence(p.beat_at, $1, ${gapMs}) < ${leaseMs}`;
  }

  async ownerOf(name: string, process: string): Promise<RemoteOwner | null> {
    const f = this.#prefix;
    const [row] = await this.sql.query(
      `SELECT p.id::text, p.address FROM ${f}names n JOIN ${f}processes p ON p.id = n.process
       WHERE n.name = $2 AND p.id <> $1 AND ${this.#isAlive}`,
      [process, name],
    );
    return row === undefined ? null : { process: row[0] ?? '', address: row[1] ?? null };
  }

  async claimsOf(process: string): Promise<readonly (Fence & { readonly writes: number })[]> {
    const text = `SELECT name, token::text, writes::text FROM ${this.#prefix}names WHERE process = $1`;
    const rows = await this.sql.query(text, [process]);
    return rows.map(([name, token, writes]) => ({ name: name ?? '', token: token ?? '', writes: Number(writes) }));
  }

  /** Whether an operation stores a namespace's copy of the server key. The database makes that copy itself. */
  #copiesKey(operation: LevelOperation): boolean {
    if (operation.type !== 'put' || operation.key !== serverKeyRecord) return false;
    return new TextDecoder().decode(operation.value) === this.storedKey;
  }

  /** Also updates the catalog of groups, for the operations on index entries. */
  async write({ name, token }: Fence, number: number, { operations, isActive }: FencedChange): Promise<boolean> {
    const keys: string[] = [];
    const groups: string[] = [];
    const starts: number[] = [];
    const lengths: (number | null)[] = [];
    const values: Uint8Array[] = [];
    const owners: (string | null)[] = [];
    const keyCopy = operations.find((operation) => this.#copiesKey(operation));
    // The statement puts the key in front of the other values.
    let bytes = keyCopy?.type === 'put' ? keyCopy.value.byteLength : 0;
    for (const operation of operations) {
      const { key } = operation;
      const value = operation.type === 'put' ? operation.value : null;
      keys.push(key);
      starts.push(operation === keyCopy ? 0 : bytes);
      lengths.push(value?.byteLength ?? null);
      if (operation === keyCopy) continue;
      if (value !== null) values.push(value);
      bytes += value?.byteLength ?? 0;
      if (!key.startsWith(entryKey)) continue;
      groups.push(key.slice(entryKey.length));
      owners.push(value && ownerText(entryIn(value).owner));
    }
    const f = this.#prefix;
    const allValues = keyCopy === undefined ? '$8' : `(SELECT convert_to(key, 'UTF8') FROM ${f}server) || $8::bytea`;
    const call = `${f}write($1, $2, $3, $4, $5, $6, $7, ${allValues}, $9, $10)`;
    const records = [keys, starts, lengths, Buffer.concat(values)];
    const given = [name, token, number, isActive ?? null, ...records, groups, owners];
    const wake = operations.find(({ key }) => key === wakeKey);
    if (wake !== undefined) given.push(wake.type === 'put' ? new TextDecoder().decode(wake.value) : null);
    const [row] = await this.sql.query(wake === undefined ? `SELECT ${call}::text` : indexedWrite(f, call), given);
    return row?.[0] === 'true';
  }

  async read(name: string, query: RecordQuery | null): Promise<FencedReading> {
    const text = `SELECT * FROM ${this.#prefix}read($1, $2, $3, $4, $5, $6, $7)`;
    const [fence, ...rows] = await this.sql.query(text, [name, ...readArguments(query)]);
    return { token: fence?.[0] ?? null, writes: Number(fence?.[1] ?? -1), records: rows.map(recordIn) };
  }

  async release({ name, token }: Fence, how: 'keep' | 'discard'): Promise<void> {
    const f = this.#prefix;
    const keep = `UPDATE ${f}names SET process = NULL, token = NULL WHERE name = $1 AND token = $2`;
    await this.sql.query(how === 'keep' ? keep : `SELECT ${f}discard($1, $2)::text`, [name, token]);
  }

  async activeNames(process: string): Promise<readonly string[]> {
    const f = this.#prefix;
    const rows = await this.sql.query(
      `SELECT name FROM ${f}names WHERE is_active
       AND (process IS NULL OR process <> ALL (ARRAY(SELECT p.id FROM ${f}processes p WHERE ${this.#isAlive})))`,
      [process],
    );
    return rows.map(([name]) => name ?? '');
  }

  async namesToWake(until: number, process: string): Promise<readonly string[]> {
    const f = this.#prefix;
    const others = `ARRAY(SELECT p.id FROM ${f}processes p WHERE p.id <> $1 AND ${this.#isAlive})`;
    const rows = await this.sql.query(
      `SELECT ${nameOfEntry} ${fromWakeIndex(f)} AND w.key < $2
       AND ((SELECT process FROM ${f}names WHERE name = ${nameOfEntry}) = ANY (${others})) IS NOT TRUE ORDER BY w.key`,
      [process, encodeWakeTime({ at: until + 1 })],
    );
    return rows.map(([name]) => name ?? '');
  }

  async nextWakeAt(): Promise<number | null> {
    const [row] = await this.sql.query(`SELECT w.key ${fromWakeIndex(this.#prefix)} ORDER BY w.key LIMIT 1`);
    return row === undefined ? null : wakeAtIn(row[0] ?? '');
  }

  async listGroups(): Promise<readonly CatalogEntry[]> {
    const f = this.#prefix;
    const rows = await this.sql.query(
      `SELECT g.name, g.id, encode(r.value, 'base64')
       FROM ${f}groups g JOIN ${f}records r ON r.name = g.name AND r.key = $1 || g.id`,
      [entryKey],
    );
    return rows.map(([name, group, entry]) => ({
      name: name ?? '',
      group: group as GroupId,
      ...entryIn(Buffer.from(entry ?? '', 'base64')),
    }));
  }

  async countGroups(owner?: string | null): Promise<number> {
    const text = `SELECT count(*)::text FROM ${this.#prefix}groups`;
    const [row] = await (owner === undefined
      ? this.sql.query(text)
      : this.sql.query(`${text} WHERE owner = $1`, [ownerText(owner)]));
    return Number(row?.[0]);
  }

  async close(): Promise<void> {
    this.onClose();
    await Promise.all([this.sql.close(), this.#lease.close()]);
    internalsOf(this.#option.pool).off('error', ignore);
  }
}
