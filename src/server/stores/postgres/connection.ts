/** One connection to PostgreSQL, made with the settings of the application's pool. Used by `Connections`. */
import type { EventEmitter } from 'node:events';
import type { Clock } from '../../../clock.ts';
import { messageOf } from '../../hosting/catalog/server-settings.ts';
import { Unanswered } from '../leases/fenced-tables.ts';
import type { PostgresPool } from './postgres-option.ts';
import { asText, type Queryable, type QueryClass, type Row, runStatement } from './statement.ts';

/** What is used of a `Client` of `pg`. */
interface Client extends EventEmitter, Queryable {
  readonly host?: string;
  readonly port?: number;
  readonly database?: string;
  connect(): Promise<unknown>;
  end(): Promise<unknown>;
}

interface PoolInternals extends EventEmitter {
  readonly Client: { new (options: object): Client; readonly Query: QueryClass };
  readonly options: {
    readonly max?: number;
    readonly connectionString?: string;
    readonly connectionTimeoutMillis?: number;
    readonly password?: unknown;
    readonly onConnect?: (client: Client) => unknown;
  };
}

export const internalsOf = (pool: PostgresPool): PoolInternals => pool as unknown as PoolInternals;

/** The `cause` of an `Unanswered` error if the database has sent nothing for too long. */
export class Silence extends Error {}

/** The time limit for connecting if the pool has none. A paused database resumes within it. */
const defaultConnectMs = 30_000;

/** Returns how long the database may send nothing while a connection is opened. */
export function connectMsOf(pool: PostgresPool): number {
  const given = Number(internalsOf(pool).options.connectionTimeoutMillis);
  return given > 0 ? given : defaultConnectMs;
}

/** Silence is counted in ticks, so that a pause of this process does not count as one of the database. */
const tickMs = 250;
/** How long a connection waits for the database to confirm its end. */
const endMs = 300;

/** The SQLSTATEs of a lost connection, a conflict, a lack of resources, a shutdown, a lock timeout and a standby. */
const transientCodes = /^(08|40|53|57|58|55P03|25006)/;

export function codeOf(error: unknown): string {
  const code = (error as { readonly code?: unknown } | null)?.code;
  return typeof code === 'string' ? code : '';
}

/** Errors from the database have a severity. Any other is about the connection. */
const isTransient = (error: unknown): boolean =>
  (error as { readonly severity?: string }).severity === undefined || transientCodes.test(codeOf(error));

/** Node reports a failure to connect to all addresses of a host without a message. */
const unanswered = (cause: unknown): Unanswered => new Unanswered(messageOf(cause) || codeOf(cause), { cause });

/**
 * A connection is new, connected or broken. It breaks on a failure to connect, a transient error, silence, `destroy` or
 * `end`. That is final: the pending call and all later ones throw `Unanswered`. Any other error of a statement leaves
 * it usable.
 *
 * The caller must run only one call at a time, because `#interrupt` can reject only one.
 */
export class PostgresConnection {
  readonly createdAt: number;
  readonly #pool: PoolInternals;
  readonly #clock: Clock;
  readonly #client: Client;
  #isConnected = false;
  #isBroken = false;
  #interrupt: ((cause: unknown) => void) | null = null;

  /** Throws if the pool's connection string is invalid. */
  constructor(pool: PostgresPool, clock: Clock) {
    this.#pool = internalsOf(pool);
    this.#clock = clock;
    this.createdAt = clock.now();
    const { Client, options } = this.#pool;
    this.#client = new Client({
      fallback_application_name: 'flotilla',
      ...options,
      // The pool hides the password from enumeration.
      password: options.password,
      // The application's time limits are meant for its own statements.
      statement_timeout: false,
      query_timeout: false,
      connectionTimeoutMillis: 0,
      types: asText,
      binary: false,
    });
    this.#client.on('error', (error) => this.destroy(error));
    // A commit whose wait for the standby is cancelled reports success, with only this warning.
    this.#client.on('notice', (notice: Error & { readonly routine?: string }) => {
      if (notice.routine === 'SyncRepWaitForLSN') this.destroy(new Error(notice.message));
    });
  }

  /** The host, port and database, without credentials. */
  get target(): string {
    const { host, port, database } = this.#client;
    return `${host}:${port}/${database}`;
  }

  get localHost(): string | null {
    return this.#client.connection?.stream?.localAddress ?? null;
  }

  get isBroken(): boolean {
    return this.#isBroken;
  }

  /**
   * Runs a statement. Without `values`, the text may hold several, which form one transaction.
   * @param silentMs how long the database may send nothing
   * @throws Unanswered, after which the connection is broken; or the database's error
   */
  query(text: string, values: readonly unknown[] | undefined, silentMs: number): Promise<readonly Row[]> {
    return this.#watch(() => runStatement(this.#client, this.#pool.Client.Query, text, values), silentMs, isTransient);
  }

  /**
   * Connects, and runs the pool's hooks, in which an application may set the role.
   * @throws Unanswered, after which the connection is broken
   */
  connect(silentMs: number): Promise<void> {
    const connect = async (): Promise<void> => {
      await this.#client.connect();
      await this.#pool.options.onConnect?.(this.#client);
      this.#pool.emit('connect', this.#client);
      this.#isConnected = true;
    };
    return this.#watch(connect, silentMs, () => true);
  }

  async #watch<Result>(
    action: () => Promise<Result>,
    silentMs: number,
    breaks: (error: unknown) => boolean,
  ): Promise<Result> {
    if (this.#isBroken) throw new Unanswered('the connection is closed');
    const received = (): number => this.#client.connection?.stream?.bytesRead ?? 0;
    let bytes = received();
    let ticks = 0;
    const seconds = Math.round(silentMs / 100) / 10;
    const stopTimer = this.#clock.every(tickMs, () => {
      ticks = received() === bytes ? ticks + 1 : 0;
      bytes = received();
      if (ticks * tickMs >= silentMs) this.destroy(new Silence(`no response for ${seconds} s`));
    });
    try {
      return await new Promise<Result>((resolve, reject) => {
        this.#interrupt = (cause) => reject(unanswered(cause));
        action().then(resolve, (error: unknown) => (breaks(error) ? this.destroy(error) : reject(error as Error)));
      });
    } finally {
      this.#interrupt = null;
      stopTimer();
    }
  }

  /** Closes the socket without waiting for the database. A pending statement throws `Unanswered`. */
  destroy(cause: unknown): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    this.#interrupt?.(cause);
    this.#client.end().catch(() => undefined);
    this.#client.connection?.stream?.destroy?.();
  }

  /** Closes the connection in an orderly way if it is idle. */
  async end(): Promise<void> {
    if (this.#interrupt === null && this.#isConnected && !this.#isBroken) {
      await new Promise<void>((resolve) => {
        const stopTimer = this.#clock.after(endMs, resolve);
        void Promise.allSettled([this.#client.end()]).then(stopTimer).then(resolve);
      });
    }
    this.destroy(new Error('the connection is closed'));
  }
}
