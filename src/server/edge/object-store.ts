/**
 * The store of an object: the database of its one name. The platform runs one instance of an object at a time, and
 * fails the storage operations of one that it has replaced, so a claim needs no lease.
 */
import type { Clock } from '../../clock.ts';
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import type { GroupId } from '../../ids.ts';
import { entryPrefix, type IndexEntry } from '../hosting/group-index.ts';
import { storedServerKey, storeServerKey } from '../hosting/server-keys.ts';
import type { CatalogEntry, Claim, NameStore } from '../names/name-store.ts';
import type { LevelDatabase } from '../../storage/key-value/leveldb.ts';
import { BaseLevelDatabase } from '../../storage/key-value/leveldb-base.ts';
import { noteKey } from '../../storage/key-value/leveldb-records.ts';
import { ObjectLevel } from './object-level.ts';
import type { ObjectStorage } from './workers-runtime.ts';

/** What an alarm needs in order to resume `onOpen`, which it cannot take from a request. */
export interface ActiveName {
  readonly name: string;
  /** The server's URL without a name, if a request has provided it. */
  readonly url: string | null;
}

export interface ObjectStoreInit {
  readonly storage: ObjectStorage;
  readonly clock: Clock;
  readonly key: ServerKey;
  readonly name: string;
  readonly url: () => string | null;
  /** The interval of the alarm that resumes `onOpen` after a crash. */
  readonly alarmMs: number;
}

/** The note with the `ActiveName`. See `Claim.markActive`. */
const activeNote = 'active';
/** The note in which the example of release 3c4d2b2 has stored an object's own key. */
const releasedKeyNote = 'key';

/** Returns the name if its `onOpen` may have unfinished work. Opens no database. */
export function activeNameIn(storage: ObjectStorage): ActiveName | null {
  const note = storage.kv.get(noteKey(activeNote));
  return note === undefined ? null : (JSON.parse(new TextDecoder().decode(note)) as ActiveName);
}

export class ObjectStore implements NameStore {
  readonly hasPermanentRoot = false;
  readonly #init: ObjectStoreInit;
  #database: LevelDatabase | null = null;
  /** True from the start of a claim until the end of its release. No other store may use the storage meanwhile. */
  isClaimed = false;
  /** Whether the current claim has marked the name as active, rather than one that ended with a crash. */
  isActive = false;

  constructor(init: ObjectStoreInit) {
    this.#init = init;
  }

  get syncs(): number {
    return this.#database?.syncs ?? 0;
  }

  serverKey(): Promise<ServerKey> {
    return Promise.resolve(this.#init.key);
  }

  claim(): Promise<Claim> {
    this.isClaimed = true;
    return this.#open().catch((error: unknown) => {
      this.isClaimed = false;
      throw error;
    });
  }

  async #open(): Promise<Claim> {
    const { storage, key, name } = this.#init;
    const open = (): Promise<ObjectLevel> => Promise.resolve(new ObjectLevel(storage));
    // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- the subclass adds only a static method
    const database: LevelDatabase = await BaseLevelDatabase.openWith(open, `of the name ${name}`);
    const ownKey = (await storedServerKey(database)) ?? (await adoptReleasedKey(database));
    // An address with the object's own key may be in use before the name has a group.
    const isDisposable = (ownKey ?? key).publicKey === key.publicKey;
    this.#database = database;
    return {
      database,
      lost: new AbortController().signal,
      markActive: (isActive) => this.#markActive(database, isActive),
      release: async (how) => {
        try {
          await database.close();
          if (how === 'discard' && isDisposable) await storage.deleteAll();
        } finally {
          this.#database = null;
          this.isClaimed = this.isActive = false;
        }
      },
    };
  }

  async #markActive(database: LevelDatabase, isActive: boolean): Promise<void> {
    const { storage, clock, name, url, alarmMs } = this.#init;
    const note: ActiveName = { name, url: url() };
    this.isActive = isActive;
    await Promise.all([
      isActive ? storage.setAlarm(clock.wallTime() + alarmMs) : storage.deleteAlarm(),
      database.writeNotes([[activeNote, isActive ? JSON.stringify(note) : null]]),
    ]);
  }

  activeNames(): Promise<readonly string[]> {
    const { storage, name } = this.#init;
    return Promise.resolve(activeNameIn(storage) === null ? [] : [name]);
  }

  async listGroups(): Promise<readonly CatalogEntry[]> {
    return ((await this.#database?.notes(entryPrefix)) ?? []).map(([key, text]) => ({
      name: this.#init.name,
      group: key.slice(entryPrefix.length) as GroupId,
      ...(JSON.parse(text) as IndexEntry),
    }));
  }

  async countGroups(owner?: string | null): Promise<number> {
    return (await this.listGroups()).filter((entry) => owner === undefined || entry.owner === owner).length;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

async function adoptReleasedKey(database: LevelDatabase): Promise<ServerKey | null> {
  const note = await database.note(releasedKeyNote);
  return note === null ? null : storeServerKey(database, JSON.parse(note) as ServerKey);
}
