/** `flotilla serve --max-group-mb`: measures a group, and decides whether the server may still load it. */
import type { GroupId } from '../../ids.ts';
import { storeOf } from '../../storage/database.ts';
import type { LevelDatabase } from '../../storage/key-value/leveldb.ts';
import type { IndexEntry } from './group-index.ts';
import type { GroupProblem } from './hosted-group.ts';

export interface ExceededLimit {
  readonly bytes: number;
  readonly problem: GroupProblem;
  /**
   * Whether the group may still be loaded. The server may hold a vote that the group needs, so it keeps loading the
   * group to hand it over. Each load can replicate more data. Once the growth since the handover exceeds the limit
   * again, the group evidently runs without the server, and loading stops.
   */
  readonly mayLoad: boolean;
}

const megabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`;

export class SizeLimit {
  readonly #database: LevelDatabase;
  readonly #maxBytes: number;

  constructor(database: LevelDatabase, maxBytes: number) {
    this.#database = database;
    this.#maxBytes = maxBytes;
  }

  /** Measures a group's size on disk. Returns null if it is within the limit. */
  async check(
    group: GroupId,
    { handedOverBytes = Number.POSITIVE_INFINITY }: IndexEntry,
  ): Promise<ExceededLimit | null> {
    const record = await this.#database.group(group);
    const bytes = record === null ? 0 : await this.#database.size(storeOf(record));
    if (bytes <= this.#maxBytes) return null;
    const advice =
      `this server stores up to ${megabytes(this.#maxBytes)} per group, and this group has ${megabytes(bytes)}: it ` +
      'continues in its browsers only, until the server is started with a larger --max-group-mb';
    return { bytes, problem: { cause: 'too-large', advice }, mayLoad: bytes <= handedOverBytes + this.#maxBytes };
  }
}
