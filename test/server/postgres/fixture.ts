/** Opens stores on a temporary PostgreSQL cluster. Each test gets a schema of its own. */
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { hasPostgres, TemporaryPostgres } from '../../../scripts/shared/postgres.ts';
import type { Clock } from '../../../src/clock.ts';
import { NodeClock } from '../../../src/node/node-host.ts';
import type { LeasedStore } from '../../../src/server/leases/leased-store.ts';
import type { Claim, NameStore } from '../../../src/server/name-store.ts';
import { openPostgres } from '../../../src/server/postgres/open-postgres.ts';
import { postgres } from '../../../src/server/postgres/postgres-option.ts';
import { describeEvent } from '../../../src/server/problem-log.ts';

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
  { clock = new NodeClock(), address, log = [] }: StoreSetup = {},
): Promise<LeasedStore> {
  const option = postgres(typeof database === 'string' ? poolFor(database) : database, { schema, address });
  const store = await openPostgres(option, { clock, log: (event) => log.push(describeEvent(event)) });
  onTestFinished(() => store.close());
  return store;
}

/** Claims a name, as soon as no other process owns it. */
export async function own(store: NameStore, name: string): Promise<Claim> {
  for (;;) {
    const claim = await store.claim(name, { isOwnerUnreachable: false });
    if ('database' in claim) return claim;
    await new Promise<void>((resolve) => store.cluster?.onHeartbeat(resolve));
  }
}
