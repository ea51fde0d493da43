/** Opens the key-value stores that a release has written. They need no I/O, so they suit tests in virtual time. */
import { decode } from '@msgpack/msgpack';
import { onTestFinished } from 'vitest';
import { createMemoryStore, type Database, openDatabase } from '../../src/storage/key-value/index.ts';
import { filesOf, type Release } from './archives.ts';

/** Opens a copy of the file `path` of an archive, which is a MessagePack map of a store's keys and values. */
export async function openKeyValues(release: Release, archive: string, path: string): Promise<Database> {
  const file = filesOf(release, archive)[path];
  if (file === undefined) throw new Error(`${release}/${archive} has no file ${path}`);
  const entries = Object.entries(decode(file) as Record<string, Uint8Array>);
  const store = createMemoryStore();
  await store.write(entries.map(([key, value]) => ({ key, value: new Uint8Array(value) })));
  const database = await openDatabase({ name: path, store });
  onTestFinished(() => database.close());
  return database;
}
