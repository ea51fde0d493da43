/**
 * A bounded set of connections that only the store uses. Borrowing from the application's pool would deadlock as soon
 * as all its connections were in transactions that await a command, and would not let the store end a hung statement.
 */
import type { Clock } from '../../../clock.ts';
import { Queue } from '../../../queue.ts';
import { Backoff } from '../../../retry.ts';
import { Unanswered } from '../leases/fenced-tables.ts';
import { connectMsOf, PostgresConnection, Silence } from './connection.ts';
import type { PostgresPool } from './postgres-option.ts';
import type { Row } from './statement.ts';

export interface ConnectionLimits {
  readonly size: number;
  /** How long a statement may get no response before its connection is replaced. */
  readonly silentMs: number;
  /**
   * That time doubles up to this limit while a statement keeps timing out. An abandoned write occupies a session of the
   * database for as long as it waits for a synchronous standby.
   */
  readonly maxSilentMs: number;
}

/** A connection is closed after it has been idle for between one and two of these periods. */
const idleMs = 30_000;
/** The slowest upload that does not count as silence. */
const bytesPerMs = 500;

/**
 * A connection is busy, while it connects or runs a statement, or idle. A broken one is never used again.
 *
 * Invariants:
 *
 * - At most `size` statements run, each on a connection of its own. The others wait in order of arrival. A statement
 *   that is still connecting can have two attempts open.
 * - A statement is sent at most once. The caller decides whether to repeat one that is `Unanswered`.
 * - After `close`, running, waiting and new statements throw `Unanswered`.
 */
export class Connections {
  readonly #pool: PostgresPool;
  readonly #clock: Clock;
  readonly #limits: ConnectionLimits;
  readonly #busy = new Set<PostgresConnection>();
  /** The most recently used is last. */
  #idle: { readonly connection: PostgresConnection; readonly since: number }[] = [];
  /** The number of statements that are running, or that have been woken to run. */
  #running = 0;
  readonly #waiting = new Queue<() => void>();
  /** The increased time limits, by statement. */
  readonly #silentMs = new Map<string, number>();
  readonly #stopTimer: () => void;
  #isClosed = false;
  /** The IP address of this end of the connection that was used last. */
  localHost: string | null = null;

  constructor(pool: PostgresPool, clock: Clock, limits: ConnectionLimits) {
    this.#pool = pool;
    this.#clock = clock;
    this.#limits = limits;
    this.#stopTimer = clock.every(idleMs, () => void this.#endIdle(clock.now() - idleMs));
  }

  /**
   * Runs a statement in a transaction of its own, and leaves no state in the session, so it passes through poolers.
   * @param workMs how long the statement itself may take, in addition to the usual limit
   * @throws Unanswered, or the database's error
   */
  async query(text: string, values?: readonly unknown[], workMs = 0): Promise<readonly Row[]> {
    if (this.#running < this.#limits.size) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await this.#run(text, values, workMs);
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }

  async #run(text: string, values: readonly unknown[] | undefined, workMs: number): Promise<readonly Row[]> {
    if (this.#isClosed) throw new Unanswered('the store is closed');
    this.#idle = this.#idle.filter(({ connection }) => !connection.isBroken);
    const connection = this.#idle.pop()?.connection ?? (await this.#connect());
    const silentMs = this.#silentMs.get(text) ?? this.#limits.silentMs;
    const bytes = values?.reduce<number>((sum, value) => sum + (Buffer.isBuffer(value) ? value.length : 0), 0) ?? 0;
    this.#busy.add(connection);
    try {
      const rows = await connection.query(text, values, silentMs + workMs + bytes / bytesPerMs);
      this.#silentMs.delete(text);
      this.localHost = connection.localHost;
      return rows;
    } catch (error) {
      if (error instanceof Unanswered && error.cause instanceof Silence) {
        this.#silentMs.set(text, Math.min(2 * silentMs, this.#limits.maxSilentMs));
        // Whatever has cut this connection has probably cut the idle ones too.
        void this.#endIdle(Number.POSITIVE_INFINITY);
      }
      throw error;
    } finally {
      this.#busy.delete(connection);
      if (!connection.isBroken) this.#idle.push({ connection, since: this.#clock.now() });
    }
  }

  /**
   * Opens a connection, and counts it as busy. A slow attempt may be waiting for a database that resumes, or for a host
   * that has failed. It therefore gets the whole time limit, while a second attempt is restarted beside it.
   */
  async #connect(): Promise<PostgresConnection> {
    const connectMs = connectMsOf(this.#pool);
    const delays = new Backoff(this.#limits.silentMs, this.#limits.maxSilentMs);
    const attempts: PostgresConnection[] = [];
    const attempt = async (): Promise<PostgresConnection> => {
      const connection = new PostgresConnection(this.#pool, this.#clock);
      attempts.push(connection);
      this.#busy.add(connection);
      await connection.connect(connectMs);
      return connection;
    };
    const abandon = (connection: PostgresConnection): void => {
      this.#busy.delete(connection);
      connection.destroy(new Error('the attempt to connect was abandoned'));
    };
    let stopTimer = (): void => undefined;
    let connected: PostgresConnection | undefined;
    try {
      connected = await new Promise<PostgresConnection>((resolve, reject) => {
        const restartSecond = (): void => {
          attempts.splice(1).forEach(abandon);
          attempt().then(resolve, () => undefined);
          stopTimer = this.#clock.after(delays.next(), restartSecond);
        };
        attempt().then(resolve, reject);
        stopTimer = this.#clock.after(delays.next(), restartSecond);
      });
      return connected;
    } finally {
      stopTimer();
      attempts.filter((connection) => connection !== connected).forEach(abandon);
    }
  }

  async #endIdle(before: number): Promise<void> {
    const ended = this.#idle.filter(({ since }) => since < before);
    this.#idle = this.#idle.slice(ended.length);
    await Promise.all(ended.map(({ connection }) => connection.end()));
  }

  /** Destroys the connections that were created before `time`. Their statements throw `Unanswered`. */
  dropOlderThan(time: number): void {
    for (const connection of [...this.#busy, ...this.#idle.map((idle) => idle.connection)]) {
      if (connection.createdAt <= time) connection.destroy(new Error('the connection was interrupted'));
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopTimer();
    for (const connection of this.#busy) connection.destroy(new Error('the store is closed'));
    await this.#endIdle(Number.POSITIVE_INFINITY);
  }
}
