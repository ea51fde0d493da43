/** The storage of a simulated Durable Object. Every write is durable at once. */
import type { HostingContext, Sql } from '../../../src/server/edge/hosting/hosting-runtime.ts';

type Row = Readonly<Record<string, string | number | undefined>>;

/** Node 20 has no SQLite. This runs the object's plain statements, on tables keyed by their first column. */
function simulatedSql(): Sql {
  const tables = new Map<string, { readonly columns: readonly string[]; readonly rows: Map<unknown, Row> }>();

  function run(query: string, values: readonly (string | number)[]): Row[] {
    const [, created, definition = ''] = /^CREATE TABLE IF NOT EXISTS (\w+) \((.*)\)/.exec(query) ?? [];
    if (created !== undefined) {
      const columns = definition.split(', ').map((column) => column.replace(/ .*/, ''));
      if (!tables.has(created)) tables.set(created, { columns, rows: new Map() });
      return [];
    }
    const statement = /^(\w+) .*(?:FROM|INTO) (\w+)(?: VALUES .*| WHERE (\w+) ([=<]) \?| ORDER BY rowid)?$/.exec(query);
    const [, verb, name = '', column, operator] = statement ?? [];
    const table = tables.get(name);
    if (table === undefined) throw new Error(`the simulation cannot run: ${query}`);
    const [first = ''] = values;
    if (verb === 'INSERT') {
      table.rows.set(first, Object.fromEntries(table.columns.map((each, i) => [each, values[i]])));
      return [];
    }
    const matches = (row: Row): boolean =>
      column === undefined || (operator === '=' ? row[column] === first : (row[column] ?? '') < first);
    const found = [...table.rows].filter(([, row]) => matches(row));
    if (verb === 'DELETE') for (const [key] of found) table.rows.delete(key);
    return found.map(([, row]) => row);
  }

  return {
    exec(query, ...values) {
      const rows = run(query, values);
      return { toArray: () => rows };
    },
  };
}

export function simulatedStorage(): HostingContext['storage'] {
  const rows = new Map<string, Uint8Array>();
  const done = (): Promise<void> => Promise.resolve();
  return {
    kv: {
      get: (key) => structuredClone(rows.get(key)),
      put: (key, value) => void rows.set(key, structuredClone(value)),
      delete: (key) => rows.delete(key),
      list({ start = '', end, reverse, limit }) {
        const found = [...rows].filter(([key]) => key >= start && (end === undefined || key < end));
        found.sort(([one], [other]) => (one < other ? -1 : 1));
        return structuredClone((reverse === true ? found.reverse() : found).slice(0, limit));
      },
    },
    sql: { databaseSize: 0, ...simulatedSql() },
    transactionSync: (change) => change(),
    sync: done,
    deleteAll: () => Promise.reject(new Error('neither Worker deletes its storage')),
    setAlarm: done,
    deleteAlarm: done,
  };
}
