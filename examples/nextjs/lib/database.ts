/** The SQL database: PostgreSQL if there is a URL, else PGlite, which is PostgreSQL embedded in this process. */
import pg from 'pg';

export interface Sql {
  query<Row extends object>(text: string, values?: unknown[]): Promise<{ rows: Row[] }>;
}

export interface Database extends Sql {
  /** Absent with PGlite. */
  readonly pool?: pg.Pool;
  transaction(work: (sql: Sql) => Promise<void>): Promise<void>;
  close(): Promise<void>;
}

const tables = [
  'users (id text PRIMARY KEY, name text NOT NULL UNIQUE)',
  'boards (id text PRIMARY KEY, title text NOT NULL, cursor text)',
  // The role of a removed user is NULL.
  'members (board text REFERENCES boards, user_id text REFERENCES users, role text, PRIMARY KEY (board, user_id))',
  // `jsonb` would refuse a story that contains U+0000, and the mirror would never get past that command.
  `commands (id serial PRIMARY KEY, board text NOT NULL REFERENCES boards, user_id text, command json NOT NULL,
    at timestamptz NOT NULL)`,
];

function connect(connectionString: string): Database {
  const pool = new pg.Pool({ connectionString });
  // Without these listeners, a lost connection would end the process. Its queries fail by themselves.
  pool.on('connect', (client) => client.on('error', () => undefined));
  pool.on('error', (error) => console.warn(`PostgreSQL: ${error.message}`));
  return {
    pool,
    query: (text, values) => pool.query(text, values),
    async transaction(work) {
      const client = await pool.connect();
      try {
        await client.query('BEGIN');
        await work(client);
        await client.query('COMMIT');
        client.release();
      } catch (error) {
        // Closing the connection rolls the transaction back.
        client.release(true);
        throw error;
      }
    },
    close: () => pool.end(),
  };
}

async function embed(directory: string): Promise<Database> {
  const { PGlite } = await import('@electric-sql/pglite');
  return PGlite.create(directory);
}

export async function openDatabase(url: string | undefined, directory: string): Promise<Database> {
  const database = url === undefined ? await embed(directory) : connect(url);
  await database.transaction(async (sql) => {
    // Several processes may start at the same time.
    await sql.query("SELECT pg_advisory_xact_lock(hashtext('planning-poker'))");
    for (const table of tables) await sql.query(`CREATE TABLE IF NOT EXISTS ${table}`);
    await sql.query('CREATE INDEX IF NOT EXISTS commands_of_board ON commands (board, id)');
  });
  return database;
}
