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

interface Submittable {
  submit: (protocol: Protocol) => unknown;
  handleCommandComplete: (message: unknown, protocol: Protocol) => void;
}

/** The class `Query` of `pg`. */
export type QueryClass = new (
  config: object,
  callback: (error: Error | null | undefined, results: QueryResults) => void,
) => Submittable;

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

/** Hides the prelude's results from a query. Before 8.4.1, `pg` would send a `Sync` for each of them. */
function skipPreludeResults(query: Submittable): void {
  const complete = query.handleCommandComplete.bind(query);
  let results = 0;
  query.handleCommandComplete = (message, protocol) => {
    if (++results > prelude.length) complete(message, protocol);
  };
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
    skipPreludeResults(query);
    const submit = query.submit.bind(query);
    // Everything up to the message `Sync`, which the query sends last, is one transaction.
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
