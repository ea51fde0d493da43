/**
 * Sends a statement together with the settings that the store relies on. Used by `PostgresConnection`.
 *
 * The settings last for the statement's transaction, and share its round trip. Settings of the session would reach
 * other clients of a transaction pooler, and a separate `COMMIT` would let a frozen process hold locks.
 */
import type { Socket } from 'node:net';

/** Every column is read as text, whichever type parsers the application has installed. */
export type Row = readonly (string | null)[];
export const asText: object = { getTypeParser: () => String };

/** The protocol messages that `pg` offers to custom queries, such as those of `pg-cursor`. */
interface Protocol {
  readonly stream?: Partial<Socket>;
  parse(message: { readonly text: string }): void;
  bind(message: object): void;
  execute(message: object): void;
}

interface QueryResult {
  readonly rows?: Row[];
}

/** Several statements have one result each. */
type QueryResults = QueryResult | QueryResult[];

/** The class `Query` of `pg`. */
export type QueryClass = new (
  config: object,
  callback: (error: Error | null | undefined, results: QueryResults) => void,
) => { submit: (protocol: Protocol) => unknown };

export interface Queryable {
  /** The native client has none. */
  readonly connection?: Protocol;
  query(config: object): Promise<QueryResults>;
}

const localSettings = [
  // A cancelled wait for the standby is reported only by a warning.
  `set_config('client_min_messages', 'warning', true)`,
  // The time limits of the role are meant for the application. A large write would exceed them in every attempt.
  `set_config('statement_timeout', '0', true)`,
  `set_config('lock_timeout', '4s', true)`,
  // This setting exists from PostgreSQL 17 on.
  `CASE WHEN current_setting('transaction_timeout', true) <> '0' THEN set_config('transaction_timeout', '0', true) END`,
  // A null in an array marks a deletion.
  `set_config('array_nulls', 'on', true)`,
];

/** Neither statement returns a row. */
const prelude = [
  // This is `SET TRANSACTION`, without the warning that it logs unless `BEGIN` has preceded it.
  `SET transaction_isolation = 'read committed'`,
  `SELECT WHERE concat(${localSettings.join(', ')}) = ''`,
];

const lastRows = (results: QueryResults): Row[] => (Array.isArray(results) ? results.at(-1) : results)?.rows ?? [];

/**
 * Returns whether `pg` ends a statement with `Flush`, as it did before 8.4.1. It then sends a `Sync` for each result,
 * those of the prelude included, and takes the surplus replies for the results of later statements. An application's
 * pool does not tell its version, so this submits a query to a stub.
 */
export function defersSync(Query: QueryClass): boolean {
  const sent = new Set<string>();
  const record = (message: string) => (): void => void sent.add(message);
  const stub = {
    parsedStatements: {},
    parse: record('Parse'),
    bind: record('Bind'),
    describe: record('Describe'),
    execute: record('Execute'),
    flush: record('Flush'),
    sync: record('Sync'),
  };
  try {
    new Query({ text: 'SELECT $1', values: [''] }, () => undefined).submit(stub);
  } catch {
    // The native client has another interface.
    return false;
  }
  return sent.has('Flush') && !sent.has('Sync');
}

/** Runs a statement in a transaction of its own. Without `values`, the text may hold several. */
export async function runStatement(
  client: Queryable,
  Query: QueryClass,
  text: string,
  values: readonly unknown[] = [],
): Promise<readonly Row[]> {
  const config = { text, values, rowMode: 'array', types: asText };
  if (values.length === 0) {
    return lastRows(await client.query({ ...config, text: [...prelude, text].join(';'), values: undefined }));
  }
  if (client.connection === undefined) return lastRows(await client.query(config));
  return new Promise((resolve, reject) => {
    const query = new Query(config, (error, results) => (error ? reject(error) : resolve(lastRows(results))));
    const submit = query.submit.bind(query);
    // Everything up to the message `Sync`, which `submit` sends last, is one transaction.
    query.submit = (protocol) => {
      protocol.stream?.cork?.();
      try {
        for (const setting of prelude) {
          protocol.parse({ text: setting });
          protocol.bind({});
          protocol.execute({});
        }
        return submit(protocol);
      } finally {
        protocol.stream?.uncork?.();
      }
    };
    void client.query(query);
  });
}
