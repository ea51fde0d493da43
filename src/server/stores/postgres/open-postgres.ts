/** Connects to PostgreSQL at the start of a server, checks the database, and explains why it cannot be used. */
import { randomUUID } from 'node:crypto';
import type { Clock } from '../../../clock.ts';
import { RaftError } from '../../../errors.ts';
import { type ProblemLog, messageOf } from '../../hosting/catalog/server-settings.ts';
import { gapMs, Unanswered } from '../leases/fenced-tables.ts';
import { LeasedStore } from '../leases/leased-store.ts';
import { problemLog, type ServerLog } from '../../namespaces/problem-log.ts';
import { codeOf, connectMsOf, internalsOf, PostgresConnection, Silence } from './connection.ts';
import type { Connections } from './connections.ts';
import { warnOfGrants } from './grants.ts';
import type { PostgresOption } from './postgres-option.ts';
import { PostgresTables } from './postgres-tables.ts';
import { prepareSchema, privilegeAdvice, schemaVersion } from './schema.ts';

export interface PostgresInit {
  readonly clock: Clock;
  readonly log: ServerLog;
  /** Whether to fail, instead of creating a server, if the database has none. Default: false. */
  readonly mustExist?: boolean;
}

const oldestVersion = 12;
/** How often the settings that affect durability are checked again. */
const recheckMs = 60_000;

const severalHosts = 'it has several hosts, which `pg` does not support: use one that always leads to the primary';

/** Returns why `pg` has rejected a URL, without any part of its credentials. */
function urlProblem(url: string, error: unknown): string {
  const isMalformed = codeOf(error) === 'ERR_INVALID_URL' || error instanceof URIError;
  // Other errors concern a parameter, such as the file of a certificate.
  if (!isMalformed) return messageOf(error);
  const [, credentials = '', host = ''] = /\/\/(?:(.*)@)?([^/?#]*)/s.exec(url) ?? [];
  if (host.includes(',')) return severalHosts;
  const isEncoded = !/[/?#]/.test(credentials) && !(error instanceof URIError);
  return isEncoded ? 'check the host and the port' : 'percent-encode special characters in the password';
}

/**
 * Returns the host, port and database that a pool connects to, without credentials.
 * @throws RaftError INVALID_ARGUMENT
 */
export function targetOf({ pool }: PostgresOption, clock: Clock): string {
  const url = internalsOf(pool).options.connectionString ?? '';
  // The error has no cause, because that can contain the URL.
  const invalidUrl = (reason: string): RaftError =>
    new RaftError('INVALID_ARGUMENT', `the PostgreSQL connection string is invalid: ${reason}`);
  // `pg` would take such a string, with its password, for the name of the database.
  if (/^[\w\s]+=/.test(url)) throw invalidUrl('`pg` needs a URL, and not keywords with values');
  let target: string;
  try {
    ({ target } = new PostgresConnection(pool, clock));
  } catch (error) {
    throw invalidUrl(urlProblem(url, error));
  }
  if (/^[^/]*,/.test(target)) throw invalidUrl(severalHosts);
  return target;
}

/** Converts the error of a statement that is not repeated to one that says what to do. */
export function explain(error: unknown, target: string, schema: string): RaftError {
  if (error instanceof RaftError) return error;
  const cause = error instanceof Unanswered ? (error.cause ?? error) : error;
  const code = codeOf(cause);
  const message = messageOf(error);
  const failed = (as: RaftError['code'], advice: string): RaftError =>
    new RaftError(as, `cannot use PostgreSQL at ${target}: ${message}. ${advice}`, { cause });
  const unreachable = 'Check the host and port, and that it is running';
  // Codes come first, because a message can contain any word in the name of a host or a database.
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return failed('STORAGE_FAILED', unreachable);
  if (code === '28000') return failed('NOT_ALLOWED', 'Check the user, `sslmode` and pg_hba.conf');
  if (code === '3D000') return failed('INVALID_ARGUMENT', 'Create the database, or correct its name');
  if (code === '53300') return failed('STORAGE_FAILED', "Lower the pool's `max`, or use a pooler");
  if (code === '42501') {
    if (message.includes('row-level security')) return failed('NOT_ALLOWED', "Disable it for the server's tables");
    const isConnecting = error instanceof Unanswered;
    const toConnect = "The role needs CONNECT on the database, and the privileges for the pool's options and hooks";
    return failed('NOT_ALLOWED', isConnecting ? toConnect : privilegeAdvice(schema));
  }
  if (code.startsWith('28') || /password|SASL/.test(message)) {
    return failed('NOT_ALLOWED', 'Check the user, the password and pg_hba.conf');
  }
  if (cause instanceof Silence) {
    return failed(
      'STORAGE_FAILED',
      "Check the host, the port, the firewall and the pool's `connectionTimeoutMillis`, and that any synchronous " +
        'standby is up',
    );
  }
  if (/SSL|TLS|certificate/i.test(message)) return failed('STORAGE_FAILED', 'Check `sslmode` and the certificates');
  const isUnreachable = error instanceof Unanswered && !/^\d/.test(code);
  return failed('STORAGE_FAILED', isUnreachable ? unreachable : 'See its log');
}

/** @param resumeMs extends the time limit, because a pooler accepts a connection before the database has resumed */
async function checkPrimary(sql: Connections, target: string, resumeMs: number): Promise<void> {
  const [[version, isStandby, readOnly] = []] = await sql.query(
    `SELECT current_setting('server_version'), pg_is_in_recovery()::text, current_setting('transaction_read_only')`,
    [],
    resumeMs,
  );
  if (Number.parseInt(version ?? '', 10) < oldestVersion) {
    throw new RaftError(
      'NOT_SUPPORTED',
      `PostgreSQL at ${target} has version ${version}: use ${oldestVersion} or newer`,
    );
  }
  if (readOnly !== 'on') return;
  const problem = isStandby === 'true' ? 'a read-only standby: connect to the primary' : 'read-only for this role';
  throw new RaftError('INVALID_ARGUMENT', `PostgreSQL at ${target} is ${problem}`);
}

/** Warns of settings with which the database can lose acknowledged commands. It needs no special privileges. */
async function checkDurability(sql: Connections, logProblem: ProblemLog): Promise<void> {
  const [[fsync, synchronous, hasStandbys, neonIds] = []] = await sql.query(
    `SELECT current_setting('fsync'), current_setting('synchronous_standby_names'), (
       EXISTS (SELECT FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary) OR
       EXISTS (SELECT FROM pg_stat_replication WHERE application_name <> 'pg_basebackup'
         AND pid NOT IN (SELECT active_pid FROM pg_replication_slots WHERE active_pid IS NOT NULL))
     )::text, concat(current_setting('neon.tenant_id', true), current_setting('neon.timeline_id', true))`,
  );
  // On Neon, a commit waits for the storage service, which acts as the standby `walproposer`, and not for a local disk.
  const isNeon = neonIds !== '' || synchronous === 'walproposer';
  const unsynced =
    'PostgreSQL runs with fsync off, so a power failure can lose acknowledged commands, unless your provider ' +
    'makes commits durable in another way';
  const asynchronous =
    'all streaming standbys of PostgreSQL are asynchronous, so promoting one can lose acknowledged commands: fail ' +
    "over only to a standby in synchronous_standby_names, or to your provider's synchronous copy";
  logProblem('fsync', fsync === 'off' && !isNeon ? unsynced : null);
  logProblem('standbys', hasStandbys === 'true' && synchronous === '' ? asynchronous : null);
}

/**
 * Connects, and creates or migrates the schema. Fails at the first error, instead of waiting for the database.
 * @throws RaftError INVALID_ARGUMENT, NOT_ALLOWED, NOT_SUPPORTED, STORAGE_FAILED
 */
export async function openTables(option: PostgresOption, init: PostgresInit): Promise<PostgresTables> {
  const { schema } = option;
  const { clock, log, mustExist = false } = init;
  const target = targetOf(option, clock);
  const tables = new PostgresTables(option, clock);
  const { sql } = tables;
  const logProblem = problemLog(log, '');
  try {
    await checkPrimary(sql, target, connectMsOf(option.pool));
    if (mustExist && (((await schemaVersion(sql, schema)) ?? 0) === 0 || (await tables.serverKey(null)) === null)) {
      throw new RaftError(
        'INVALID_ARGUMENT',
        `no server has used the schema "${schema}" at ${target}: start one first`,
      );
    }
    await prepareSchema(sql, schema);
    await warnOfGrants(sql, schema, logProblem);
    await checkDurability(sql, logProblem);
  } catch (error) {
    await tables.close();
    throw explain(error, target, schema);
  }
  tables.onClose = clock.every(recheckMs, () => {
    // A process whose heartbeat is paused sends no query (H10).
    if (clock.now() - tables.beatenAt < gapMs) void checkDurability(sql, logProblem).catch(() => undefined);
  });
  return tables;
}

/** Opens the store of a server. See `openTables`. */
export async function openPostgres(option: PostgresOption, init: PostgresInit): Promise<LeasedStore> {
  const { clock, log } = init;
  const tables = await openTables(option, init);
  // The first heartbeat retries after a failure, and reports it.
  await tables.connect().catch(() => undefined);
  try {
    return await LeasedStore.open({ tables, clock, log, randomId: randomUUID, address: option.address });
  } catch (error) {
    throw explain(error, targetOf(option, clock), option.schema);
  }
}
