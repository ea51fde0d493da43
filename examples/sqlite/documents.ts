/** A replicated table of documents in SQLite. Only the rows in use are in memory, so the table can be of any size. */
import { join } from 'node:path';
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import { crc32 } from 'node:zlib';
import {
  type Checkpoint,
  definePersistentMachine,
  type MachineDefinition,
  type PersistentMachine,
  type SnapshotWriter,
} from 'flotilla';

interface Document {
  readonly name: string;
  /** How often the document has been written. */
  readonly revision: number;
  readonly body: Uint8Array;
}

/** The number of commands so far, and a running checksum of them. */
interface Totals {
  readonly writes: number;
  readonly checksum: number;
}

/** What `group.state` offers: queries, not data. */
export interface Queries {
  get(name: string): Document | undefined;
  totals(): Totals;
}

type Fields = Record<string, SQLInputValue>;

const columns = '(name TEXT PRIMARY KEY, revision INTEGER NOT NULL, body BLOB NOT NULL)';

/** A command, like a section of a snapshot, is a line of JSON followed by a body. */
export function encode(head: object, body: Uint8Array = new Uint8Array()): Buffer {
  return Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), body]);
}

function decode(bytes: Uint8Array): { readonly head: Fields; readonly body: Buffer } {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = buffer.indexOf('\n');
  return {
    head: JSON.parse(buffer.toString('utf8', 0, end)) as Fields,
    body: buffer.subarray(end + 1),
  };
}

/** Opens a connection that waits up to five seconds for a lock. */
const connect = (file: string): DatabaseSync => new DatabaseSync(file, { timeout: 5000 });

const totalsIn = (db: DatabaseSync): Totals =>
  db.prepare('SELECT writes, checksum FROM totals').get() as unknown as Totals;

/** The low byte of the code of each violated constraint: `SQLITE_CONSTRAINT`. */
const constraintCode = 19;

class Documents implements PersistentMachine<Queries> {
  readonly #db: DatabaseSync;
  state: Queries;

  constructor(file: string) {
    const db = connect(file);
    db.exec('PRAGMA journal_mode = WAL');
    // A power failure may lose the latest transactions. Flotilla then applies their commands again.
    db.exec('PRAGMA synchronous = NORMAL');
    db.exec(`
      CREATE TABLE IF NOT EXISTS documents ${columns};
      CREATE TABLE IF NOT EXISTS totals AS SELECT 0 AS writes, 0 AS checksum;
      CREATE TABLE IF NOT EXISTS checkpoint (id INTEGER PRIMARY KEY, "index" INTEGER NOT NULL, data BLOB NOT NULL);
    `);
    const select = db.prepare('SELECT * FROM documents WHERE name = ?');
    this.#db = db;
    this.state = { get: (name) => select.get(name) as Document | undefined, totals: () => totalsIn(db) };
  }

  checkpoint(): Checkpoint | null {
    return (this.#db.prepare('SELECT "index", data FROM checkpoint').get() as Checkpoint | undefined) ?? null;
  }

  begin(): void {
    this.#db.exec('BEGIN IMMEDIATE');
  }

  /** Writes a document, and returns its revision. */
  apply(command: Uint8Array): Uint8Array {
    const { head, body } = decode(command);
    const { name } = head;
    // Reject a command before changing anything, or wrap the changes in a `SAVEPOINT`, which nests.
    if (typeof name !== 'string' || name === '') throw new Error('a document needs a name');
    // SQLite returns a lone surrogate as U+FFFD, so a snapshot would change such a name.
    if (/\p{Surrogate}/u.test(name)) throw new Error('a name must be well-formed Unicode');
    const revision = (this.state.get(name)?.revision ?? 0) + 1;
    this.#db.prepare('INSERT OR REPLACE INTO documents VALUES (?, ?, ?)').run(name, revision, body);
    this.#db.prepare('UPDATE totals SET writes = writes + 1, checksum = ?').run(crc32(command, this.digest()));
    // A new value notifies the subscribers.
    this.state = { ...this.state };
    return Buffer.from(String(revision));
  }

  commit({ index, data }: Checkpoint): void {
    this.#db.prepare('INSERT OR REPLACE INTO checkpoint VALUES (1, ?, ?)').run(index, data);
    this.#db.exec('COMMIT');
  }

  /** Reads through a second connection, whose transaction does not see the commands that are applied meanwhile. */
  *snapshot(): Generator<Uint8Array> {
    const file = this.#db.location();
    const reader = connect(file ?? ':memory:');
    try {
      if (file === null) reader.deserialize(this.#db.serialize());
      reader.exec('BEGIN');
      yield encode(totalsIn(reader));
      for (const { body, ...head } of reader.prepare('SELECT * FROM documents').iterate()) {
        yield encode(head, body as Uint8Array);
      }
    } finally {
      reader.close();
    }
  }

  /** Fills a second table, so that queries see the old documents until `end` swaps the tables. */
  restore(): SnapshotWriter {
    const db = this.#db;
    db.exec(`DROP TABLE IF EXISTS incoming; CREATE TABLE incoming ${columns}`);
    const insert = db.prepare('INSERT INTO incoming VALUES (:name, :revision, :body)');
    let totals: Fields | undefined;
    return {
      write: (section) => {
        const { head, body } = decode(section);
        if (totals === undefined) totals = head;
        else insert.run({ ...head, body });
      },
      end: () => {
        db.exec('DROP TABLE documents; ALTER TABLE incoming RENAME TO documents');
        db.prepare('UPDATE totals SET writes = :writes, checksum = :checksum').run({ ...totals });
        this.state = { ...this.state };
      },
    };
  }

  digest(): number {
    return totalsIn(this.#db).checksum;
  }

  close(): void {
    this.#db.close();
  }
}

/** Returns the machine, which stores each group in a file of its own in `directory`. */
export function documentsIn(directory: string): MachineDefinition<Queries, Uint8Array, Uint8Array> {
  return definePersistentMachine({
    name: 'documents',
    open: ({ group }) => new Documents(join(directory, `${group}.sqlite`)),
    create: () => new Documents(':memory:'),
    // A violated constraint is the same on every member. A full disk or a locked file is not.
    isStorageError: (error) =>
      error instanceof Error && 'errcode' in error && Number(error.errcode) % 256 !== constraintCode,
  });
}
