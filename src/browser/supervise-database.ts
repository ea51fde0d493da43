import type { BrowserRequests } from '../browser-requests.ts';
import { borrowDatabase } from '../storage/borrowed-database.ts';
import type { Database } from '../storage/database.ts';
import type { Storage } from '../storage/storage.ts';

/**
 * Borrows a custom database, and reports its overdue requests until the result is closed. None is repeated, because the
 * first attempt may still take effect. A member reports slow writes of its log itself.
 */
export function superviseDatabase(custom: Database, requests: BrowserRequests): Database {
  const database = borrowDatabase(custom);
  const pending = new Set<() => void>();

  /** Starts to watch a request, and returns the function that ends that. */
  const begin = (): (() => void) => {
    const { promise: settled, resolve: settle } = Promise.withResolvers<void>();
    void requests.track('storage', settled);
    pending.add(settle);
    return () => {
      pending.delete(settle);
      settle();
    };
  };
  const watch = <Result>(request: Promise<Result>): Promise<Result> => request.finally(begin());
  const watchCallback = <Result>(done: (result: Result) => void): typeof done => {
    const end = begin();
    return (result) => {
      end();
      done(result);
    };
  };
  const watchStorage = (storage: Storage): Storage => {
    const load = storage.load.bind(storage);
    const keep = storage.keep.bind(storage);
    // This is the borrowed wrapper, not the application's object. A copy would lose its getters.
    storage.load = (done) => load(watchCallback(done));
    storage.keep = (change, done) => keep(change, watchCallback(done));
    return storage;
  };

  return {
    ...database,
    groups: () => watch(database.groups()),
    group: (group) => watch(database.group(group)),
    addGroup: (record) => watch(database.addGroup(record)),
    updateGroup: (...update) => watch(database.updateGroup(...update)),
    removeGroup: (group) => watch(database.removeGroup(group)),
    waiting: (group, store) => watch(database.waiting(group, store)),
    storage: (store) => watchStorage(database.storage(store)),
    close: () => {
      for (const settle of pending) settle();
      return database.close();
    },
  };
}
