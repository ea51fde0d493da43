/** Who may use a board. Pages, server actions and `authorize` all apply this rule. */
import type { Sql } from './database.ts';

/** Returns a user's role, or null if there is no such board or the user was removed. A newcomer is an `editor`. */
export async function roleOf(sql: Sql, board: string, user: string): Promise<string | null> {
  const { rows } = await sql.query<{ role: string | null }>(
    `SELECT CASE WHEN user_id IS NULL THEN 'editor' ELSE role END AS role
     FROM boards LEFT JOIN members ON board = id AND user_id = $2 WHERE id = $1`,
    [board, user],
  );
  return rows[0]?.role ?? null;
}

/** Stores a user's role; null removes the user. */
export async function storeRole(sql: Sql, board: string, user: string, role: string | null): Promise<void> {
  const upsert = 'INSERT INTO members VALUES ($1, $2, $3) ON CONFLICT (board, user_id) DO UPDATE SET role = $3';
  await sql.query(upsert, [board, user, role]);
}
