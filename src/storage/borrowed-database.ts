/**
 * Wraps a `Database` that the application owns, for a host. Closing the wrapper only flushes the database. Every error
 * becomes a `RaftError`, because the database may throw anything.
 */
import { validator, type Validator } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import { isError } from '../realms.ts';
import type { CommittedState, SharedDatabase } from './cross-tab-database.ts';
import type { Database } from './database.ts';
import type { Storage } from './storage.ts';

const methods = ['groups', 'group', 'addGroup', 'updateGroup', 'removeGroup', 'waiting', 'storage'] as const;

/** Validates a `Database` argument. In particular, it rejects a key-value store, and the promise of a database. */
export const validateCustomDatabase: Validator = /* @__PURE__ */ validator(
  'an open database: `await openDatabase(...)`',
  (given) => {
    const database = given as Database;
    const hasIdentity = typeof database.host === 'string' && typeof database.keys === 'object';
    return hasIdentity && methods.every((name) => typeof database[name] === 'function');
  },
);

export function asOwnError(cause: unknown): RaftError {
  if (cause instanceof RaftError) return cause;
  const text = isError(cause) ? cause.message : typeof cause === 'string' ? cause : 'unknown error';
  return new RaftError('STORAGE_FAILED', `the custom database failed: ${text}`, { cause });
}

/** Runs an action of a custom database, and converts its error. */
export async function inDatabase<Result>(action: () => Result | Promise<Result>): Promise<Result> {
  try {
    return await action();
  } catch (cause) {
    throw asOwnError(cause);
  }
}

type Done<Result> = (result: Result | RaftError) => void;

/** Calls a method of `Storage`, and reports an exception through its callback. */
function call<Result>(done: Done<Result>, method: (done: Done<Result>) => void): void {
  try {
    method((result) => done(isError(result) ? asOwnError(result) : result));
  } catch (cause) {
    queueMicrotask(() => done(asOwnError(cause)));
  }
}

function borrowStorage(storage: Storage): Storage {
  return {
    get outbox() {
      return storage.outbox;
    },
    get durability() {
      return storage.durability;
    },
    get problem() {
      return storage.problem ?? null;
    },
    get retention() {
      return storage.retention;
    },
    load: (done) => call(done, (own) => storage.load(own)),
    write: (batch, done) => call(done, (own) => storage.write(batch, own)),
    stage: (part, done) => call(done, (own) => storage.stage(part, own)),
    keep: (change, done) => call(done, (own) => storage.keep(change, own)),
    readSnapshot: (snapshot, offset, length, done) =>
      call(done, (own) => storage.readSnapshot(snapshot, offset, length, own)),
    onFlush: (writePostponed) => storage.onFlush?.(writePostponed),
    onUnreadable: (listener) => storage.onUnreadable?.(listener),
    close: () => storage.close(),
  };
}

async function borrowLog(read: () => Promise<CommittedState | null> | undefined): Promise<CommittedState | null> {
  const found = await inDatabase(read);
  return found ? { state: found.state, read: (...range) => inDatabase(() => found.read(...range)) } : null;
}

export function borrowDatabase(database: Database & Partial<SharedDatabase>): Database & Partial<SharedDatabase> {
  const flush: Database['flush'] = (store) => inDatabase(() => database.flush?.(store)).catch(() => undefined);
  return {
    host: database.host,
    keys: database.keys,
    ...(database.groupIdentities && { groupIdentities: database.groupIdentities }),
    groups: () => inDatabase(() => database.groups()),
    group: (group) => inDatabase(() => database.group(group)),
    addGroup: (record) => inDatabase(() => database.addGroup(record)),
    updateGroup: (...update) => inDatabase(() => database.updateGroup(...update)),
    removeGroup: (group) => inDatabase(() => database.removeGroup(group)),
    ...(database.removeStore && { removeStore: (store) => inDatabase(() => database.removeStore?.(store)) }),
    waiting: (group, store) => inDatabase(() => database.waiting(group, store)),
    storage: (store) => {
      try {
        return borrowStorage(database.storage(store));
      } catch (cause) {
        throw asOwnError(cause);
      }
    },
    committed: (store) => borrowLog(() => database.committed?.(store)),
    wholeLog: (store) => borrowLog(() => database.wholeLog?.(store)),
    flush,
    close: () => flush(),
  };
}
