/** The storage of a simulated Durable Object. Every write is durable at once. */
import { DatabaseSync } from 'node:sqlite';
import type { HostingContext, Sql } from '../../../src/server/edge/hosting/hosting-runtime.ts';

function simulatedSql(): Sql {
  const database = new DatabaseSync(':memory:');
  return {
    exec(query, ...values) {
      const rows = database.prepare(query).all(...values);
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
