/** Writes each command of a board to the table `commands`, exactly once. */
import type { CursorStep, FlotillaServer } from 'flotilla/server';
import type { Database } from './database.ts';
import { poker } from './poker.ts';

/** Runs while a board is in use. If it throws or the process dies, it starts again from the stored cursor. */
export async function mirror(flotilla: FlotillaServer, database: Database, board: string, signal: AbortSignal) {
  /** Inserts a row and advances the cursor in one transaction, unless another process has advanced it. */
  const insert = ({ cursor, previous }: CursorStep, user: string | null, command: object, time: number) =>
    database.transaction(async (sql) => {
      const advance = 'UPDATE boards SET cursor = $2 WHERE id = $1 AND cursor IS NOT DISTINCT FROM $3 RETURNING id';
      const { rows } = await sql.query(advance, [board, cursor, previous]);
      if (rows.length === 0) throw new Error('another process has advanced the cursor');
      const values = [board, user, command, new Date(time)];
      await sql.query('INSERT INTO commands (board, user_id, command, at) VALUES ($1, $2, $3, $4)', values);
    });

  const { rows } = await database.query<{ cursor: string | null }>('SELECT cursor FROM boards WHERE id = $1', [board]);
  const changes = flotilla.changes({
    name: board,
    machine: poker,
    feed: 'sql',
    after: rows[0]?.cursor ?? null,
    signal,
    // After a restore from a backup, the history records the gap and continues from the board's state.
    resync: (step) => insert(step, null, { op: 'resync', round: step.state }, Date.now()),
  });
  for await (const change of changes) await insert(change, change.author?.id ?? null, change.command, change.wallTime);
}
