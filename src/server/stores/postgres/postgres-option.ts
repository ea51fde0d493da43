/** `postgres(pool)`, the value of `ServerOptions.store` that selects PostgreSQL. It imports nothing from `pg`. */
import { callOptions, invalid, validator } from '../../../arguments.ts';

/** A `Pool` of the package `pg`. Only its shape is declared, so that these types compile without that package. */
export interface PostgresPool {
  readonly totalCount: number;
  connect(): Promise<unknown>;
}

/** Options of `postgres`. */
export interface PostgresOptions {
  /**
   * The origin at which the other processes reach this one, such as `http://10.0.0.7:8080`. Default: the port of the
   * attached HTTP server, on the IP address by which this process reaches the database.
   */
  readonly address?: string | undefined;
  /** The schema for the server's tables. It is created if necessary. Default: `flotilla`. */
  readonly schema?: string | undefined;
}

/** Stores all namespaces in PostgreSQL, which any number of processes share. Returned by `postgres`. */
export interface PostgresOption {
  readonly pool: PostgresPool;
  readonly address: string | null;
  readonly schema: string;
}

export const defaultSchema = 'flotilla';

function isOrigin(given: unknown): boolean {
  const { protocol, origin, href } = new URL(given as string);
  return typeof given === 'string' && /^https?:$/.test(protocol) && href === `${origin}/`;
}

const validateOptions = callOptions<PostgresOptions>({
  address: validator('an origin such as http://10.0.0.7:8080', isOrigin),
  schema: validator(
    'a name of up to 63 letters, digits, "-" and "_" that does not start with "pg_"',
    (given) => typeof given === 'string' && /^(?!pg_)[\w-]{1,63}$/.test(given),
  ),
});

/**
 * Selects PostgreSQL as the `store` of a server. The server opens connections of its own with the pool's settings: one
 * for its heartbeat, and as many as the pool's `max`, but at most 10. It never borrows from the pool or closes it.
 * @throws RaftError INVALID_ARGUMENT
 */
export function postgres(pool: PostgresPool, options: PostgresOptions = {}): PostgresOption {
  const given = pool as { readonly Client?: unknown; readonly options?: unknown } | null | undefined;
  // The message leaves out the value, which may be a URL with a password.
  if (typeof given?.Client !== 'function' || typeof given.options !== 'object') {
    throw invalid('pool must be a Pool of the package pg, such as `new pg.Pool({ connectionString })`');
  }
  const { address, schema = defaultSchema } = validateOptions(options);
  return { pool, schema, address: address === undefined ? null : new URL(address).origin };
}
