/** Opens stores on a temporary PostgreSQL cluster. Each test gets a schema of its own. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { hasPostgres, postgresPassword, TemporaryPostgres } from '../../../../scripts/shared/postgres.ts';
import type { Clock } from '../../../../src/clock.ts';
import { beatMs } from '../../../../src/server/stores/leases/fenced-tables.ts';
import type { LeasedStore } from '../../../../src/server/stores/leases/leased-store.ts';
import type { Claim, NamespaceStore } from '../../../../src/server/namespaces/namespace-store.ts';
import { openPostgres } from '../../../../src/server/stores/postgres/open-postgres.ts';
import { postgres } from '../../../../src/server/stores/postgres/postgres-option.ts';
import { describeEvent } from '../../../../src/server/namespaces/problem-log.ts';
import { systemClock } from '../../../../src/system-clock.ts';

/** Runs a cluster for the tests of a file, and returns a function that returns it. */
export function usePostgres(): () => TemporaryPostgres {
  let cluster: TemporaryPostgres | undefined;
  beforeAll(async () => {
    if (hasPostgres) cluster = await TemporaryPostgres.create();
  });
  afterAll(() => cluster?.remove());
  return () => cluster ?? expect.unreachable('PostgreSQL is not running');
}

let schemas = 0;
export const newSchema = (): string => `schema_${++schemas}`;

/** Creates a pool that is ended after the test. */
export function poolFor(url: string, config: pg.PoolConfig = {}): pg.Pool {
  const pool = new pg.Pool({ connectionString: url, ...config });
  onTestFinished(() => pool.end());
  return pool;
}

/** Creates a role with the privileges that the guide lists, and returns its URL. It cannot migrate the schema. */
export async function restrictedRole(cluster: TemporaryPostgres, schema: string): Promise<string> {
  const role = `user_of_${schema}`;
  await cluster.query(`CREATE ROLE ${role} LOGIN PASSWORD '${postgresPassword}';
    GRANT USAGE ON SCHEMA ${schema} TO ${role};
    GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA ${schema} TO ${role}`);
  return cluster.url().replace('//postgres', `//${role}`);
}

export interface StoreSetup {
  readonly clock?: Clock;
  readonly address?: string;
  /** Receives the lines of the store's log. */
  readonly log?: string[];
}

/** Opens a store, as one process does. It is closed after the test. */
export async function openStore(
  database: string | pg.Pool,
  schema: string,
  { clock = systemClock, address, log = [] }: StoreSetup = {},
): Promise<LeasedStore> {
  const option = postgres(typeof database === 'string' ? poolFor(database) : database, { schema, address });
  const store = await openPostgres(option, { clock, log: (event) => log.push(describeEvent(event)) });
  onTestFinished(() => store.close());
  return store;
}

/** Claims a namespace, as soon as no other process owns it. */
export async function own(store: NamespaceStore, name: string): Promise<Claim> {
  for (;;) {
    const claim = await store.claim(name, { isOwnerUnreachable: false });
    if ('database' in claim) return claim;
    await heartbeats(store, 1);
  }
}

export function heartbeats({ cluster }: NamespaceStore, count: number): Promise<void> {
  return new Promise((resolve) => {
    let seen = 0;
    const stop = cluster?.onHeartbeat(() => {
      if (++seen < count) return;
      stop?.();
      resolve();
    });
  });
}

export const writeNote = ({ database }: Claim, text: string): Promise<void> => database.writeNotes([['note', text]]);
export const checkFence = ({ database }: Claim): Promise<unknown> =>
  database.connection.read(async (level) => level.check?.());

/** Real time, in which a test can suspend the heartbeat and skip ahead. */
export interface SuspendableClock extends Clock {
  isBeating: boolean;
  skippedMs: number;
}

export function suspendableClock(): SuspendableClock {
  const clock: SuspendableClock = {
    ...systemClock,
    isBeating: true,
    skippedMs: 0,
    now: () => systemClock.now() + clock.skippedMs,
    every: (milliseconds, callback) =>
      systemClock.every(milliseconds, () => (clock.isBeating || milliseconds !== beatMs ? callback() : undefined)),
  };
  return clock;
}

/** A TCP relay in front of a cluster, which stands for the network. It is closed after the test. */
export class Relay {
  /** The port that new connections go to. */
  target: number;
  /** Cuts the connection instead of passing on the response to the next request with this text. */
  loseAnswerTo: string | null = null;
  /** Returns how long a new connection carries nothing. */
  delayMs: () => number = () => 0;
  /** What the clients have sent. */
  readonly sent: Buffer[] = [];
  url = '';
  readonly #sockets = new Set<Socket>();

  private constructor(target: number) {
    this.target = target;
  }

  static async open(cluster: TemporaryPostgres): Promise<Relay> {
    const relay = new Relay(cluster.port);
    const server = createServer((client) => relay.#accept(client)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    relay.url = Object.assign(new URL(cluster.url()), { port: (server.address() as AddressInfo).port }).href;
    onTestFinished(() => {
      server.close();
      relay.cut();
    });
    return relay;
  }

  #accept(client: Socket): void {
    const database = connect(this.target, '127.0.0.1');
    let isDoomed = false;
    client.on('data', (bytes: Buffer) => {
      if (this.loseAnswerTo !== null && bytes.includes(this.loseAnswerTo)) [isDoomed, this.loseAnswerTo] = [true, null];
      this.sent.push(bytes);
      database.write(bytes);
    });
    client.pause();
    setTimeout(() => client.resume(), this.delayMs()).unref();
    database.on('data', (bytes) => (isDoomed ? client.destroy() : client.write(bytes)));
    for (const [one, other] of [
      [client, database],
      [database, client],
    ] as const) {
      this.#sockets.add(one.setNoDelay());
      one.on('error', () => undefined).on('close', () => other.destroy());
    }
  }

  /** Closes the open connections. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Makes the open connections carry nothing, without closing them. New connections work. */
  silence(): void {
    for (const socket of this.#sockets) socket.removeAllListeners('data').removeAllListeners('close').pause();
  }
}
