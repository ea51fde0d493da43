/** Inspects and exports a database that the application has supplied, for `inspectStorage` and `exportStore`. */
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { asOwnError, inDatabase } from './borrowed-database.ts';
import type { Database } from './database.ts';
import { inspectDatabase, type StoreReport } from './inspection.ts';
import { RecordDatabase } from './record-storage.ts';
import { exportGroup } from './write-backup.ts';

/** A database's own methods come first, because it may belong to another copy of the library. */
interface Inspectable extends Database {
  inspect?(): Promise<StoreReport[]>;
  export?(group: GroupId): AsyncGenerator<Uint8Array>;
}

function withRecords(database: Database): RecordDatabase {
  if (database instanceof RecordDatabase) return database;
  const message = 'this database does not expose its records: use `openDatabase`, or extend `RecordDatabase`';
  throw new RaftError('NOT_SUPPORTED', message);
}

export function inspectCustom(database: Inspectable): Promise<readonly StoreReport[]> {
  return inDatabase(async () => {
    await database.flush?.();
    return database.inspect?.() ?? inspectDatabase(withRecords(database));
  });
}

export async function* exportCustom(database: Inspectable, group: GroupId): AsyncGenerator<Uint8Array> {
  try {
    yield* database.export?.(group) ?? exportGroup(withRecords(database), group);
  } catch (cause) {
    throw asOwnError(cause);
  }
}
