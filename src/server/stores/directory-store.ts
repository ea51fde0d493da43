/**
 * The default store of a server: one LevelDB directory, owned by one process. The empty namespace uses the database
 * itself, in the format of the releases. Every other namespace has the keys that start with `names!NAME!`, so
 * namespaces share their syncs and need no files of their own.
 */
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import type { GroupId } from '../../ids.ts';
import { entryPrefix, type IndexEntry } from '../hosting/catalog/group-index.ts';
import { storedServerKey } from '../hosting/catalog/server-keys.ts';
import { LevelDatabase } from '../../storage/key-value/leveldb.ts';
import type { LevelOperation } from '../../storage/key-value/leveldb-connection.ts';
import { noteKey } from '../../storage/key-value/leveldb-records.ts';
import { LevelSection } from './level-section.ts';
import { wakeAtIn, wakeNote } from '../namespaces/due/wake-time.ts';
import type { CatalogEntry, Claim, NamespaceStore } from '../namespaces/namespace-store.ts';

const prefixOf = (name: string): string => `names!${name}!`;
/** The prefix of the notes `catalog NAME GROUP`, which copy the index entries of all namespaces but the empty one. */
const catalogPrefix = 'catalog ';
/** The prefix of the notes `active NAME`. See `Claim.markActive`. */
const activePrefix = 'active ';
/** The prefix of the notes `wake NAME`, which copy the wake times of all namespaces but the empty one. */
const wakePrefix = `${wakeNote} `;

/** Returns the namespace that a key of the directory marks as active, or null. */
export const activeNameOf = (key: string): string | null =>
  key.startsWith(noteKey(activePrefix)) ? key.slice(noteKey(activePrefix).length) : null;

/**
 * Returns the namespace that a key of the directory belongs to, and the key within it. Null for the store's own notes.
 */
export function locateKey(key: string): { readonly name: string; readonly key: string } | null {
  if ([catalogPrefix, activePrefix, wakePrefix].some((own) => key.startsWith(noteKey(own)))) return null;
  const [prefix = '', name = ''] = /^names!([^!]+)!/.exec(key) ?? [];
  return { name, key: key.slice(prefix.length) };
}

const ownerIn = (entry: Uint8Array): string | null => (JSON.parse(new TextDecoder().decode(entry)) as IndexEntry).owner;

/**
 * No claim is ever refused or lost, because no other process can open the directory.
 *
 * Invariants:
 *
 * - A catalog note or a wake note is written in the same batch as the record that it copies, so a crash cannot separate
 *   them.
 * - `#counts` and `#wakeTimes` change only after that batch has been written. Like the notes, they leave out the empty
 *   namespace, and so does `countGroups`.
 */
export class DirectoryStore implements NamespaceStore {
  readonly hasPermanentRoot = true;
  readonly #root: LevelDatabase;
  /** The number of groups in the catalog, by owner. */
  readonly #counts = new Map<string | null, number>();
  /** The times in the notes `wake NAME`. Read when they are first needed. */
  #wakeTimes: Promise<Map<string, number>> | null = null;

  private constructor(root: LevelDatabase) {
    this.#root = root;
  }

  /** @param root the open database, which is closed with the store, or if this call fails */
  static async open(root: LevelDatabase): Promise<DirectoryStore> {
    const store = new DirectoryStore(root);
    try {
      for (const { owner } of await store.#catalog()) store.#count(owner, 1);
    } catch (error) {
      await root.close();
      throw error;
    }
    return store;
  }

  get syncs(): number {
    return this.#root.syncs;
  }

  /** The server of the empty namespace stores a new key, as the last step of initializing its database. */
  async serverKey(create: () => Promise<ServerKey>): Promise<ServerKey> {
    return (await storedServerKey(this.#root)) ?? create();
  }

  async claim(name: string): Promise<Claim> {
    const markActive = (isActive: boolean): Promise<void> =>
      this.#root.writeNotes([[activePrefix + name, isActive ? '1' : null]]);
    const lost = new AbortController().signal;
    if (name === '') return { database: this.#root, lost, markActive, release: () => Promise.resolve() };
    const open = (): LevelSection =>
      new LevelSection(this.#root.connection, prefixOf(name), (...batch) => this.#writeWithWakeTime(name, ...batch));
    const database = await LevelDatabase.openWith(() => Promise.resolve(open()), `of the namespace ${name}`);
    const release = async (how: 'keep' | 'discard'): Promise<void> => {
      await database.close();
      if (how === 'keep') return;
      const section = open();
      const deletions = (await section.keys().all()).map((key): LevelOperation => ({ type: 'del', key }));
      await section.batch(deletions, { sync: false });
    };
    return { database, lost, markActive, release };
  }

  async activeNames(): Promise<readonly string[]> {
    return (await this.#root.notes(activePrefix)).map(([key]) => key.slice(activePrefix.length));
  }

  /** Returns the namespaces whose wake time is at most `until`, each with that time, the earliest first. */
  async #wakeTimesUntil(until: number): Promise<readonly (readonly [string, number])[]> {
    const all = [...(await (this.#wakeTimes ??= this.#readWakeTimes()))];
    const ofRoot = await this.#root.note(wakeNote);
    if (ofRoot !== null) all.push(['', wakeAtIn(ofRoot)]);
    return all.filter(([, at]) => at <= until).sort(([, one], [, other]) => one - other);
  }

  async #readWakeTimes(): Promise<Map<string, number>> {
    const notes = await this.#root.notes(wakePrefix).catch((error: unknown) => {
      this.#wakeTimes = null;
      throw error;
    });
    return new Map(notes.map(([key, text]) => [key.slice(wakePrefix.length), wakeAtIn(text)]));
  }

  async namesToWake(until: number): Promise<readonly string[]> {
    return (await this.#wakeTimesUntil(until)).map(([name]) => name);
  }

  async nextWakeAt(): Promise<number | null> {
    return (await this.#wakeTimesUntil(Infinity))[0]?.[1] ?? null;
  }

  /** Like `#write`, and in the same batch copies a changed wake time. */
  #writeWithWakeTime(name: string, operations: readonly LevelOperation[], isSynced: boolean): Promise<void> {
    const wakeKey = prefixOf(name) + noteKey(wakeNote);
    const change = operations.findLast(({ key }) => key === wakeKey);
    if (change === undefined) return this.#write(name, operations, isSynced);
    const copy = { ...change, key: noteKey(wakePrefix + name) };
    return this.#write(name, [...operations, copy], isSynced).then(async () => {
      const times = await this.#wakeTimes?.catch(() => null);
      if (change.type === 'del') times?.delete(name);
      else times?.set(name, wakeAtIn(new TextDecoder().decode(change.value)));
    });
  }

  /** Writes a namespace's batch, and in the same batch updates the catalog. */
  async #write(name: string, operations: readonly LevelOperation[], isSynced: boolean): Promise<void> {
    const { connection } = this.#root;
    const entryKey = prefixOf(name) + noteKey(entryPrefix);
    const copies = new Map<string, LevelOperation>();
    for (const operation of operations) {
      if (!operation.key.startsWith(entryKey)) continue;
      const key = noteKey(`${catalogPrefix}${name} ${operation.key.slice(entryKey.length)}`);
      copies.set(key, { ...operation, key });
    }
    if (copies.size === 0) return connection.write(operations, isSynced);
    const replaced = await connection.read((level) => level.getMany([...copies.keys()]));
    await connection.write([...operations, ...copies.values()], isSynced);
    for (const entry of replaced) if (entry !== undefined) this.#count(ownerIn(entry), -1);
    for (const copy of copies.values()) if (copy.type === 'put') this.#count(ownerIn(copy.value), 1);
  }

  #count(owner: string | null, change: 1 | -1): void {
    const count = (this.#counts.get(owner) ?? 0) + change;
    if (count === 0) this.#counts.delete(owner);
    else this.#counts.set(owner, count);
  }

  async #catalog(): Promise<readonly CatalogEntry[]> {
    return (await this.#root.notes(catalogPrefix)).map(([key, text]) => {
      const [, name = '', group] = key.split(' ');
      return { name, group: group as GroupId, ...(JSON.parse(text) as IndexEntry) };
    });
  }

  async listGroups(): Promise<readonly CatalogEntry[]> {
    const ofRoot = (await this.#root.notes(entryPrefix)).map(([key, text]) => ({
      name: '',
      group: key.slice(entryPrefix.length) as GroupId,
      ...(JSON.parse(text) as IndexEntry),
    }));
    return [...ofRoot, ...(await this.#catalog())];
  }

  countGroups(owner?: string | null): Promise<number> {
    const counts = owner === undefined ? [...this.#counts.values()] : [this.#counts.get(owner) ?? 0];
    return Promise.resolve(counts.reduce((sum, count) => sum + count, 0));
  }

  close(): Promise<void> {
    return this.#root.close();
  }
}
