/** Finds, checks and deletes what one database stores of the groups of a sign-out, even with corrupt records. */
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { isSignalingAddress } from '../identity/invite.ts';
import type { SharedDatabase } from '../storage/cross-tab-database.ts';
import type { Database, GroupRecord } from '../storage/database.ts';
import type { RecordDatabase } from '../storage/record-storage.ts';
import { copiesAmong, deleteStored } from './delete-stored.ts';
import { covers, type Loss, renewsKey, type SignOutTarget } from './signing-out.ts';
import { storedLoss } from './stored-loss.ts';

type AnyDatabase = Database & Partial<Pick<RecordDatabase, 'listed'>> & Partial<SharedDatabase>;

type KnownRecord = Partial<GroupRecord> & Pick<GroupRecord, 'group'>;

/** Looks for unsaved changes outside the outboxes. */
export type KeptCheck = (database: Database, group: GroupId) => Promise<boolean>;

const isCorruption = (error: unknown): boolean => error instanceof RaftError && error.code === 'STORAGE_CORRUPT';

/** Returns the fields of a corrupt record that still say whose it is. */
async function salvage(database: AnyDatabase, group: GroupId): Promise<KnownRecord> {
  const { signaling, origin } = (await database.uncheckedRecord?.(group)) ?? {};
  const hasAddress = signaling === null || isSignalingAddress(signaling);
  return { group, ...(hasAddress && { signaling }), ...(origin && { origin }) };
}

export class StoredCopy {
  readonly #database: AnyDatabase;
  /** All groups that the sign-out has found in this database. */
  readonly #found: readonly GroupId[];
  readonly #target: SignOutTarget;
  readonly group: GroupId;
  readonly room: GroupId | undefined;
  /** Whether the deletion gives the group a new key. */
  readonly renewsKey: boolean;

  private constructor(database: AnyDatabase, found: readonly GroupId[], target: SignOutTarget, record: KnownRecord) {
    this.#found = found;
    this.#target = target;
    this.#database = database;
    this.group = record.group;
    this.room = record.room;
    this.renewsKey = renewsKey(target, database, record);
  }

  /**
   * A record that has lost its address can be of any server. Nobody can open or export its group. A group that the
   * target names is included although it is not stored, if it is to get a new key.
   */
  static async find(database: AnyDatabase, target: SignOutTarget): Promise<StoredCopy[]> {
    const listed =
      (await database.listed?.()) ?? (await database.groups()).map((record) => [record.group, record] as const);
    const covered = new Map<GroupId, KnownRecord>();
    const records: KnownRecord[] = [];
    for (const [group, found] of listed) {
      const record = found instanceof RaftError ? await salvage(database, group) : found;
      records.push(record);
      const mayBeOfServer = target.group === null && record.signaling === undefined;
      if (mayBeOfServer || covers(target, record)) covered.set(group, record);
    }
    const named = target.group;
    if (named !== null && !covered.has(named) && renewsKey(target, database, {})) covered.set(named, { group: named });
    // A copy of a copy names neither the group nor its server. The loop also visits what it adds.
    for (const group of covered.keys()) {
      for (const copy of copiesAmong(records, { group })) {
        if (!covered.has(copy)) covered.set(copy, { group: copy, origin: { group, serverKey: null } });
      }
    }
    const found = [...covered.keys()];
    return [...covered.values()].map((record) => new StoredCopy(database, found, target, record));
  }

  /**
   * Returns what a deletion would lose. Nobody else is known to have what cannot be read.
   * @param hasKept `hasKeptWork`. Custom storage needs none, so pages without `signOut` do not bundle it.
   */
  async loss(hasKept?: KeptCheck): Promise<Loss | null> {
    try {
      if (await hasKept?.(this.#database, this.group)) return { code: 'UNSENT_COMMANDS', group: this.group };
      const record = await this.#database.group(this.group);
      return record && (await storedLoss(this.#database, record, this.#target.startedAt));
    } catch (error) {
      if (isCorruption(error)) return { code: 'ONLY_COPY', group: this.group };
      throw error;
    }
  }

  /** Checks again, because a tab may have written before it stopped. Returns the loss if that prevents the deletion. */
  async delete(discard: boolean, hasKept?: KeptCheck): Promise<Loss | null> {
    const loss = discard ? null : await this.loss(hasKept);
    if (loss !== null) return loss;
    const renewsKeyOf = this.renewsKey ? this.group : undefined;
    const leavesTrace = this.#target.isEverything !== true;
    const owner = { database: this.#database, separateCopies: this.#found, renewsKeyOf, leavesTrace };
    await deleteStored(owner, 'signOut', this.group);
    return null;
  }
}
