/**
 * The groups of a backend that have expired or were deleted. This record keeps their namespace with the backend (O1),
 * and holds nothing about users. `GroupIndex` owns it.
 */
import type { GroupId } from '../../../ids.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';

const prefix = 'deleted-owned ';

interface FormerRecord {
  /** The group's own topic, which proves its secret. Null if a server before 0.4 has not recorded it. */
  readonly topic: string | null;
  /** The position among the namespace's former groups, which does not depend on a clock. */
  readonly order: number;
}

export interface FormerGroup extends FormerRecord {
  readonly id: GroupId;
}

export class FormerGroups {
  readonly #database: LevelDatabase;
  readonly #records = new Map<GroupId, FormerRecord>();

  /** @param notes stored notes that include all of this class */
  constructor(database: LevelDatabase, notes: readonly (readonly [string, string])[]) {
    this.#database = database;
    for (const [key, text] of notes) {
      if (key.startsWith(prefix))
        this.#records.set(key.slice(prefix.length) as GroupId, JSON.parse(text) as FormerRecord);
    }
  }

  /** Oldest first. A group stays listed after it has returned. */
  get all(): readonly FormerGroup[] {
    const groups = [...this.#records].map(([id, record]) => ({ id, ...record }));
    return groups.sort((one, other) => one.order - other.order);
  }

  get size(): number {
    return this.#records.size;
  }

  has(group: GroupId): boolean {
    return this.#records.has(group);
  }

  /** Records a group as the latest one. */
  async add(group: GroupId, topic: string | null): Promise<void> {
    const record = { topic, order: (this.all.at(-1)?.order ?? 0) + 1 };
    await this.#database.writeNotes([[prefix + group, JSON.stringify(record)]]);
    this.#records.set(group, record);
  }

  /** Leaves the namespace to pages. */
  async clear(): Promise<void> {
    if (this.size === 0) return;
    await this.#database.writeNotes(this.all.map(({ id }) => [prefix + id, null]));
    this.#records.clear();
  }
}
