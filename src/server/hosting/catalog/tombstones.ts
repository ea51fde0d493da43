/**
 * The groups that an operator has deleted. A tombstone keeps pages from registering the group again, and a folder
 * restore from importing it. It holds only the group's signaling topics, which are hashes.
 */
import type { GroupId } from '../../../ids.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';

const prefix = 'deleted ';

export class Tombstones {
  readonly #database: LevelDatabase;
  /** The topics of each deleted group, as in `IndexEntry.topics`. */
  readonly #topics = new Map<GroupId, readonly string[]>();
  /** The topics of the rooms of each deleted group, by the group's own topic. */
  readonly #rooms = new Map<string, readonly string[]>();

  /** @param notes stored notes that include all tombstones */
  constructor(database: LevelDatabase, notes: readonly (readonly [string, string])[]) {
    this.#database = database;
    for (const [key, text] of notes) {
      if (key.startsWith(prefix)) this.#remember(key.slice(prefix.length) as GroupId, JSON.parse(text) as string[]);
    }
  }

  get all(): ReadonlyMap<GroupId, readonly string[]> {
    return this.#topics;
  }

  has(group: GroupId): boolean {
    return this.#topics.has(group);
  }

  /** Returns the topics of the rooms of a deleted group, given its own topic. Empty for any other topic. */
  roomsOf(topic: string): readonly string[] {
    return this.#rooms.get(topic) ?? [];
  }

  async add(group: GroupId, topics: readonly string[]): Promise<void> {
    await this.#database.writeNotes([[prefix + group, JSON.stringify(topics)]]);
    this.#remember(group, topics);
  }

  async remove(group: GroupId): Promise<void> {
    await this.#database.writeNotes([[prefix + group, null]]);
    this.#rooms.delete(this.#topics.get(group)?.[0] ?? '');
    this.#topics.delete(group);
  }

  #remember(group: GroupId, topics: readonly string[]): void {
    const [own, ...rooms] = topics;
    this.#topics.set(group, topics);
    if (own !== undefined) this.#rooms.set(own, rooms);
  }
}
