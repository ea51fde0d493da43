/** Finds, checks and deletes what one database stores of the groups of a sign-out, even with corrupt records. */
import { RaftError } from '../errors.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { isSignalingAddress } from '../identity/invite.ts';
import type { SharedDatabase } from '../storage/cross-tab-database.ts';
import type { Database, GroupRecord } from '../storage/database.ts';
import type { RecordDatabase } from '../storage/record-storage.ts';
import { covers, type Loss, type SignOutTarget } from './signing-out.ts';
import { storedLoss } from './stored-loss.ts';
import { deleteMember } from './stored-member.ts';

type AnyDatabase = Database & Partial<Pick<RecordDatabase, 'listed'>> & Partial<SharedDatabase>;

/** Looks for unsaved changes outside the outboxes. */
export type KeptCheck = (database: Database, group: GroupId) => Promise<boolean>;

const isCorruption = (error: unknown): boolean => error instanceof RaftError && error.code === 'STORAGE_CORRUPT';

/** Returns the fields of a corrupt record that still say whose it is, and where its log is. */
async function salvage(database: AnyDatabase, group: GroupId): Promise<Partial<GroupRecord>> {
  const { store, signaling, origin } = (await database.uncheckedRecord?.(group)) ?? {};
  const hasAddress = signaling === null || isSignalingAddress(signaling);
  return { group, ...(isGroupId(store) && { store }), ...(hasAddress && { signaling }), ...(origin && { origin }) };
}

export class StoredCopy {
  readonly #database: AnyDatabase;
  readonly group: GroupId;
  readonly room: GroupId | undefined;

  private constructor(database: AnyDatabase, group: GroupId, room: GroupId | undefined) {
    this.#database = database;
    this.group = group;
    this.room = room;
  }

  /** A record that has lost its address can be of any server. Nobody can open or export its group. */
  static async find(database: AnyDatabase, target: SignOutTarget): Promise<StoredCopy[]> {
    const listed =
      (await database.listed?.()) ?? (await database.groups()).map((record) => [record.group, record] as const);
    const copies: StoredCopy[] = [];
    for (const [group, found] of listed) {
      const record = found instanceof RaftError ? await salvage(database, group) : found;
      const mayBeOfServer = target.group === null && record.signaling === undefined;
      if (mayBeOfServer || covers(target, record)) copies.push(new StoredCopy(database, group, record.room));
    }
    return copies;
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
    const database = this.#database;
    const record = await database.group(this.group).catch((error: unknown) => {
      if (isCorruption(error)) return salvage(database, this.group);
      throw error;
    });
    const stores = { database, ...(database.outboxes && { shared: { database: database as SharedDatabase } }) };
    // The logs that 0.3.0 has retained have no `origin`.
    for (const { group } of record?.retainedLogs ?? []) await deleteMember(stores, { group });
    await deleteMember(stores, { ...record, group: this.group });
    return null;
  }
}
