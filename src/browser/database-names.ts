/** The names of the IndexedDB databases that Flotilla creates. */

/** The name of the database that all tabs share with `member: 'browser'`. */
export const sharedDatabase = 'flotilla-stores';

export const databasePrefix = 'flotilla-';

export function isTabDatabase(name: string): boolean {
  if (name === sharedDatabase) return true;
  return name.startsWith(databasePrefix) && /^\d+$/.test(name.slice(databasePrefix.length));
}
