/** Finds, checks and deletes what one database stores of the groups of a sign-out, even with corrupt records. */
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { isSignalingAddress } from '../identity/invite.ts';
import type { SharedDatabase } from '../storage/cross-tab-database.ts';
import type { Database, GroupRecord } from '../storage/database.ts';
import type { RecordDatabase } from '../storage/record-storage.ts';
import { copiesAmong, deleteStored } from './delete-stored.ts';
import { covers, type Loss, type SignOutTarget } from './signing-out.ts';
import { storedLoss } from './stored-loss.ts';

type AnyDatabase = Database & Partial<Pick<RecordDatabase, 'listed'>> & Partial<SharedDatabase>;

/** Looks for unsaved changes outside the outboxes. */
export type KeptCheck = (database: Database, group: GroupId) => Promise<boolean>;

const isCorruption = (error: unknown): boolean => error instanceof RaftError && error.code === 'STORAGE_CORRUPT';

/** Returns the fields of a corrupt record that still say whose it is. */
async function salvage(database: AnyDatabase, group: GroupId): Promise<Partial<GroupRecord>> {
  const { signaling, origin } = (await database.uncheckedRecord?.(group)) ?? {};
  const hasAddress = signaling === null || isSignalingAddress(signaling);
  return { group, ...(hasAddress && { signaling }), ...(origin && { origin }) };
}

export class StoredCopy {
  readonly #database: AnyDatabase;
  /** All groups that the sign-out has found in this database. */
  readonly #found: readonly GroupId[];
  readonly group: GroupId;
  readonly room: GroupId | undefined;

  private constructor(database: AnyDatabase, found: readonly GroupId[], group: GroupId, room: GroupId | undefined) {
    this.#found = found;
    this.#database = database;
    this.group = group;
    this.room = room;
  }

  /** A record that has lost its address can be of any server. Nobody can open or export its group. */
  static async find(database: AnyDatabase, target: SignOutTarget): Promise<StoredCopy[]> {
    const listed =
      (await database.listed?.()) ?? (await database.groups()).map((record) => [record.group, record] as const);
    const rooms = new Map<GroupId, GroupId | undefined>();
    const records: Partial<GroupRecord>[] = [];
    for (const [group, found] of listed) {
      const record = found instanceof RaftError ? await salvage(database, group) : found;
      records.push(record);
      const mayBeOfServer = target.group === null && record.signaling === undefined;
      if (mayBeOfServer || covers(target, record)) rooms.set(group, record.room);
    }
    // A copy of a copy names neither the group nor its server. The loop also visits what it adds.
    for (const group of rooms.keys()) {
      for (const copy of copiesAmong(records, { group })) if (!rooms.has(copy)) rooms.set(copy, undefined);
    }
    const found = [...rooms.keys()];
    return found.map((group) => new StoredCopy(database, found, group, rooms.get(group)));
  }

  /**
   * Returns what a deletion would lose. Nobody else is known to have what cannot be read.
   * @param hasKept `hasKeptChanges`. Custom storage needs none, so pages without `signOut` do not bundle it.
   */
  async loss(hasKept?: KeptCheck): Promise<Loss | null> {
    try {
      if (await hasKept?.(this.#database, this.group)) return { code: 'UNSENT_COMMANDS', group: this.group };
      const record = await this.#database.group(this.group);
      return record && (await storedLoss(this.#database, record));
    } catch (error) {
      if (isCorruption(error)) return { code: 'ONLY_COPY', group: this.group };
      throw error;
    }
  }

  /** Checks again, because a tab may have written before it stopped. Returns the loss if that prevents the deletion. */
  async delete(discard: boolean, hasKept?: KeptCheck): Promise<Loss | null> {
    const loss = discard ? null : await this.loss(hasKept);
    if (loss !== null) return loss;
    await deleteStored({ database: this.#database, separateCopies: this.#found }, 'signOut', this.group);
    return null;
  }
}
