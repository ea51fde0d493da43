/** The application of the cluster tests: it signs users in by token, and mirrors a namespace's commands into SQL. */
import type pg from 'pg';
import { defineMachine, type ReducerMachine } from '../../../src/machine/define/reducer.ts';
import type { FlotillaServer } from '../../../src/server/index.ts';

export const name = 'board';

/** Counts its commands, so the results of a complete feed are 1, 2, 3 and so on. */
export const counter: ReducerMachine<number, string, number> = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (state: number, _command: string) => ({ state: state + 1, result: state + 1 }),
});

/**
 * Copies the feed of a namespace into a table. Each row follows from one cursor, so a previous owner adds none twice.
 */
export async function mirror(flotilla: FlotillaServer, pool: pg.Pool, table: string): Promise<void> {
  const last = await pool.query<{ cursor: string }>(`SELECT cursor FROM ${table} ORDER BY result DESC LIMIT 1`);
  const after = last.rows[0]?.cursor ?? null;
  for await (const { previous, cursor, result } of flotilla.changes({ name, machine: counter, feed: 'sql', after })) {
    await pool.query(`INSERT INTO ${table} VALUES ($1, $2, $3)`, [previous ?? '', cursor, result]);
  }
}
