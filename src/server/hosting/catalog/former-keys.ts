/**
 * The host keys that a database has had before it adopted the one in a backup. An access-controlled group from that
 * time knows the server by such a key, and accepts a recovery only if that key has signed it (P14). `GroupIndex` owns
 * this record.
 */
import { type HostIdentity, identityOf } from '../../../identity/host-keys.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import { bytesOfKey, type KeyText } from './server-keys.ts';

/** The prefix is that of the tombstones, so that the same read loads this note. */
const note = 'deleted-host-keys';

interface StoredKeys {
  readonly former: readonly KeyText[];
  /** The key to which the database changes when it is next opened. See `finishKeyChange`. */
  readonly next: KeyText | null;
}

export class FormerKeys {
  readonly #database: LevelDatabase;
  #stored: StoredKeys = { former: [], next: null };
  #identities: readonly HostIdentity[] = [];

  constructor(database: LevelDatabase) {
    this.#database = database;
  }

  /** @param notes stored notes that include the one of this class */
  async load(notes: readonly (readonly [string, string])[]): Promise<void> {
    const text = notes.find(([key]) => key === note)?.[1];
    if (text !== undefined) await this.#remember(JSON.parse(text) as StoredKeys);
  }

  get all(): readonly KeyText[] {
    return this.#stored.former;
  }

  get identities(): readonly HostIdentity[] {
    return this.#identities;
  }

  get next(): KeyText | null {
    return this.#stored.next;
  }

  async store(keys: StoredKeys): Promise<void> {
    await this.#database.writeNotes([[note, JSON.stringify(keys)]]);
    await this.#remember(keys);
  }

  async #remember(keys: StoredKeys): Promise<void> {
    this.#identities = await Promise.all(keys.former.map((key) => identityOf(bytesOfKey(key))));
    this.#stored = keys;
  }
}
