/** Creates and reads the SQL tables into which the soak's backend mirrors its change feeds. */
import pg from 'pg';
import type { History, Row } from './history.ts';

/** The table has no unique constraint, so that a repeated command shows up instead of being refused. */
const schema = `
  CREATE TABLE soak_cursors (name text PRIMARY KEY, cursor text);
  CREATE TABLE soak_commands (id bigserial, name text, command text, count integer, checksum double precision);
  CREATE INDEX ON soak_commands (name, id)`;

export class MirrorTable {
  readonly #pool: pg.Pool;
  /** The id of the last row that was read for each name. */
  readonly #read = new Map<string, string>();

  private constructor(connectionString: string) {
    // The pool replaces an idle connection that the database has closed.
    this.#pool = new pg.Pool({ connectionString, max: 1 }).on('error', () => undefined);
  }

  static async create(url: string, names: readonly string[]): Promise<MirrorTable> {
    const table = new MirrorTable(url);
    await table.#pool.query(schema);
    await table.#pool.query('INSERT INTO soak_cursors (name) SELECT unnest($1::text[])', [names]);
    return table;
  }

  /** Passes the new rows of a name to its history, in the order of their insertion. */
  async readInto(history: History): Promise<void> {
    const { name } = history;
    const select = 'SELECT * FROM soak_commands WHERE name = $1 AND id > $2 ORDER BY id';
    const { rows } = await this.#pool.query<Row & { id: string }>(select, [name, this.#read.get(name) ?? '0']);
    for (const row of rows) {
      history.mirror(row);
      this.#read.set(name, row.id);
    }
  }

  close(): Promise<void> {
    return this.#pool.end();
  }
}
