/**
 * The server's catalog of groups: which signaling topic belongs to which group, and who registered it. It is on disk,
 * so a group is found without reading the others and takes no memory while it is unloaded.
 */
import { fromBase64Url, toBase64Url } from '../../../encoding/base64url.ts';
import { RaftError } from '../../../errors.ts';
import { deriveTopic } from '../../../identity/derived-keys.ts';
import { isOpenRoom } from '../../../identity/group-room.ts';
import type { GroupKeys } from '../../../identity/stored-keys.ts';
import type { GroupId, HostId } from '../../../ids.ts';
import { SerialQueue } from '../../../queue.ts';
import type { GroupRecord } from '../../../storage/database.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import { decodeRecord, encodeRecord } from '../../../storage/record-format.ts';
import { type RightsCheckpoint, checkpointFields, latestOf, readCheckpoint } from './checkpoint.ts';
import { FormerGroups } from './former-groups.ts';
import { FormerKeys } from './former-keys.ts';
import { Tombstones } from './tombstones.ts';
import type { FeedProgress, FeedRegistrations } from './feed-position.ts';

/** The progress of restoring a group whose copy the server has lost. */
export type RestoreState =
  /** The backup folder has the group, and the operator has not restored it yet. */
  | 'awaited'
  /**
   * The backup was imported, but the server is not a member yet. At the next visit it rejoins or recovers the group.
   */
  | 'imported'
  /** The group's browsers had a quorum and replicated it to the server before any restore. The backup is not needed. */
  | 'superseded';

/** What a group consists of, in bytes. The store also retains an older snapshot, and some earlier entries. */
export interface StoredSize {
  /** The newest snapshot. */
  readonly snapshotBytes: number;
  /** The part of it that holds sessions. */
  readonly sessionBytes: number;
  /** The sessions in the older snapshots. */
  readonly olderSessionBytes: number;
  /** The entries after the newest snapshot. */
  readonly logBytes: number;
}

export interface IndexEntry {
  /** A hash of the token that registered the group; null for none; `backendOwner` if a backend has created it. */
  readonly owner: string | null;
  /**
   * When the group was last unloaded or imported, in Unix milliseconds. Null while it is loaded, and 0 if it is only
   * reserved for a restore.
   */
  readonly usedAt: number | null;
  /** The group's own signaling topic, followed by those of its rooms. */
  readonly topics: readonly string[];
  readonly restore?: RestoreState | undefined;
  /** The group's size in bytes when the server handed it over to its browsers for exceeding the size limit. */
  readonly handedOverBytes?: number | undefined;
  /** The memory that loading the group takes, if that is unusually much. See `MemoryBudget`. */
  readonly memoryBytes?: number | undefined;
  /** The last measurement. It is valid while its `usedAt` is that of the entry. */
  readonly size?: StoredSize & { readonly usedAt: number };
  /** Whether a recovery or restore may have started a generation that has no backup yet. */
  readonly isBackupDue?: true | undefined;
  /** Identifies the manifest that this database has last written. Any other may be evidence of a rollback. */
  readonly backedUp?: string;
  /**
   * The last log index with which the successor of an expired group was created. Absent once it is known to be used.
   */
  readonly createdThrough?: number | undefined;
  /** Whether a replay has confirmed that the group belongs to pages. See `inferOwner`. */
  readonly isOwnerVerified?: true;
  /** Whether `forgetEmptyAfterMs` does not apply, because the group may have a command. Absent until it is checked. */
  readonly isPermanent?: true;
  /** The registered change feeds; absent if there are none. */
  readonly feeds?: FeedRegistrations | undefined;
}

/** The owner of a group that the application's backend has created. No hash equals it. */
export const backendOwner = 'backend';

/** The keys of the invites that a backend has created, oldest first. */
export type InviteKeys = GroupKeys['made'];

/** The id of commands that a recovery has run again, with the device that has proposed them (I13). */
export type Rerun = readonly [recovery: GroupId, device: HostId, id: string];

/** How many invite keys are retained besides the first two, which a group is created with. */
const maxInviteKeys = 250;

/** Returns whether the server's copy may lack data that the backups have. Such a group is not backed up or deleted. */
export const isIncomplete = ({ restore }: IndexEntry): boolean => restore === 'awaited' || restore === 'imported';

export type TopicSecrets = Pick<GroupRecord, 'group' | 'access' | 'rooms'>;
export type EntryChange = Partial<Omit<IndexEntry, 'topics'>>;

interface WriteOptions {
  /** Whether the change is stored only with the database's next write. */
  readonly isPostponed?: boolean;
}

/** The prefix of the notes that hold the entries. The group id follows it. */
export const entryPrefix = 'kept ';
const topicKey = (topic: string): string => `topic ${topic}`;
const invitesKey = (group: GroupId): string => `invites ${group}`;
const rerunsKey = (group: GroupId): string => `reruns ${group}`;
/** The common prefix of the notes of `Tombstones`, `FormerGroups` and `FormerKeys`, which one read loads. */
const deletedPrefix = 'deleted';
const checkpointPrefix = 'checkpoint ';
const checkpointKey = (group: GroupId): string => checkpointPrefix + group;

/**
 * A group has an entry, and each of its topics has a note that lists the groups that claim it. `IndexEntry.usedAt` and
 * `RestoreState` describe the states of an entry.
 *
 * Invariants:
 *
 * - Entries change one at a time, each in one write with the notes of its topics. `groupIn` waits for earlier changes.
 * - The counts, `backendGroups` and `feeds` are derived from the entries, and change only after that write has
 *   succeeded.
 * - A topic resolves to its earliest remaining claimant, and `onTopicReleased` is called when it loses its last.
 * - A group in `former` belongs to the backend again if it returns.
 * - Removing an entry also removes its reruns, and its invite keys unless the group may return. Its checkpoint stays.
 */
export class GroupIndex {
  readonly tombstones: Tombstones;
  readonly former: FormerGroups;
  readonly formerKeys: FormerKeys;
  readonly #database: LevelDatabase;
  readonly #backendGroups = new Set<GroupId>();
  /** The number of groups of each owner. */
  readonly #counts = new Map<string | null, number>();
  readonly #feeds = new Map<GroupId, FeedRegistrations>();
  /** Serializes changes, because each one reads what the previous one has stored. */
  readonly #changes = new SerialQueue();
  /** The number of groups in the state `awaited`. */
  awaitedCount = 0;
  /** Called when a topic stops resolving to a group. */
  onTopicReleased: (topic: string) => void = () => undefined;

  private constructor(database: LevelDatabase, deleted: readonly (readonly [string, string])[]) {
    this.tombstones = new Tombstones(database, deleted);
    this.former = new FormerGroups(database, deleted);
    this.formerKeys = new FormerKeys(database);
    this.#database = database;
  }

  /**
   * Opens the index and reconciles it with the database: adds groups that other commands have stored, refreshes those
   * that were loaded when the process ended, and removes entries that have neither a stored group nor a pending
   * restore.
   * @param now milliseconds since 1970
   * @param onDamage called for each group whose record cannot be read
   */
  static async open(
    database: LevelDatabase,
    now: number,
    onDamage: (group: GroupId, error: RaftError) => void,
  ): Promise<GroupIndex> {
    const deleted = await database.notes(deletedPrefix);
    const index = new GroupIndex(database, deleted);
    await index.formerKeys.load(deleted);
    const stale = new Set(await database.groupIds());
    for (const [group, entry] of await index.all()) {
      index.#count(group, entry, 1);
      index.#trackFeeds(group, entry);
      if (!stale.has(group) && !isIncomplete(entry)) await index.remove(group);
      else if (index.former.has(group) && entry.owner !== backendOwner) await index.update(group);
      else if (entry.usedAt !== null) stale.delete(group);
    }
    // Concurrently, so that the writes share their fsyncs: after a crash there may be a thousand.
    const refreshes = [...stale].map(async (group) => {
      try {
        const record = await database.group(group);
        if (record !== null) await index.#put(record, { usedAt: now }, false);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        onDamage(group, error);
      }
    });
    await Promise.all(refreshes);
    return index;
  }

  get size(): number {
    return [...this.#counts.values()].reduce((sum, count) => sum + count, 0);
  }

  /** Returns whether the database has no group, and no record of a deleted one. */
  async isEmpty(): Promise<boolean> {
    if (this.size + this.tombstones.all.size + this.former.size > 0) return false;
    const database = this.#database;
    return (await database.groupIds()).length + (await database.notes(checkpointPrefix)).length === 0;
  }

  countOf(owner: string | null): number {
    return this.#counts.get(owner) ?? 0;
  }

  /**
   * Whether the namespace belongs to a backend, even if its group is gone. Pages then cannot add a group to it (O1).
   */
  get isBackendName(): boolean {
    return this.hasBackendGroup || this.former.size > 0;
  }

  get hasBackendGroup(): boolean {
    return this.#backendGroups.size > 0;
  }

  /** The groups that a backend has created, ordered by id. Only a server before 0.4 can have left several. */
  get backendGroups(): readonly GroupId[] {
    return [...this.#backendGroups].sort();
  }

  /** The group that the backend and its accounts get for this namespace. */
  get backendGroup(): GroupId | null {
    return this.backendGroups[0] ?? null;
  }

  /** Whether a backend may add its group: it has none, and the namespace does not belong to pages. */
  get isFreeForBackend(): boolean {
    return !this.hasBackendGroup && (this.size === 0 || this.isBackendName);
  }

  /** The number of groups in a backend's namespace that are reachable only by id. */
  get surplusCount(): number {
    return this.isBackendName ? this.size - Number(this.hasBackendGroup) : 0;
  }

  #count(group: GroupId, { owner, restore }: IndexEntry, change: 1 | -1): void {
    if (owner === backendOwner && change === 1) this.#backendGroups.add(group);
    else this.#backendGroups.delete(group);
    const count = this.countOf(owner) + change;
    if (count === 0) this.#counts.delete(owner);
    else this.#counts.set(owner, count);
    if (restore === 'awaited') this.awaitedCount += change;
  }

  /** The stored feeds of the groups that have any, and that do not await a restore. */
  get feeds(): ReadonlyMap<GroupId, FeedRegistrations> {
    return this.#feeds;
  }

  #trackFeeds(group: GroupId, entry: IndexEntry | null): void {
    if (entry?.feeds === undefined || entry.restore === 'awaited') this.#feeds.delete(group);
    else this.#feeds.set(group, entry.feeds);
  }

  /** Returns the group that a topic resolves to. If several groups have the same room, the first one keeps it. */
  async groupIn(topic: string): Promise<GroupId | null> {
    return (await this.#changes.run(() => this.#claimants(topic)))[0] ?? null;
  }

  async #claimants(topic: string): Promise<readonly GroupId[]> {
    return ((await this.#database.note(topicKey(topic)))?.split(' ') ?? []) as GroupId[];
  }

  async entry(group: GroupId): Promise<IndexEntry | null> {
    return JSON.parse((await this.#database.note(entryPrefix + group)) ?? 'null') as IndexEntry | null;
  }

  async all(): Promise<readonly (readonly [GroupId, IndexEntry])[]> {
    const notes = await this.#database.notes(entryPrefix);
    return notes.map(([key, text]) => [key.slice(entryPrefix.length) as GroupId, JSON.parse(text) as IndexEntry]);
  }

  /** Adds a group, or replaces the topics and the given fields of its entry. */
  add(secrets: TopicSecrets, change: EntryChange): Promise<IndexEntry> {
    return this.#changes.run(() => this.#put(secrets, change, true));
  }

  /** Like `add`, if `isAllowed` returns true after all earlier changes. Returns whether it did. */
  addIf(isAllowed: () => boolean, secrets: TopicSecrets, change: EntryChange): Promise<boolean> {
    return this.#changes.run(async () => {
      if (!isAllowed()) return false;
      await this.#put(secrets, change, true);
      return true;
    });
  }

  async inviteKeys(group: GroupId): Promise<InviteKeys> {
    return JSON.parse((await this.#database.note(invitesKey(group))) ?? '[]') as InviteKeys;
  }

  /** Stores the invite keys that are new. They outlast the expiry of a backend's group, but no deletion. */
  addInviteKeys(group: GroupId, keys: InviteKeys, { isPostponed = false }: WriteOptions = {}): Promise<void> {
    return this.#changes.run(async () => {
      if (keys.length === 0 || (await this.entry(group)) === null) return;
      const all = [...new Map([...(await this.inviteKeys(group)), ...keys].map((one) => [one.id, one])).values()];
      const retained = [...all.slice(0, 2), ...all.slice(2).slice(-maxInviteKeys)];
      await this.#database.writeNotes([[invitesKey(group), JSON.stringify(retained)]], isPostponed);
    });
  }

  async reruns(group: GroupId): Promise<readonly Rerun[]> {
    return JSON.parse((await this.#database.note(rerunsKey(group))) ?? '[]') as Rerun[];
  }

  /** Appends the reruns that are new. They last as long as the group, because a browser can return at any time. */
  async addReruns(group: GroupId, reruns: readonly Rerun[] = []): Promise<void> {
    if (reruns.length === 0) return;
    await this.#changes.run(async () => {
      if ((await this.entry(group)) === null) return;
      const all = new Map([...(await this.reruns(group)), ...reruns].map((rerun) => [rerun.join(' '), rerun]));
      await this.#database.writeNotes([[rerunsKey(group), JSON.stringify([...all.values()])]]);
    });
  }

  /** Changes the entry of a group, and refreshes its topics from the record. Returns null for an unknown group. */
  update(group: GroupId, change: EntryChange = {}, options: WriteOptions = {}): Promise<IndexEntry | null> {
    return this.#changes.run(async () => {
      const record = await this.#database.group(group);
      const before = await this.entry(group);
      if (record !== null) return this.#put(record, change, false, options);
      return before && this.#replace(group, { ...before, ...change }, options);
    });
  }

  /** Sets `backedUp`, unless the group has been deleted. */
  markBackedUp(group: GroupId, backedUp: string): Promise<void> {
    return this.#changes.run(async () => {
      const before = await this.entry(group);
      if (before !== null) await this.#replace(group, { ...before, backedUp });
    });
  }

  /** Changes the registered feeds of a group, and returns them. An unknown group has none. */
  updateFeeds(
    group: GroupId,
    change: (feeds: Map<string, FeedProgress | null>) => unknown,
  ): Promise<FeedRegistrations> {
    return this.#changes.run(async () => {
      const before = await this.entry(group);
      if (before === null) return [];
      const feeds = new Map(before.feeds);
      change(feeds);
      await this.#replace(group, { ...before, feeds: feeds.size === 0 ? undefined : [...feeds] });
      return [...feeds];
    });
  }

  async #put(
    { group, access, rooms = [] }: TopicSecrets,
    change: EntryChange,
    isComplete: boolean,
    options: WriteOptions = {},
  ): Promise<IndexEntry> {
    const before = await this.entry(group);
    const names = [{ id: group, access }, ...rooms.filter(isOpenRoom)];
    const derived = await Promise.all(names.map((name) => deriveTopic(name.id, name.access)));
    // The record of an awaited group may lack rooms that its backup has.
    const reserved = !isComplete && before?.restore === 'awaited' && rooms.length === 0 ? before.topics : [];
    const topics = [...new Set([...derived, ...reserved])];
    const owned = this.former.has(group) && { owner: backendOwner };
    return this.#replace(group, { owner: null, usedAt: null, ...before, ...change, ...owned, topics }, options);
  }

  async remove(group: GroupId): Promise<void> {
    await this.#changes.run(() => this.#replace(group, null));
  }

  async #replace<Entry extends IndexEntry | null>(
    group: GroupId,
    next: Entry,
    options: WriteOptions = {},
  ): Promise<Entry> {
    const before = await this.entry(group);
    if (next !== null && JSON.stringify(before) === JSON.stringify(next)) return next;
    const had = before?.topics ?? [];
    const has = next?.topics ?? [];
    const notes: (readonly [string, string | null])[] = [[entryPrefix + group, next && JSON.stringify(next)]];
    const mayReturn = this.former.has(group) && !this.tombstones.has(group);
    if (next === null && !mayReturn) notes.push([invitesKey(group), null]);
    if (next === null) notes.push([rerunsKey(group), null]);
    const released: string[] = [];
    for (const topic of new Set([...had, ...has])) {
      if (had.includes(topic) === has.includes(topic)) continue;
      const others = (await this.#claimants(topic)).filter((other) => other !== group);
      const claimants = has.includes(topic) ? [...others, group] : others;
      notes.push([topicKey(topic), claimants.length === 0 ? null : claimants.join(' ')]);
      if (claimants.length === 0) released.push(topic);
    }
    await this.#database.writeNotes(notes, options.isPostponed);
    if (before !== null) this.#count(group, before, -1);
    if (next !== null) this.#count(group, next, 1);
    this.#trackFeeds(group, next);
    for (const topic of released) this.onTopicReleased(topic);
    return next;
  }

  async checkpointedGroups(): Promise<readonly GroupId[]> {
    return (await this.#database.notes(checkpointPrefix)).map(([key]) => key.slice(checkpointPrefix.length) as GroupId);
  }

  /** Returns the checkpoint that the server retains while it has no complete copy of a group, or null. */
  async checkpoint(group: GroupId): Promise<RightsCheckpoint | null> {
    const text = await this.#database.note(checkpointKey(group));
    return text === null ? null : decodeRecord(`the checkpoint of group ${group}`, fromBase64Url(text), readCheckpoint);
  }

  /** Retains a checkpoint, unless a later one is stored. It outlives the entry of its group. */
  retainCheckpoint(group: GroupId, checkpoint: RightsCheckpoint | null): Promise<void> {
    return this.#changes.run(async () => {
      if (checkpoint === null || latestOf(await this.checkpoint(group), checkpoint) !== checkpoint) return;
      await this.#database.writeNotes([
        [checkpointKey(group), toBase64Url(encodeRecord(checkpointFields(checkpoint)))],
      ]);
    });
  }

  /**
   * Replaces the table of users in each retained checkpoint, including those of expired and deleted groups.
   * @param only the one group whose checkpoint to change
   */
  rewriteCheckpoints(
    rewrite: (checkpoint: RightsCheckpoint) => RightsCheckpoint['table'],
    only?: GroupId,
  ): Promise<void> {
    return this.#changes.run(async () => {
      for (const [key, text] of await this.#database.notes(only ? checkpointKey(only) : checkpointPrefix)) {
        const checkpoint = decodeRecord(`the ${key}`, fromBase64Url(text), readCheckpoint);
        const fields = checkpointFields({ ...checkpoint, table: rewrite(checkpoint) });
        const rewritten = toBase64Url(encodeRecord(fields));
        if (rewritten !== text) await this.#database.writeNotes([[key, rewritten]]);
      }
    });
  }

  /** Records that the server's member has the group's current state again, and deletes the retained checkpoint. */
  async markComplete(group: GroupId): Promise<void> {
    const restore = (await this.entry(group))?.restore;
    if (restore === 'awaited' || restore === 'imported') {
      await this.update(group, { restore: restore === 'awaited' ? 'superseded' : undefined });
    }
    if ((await this.#database.note(checkpointKey(group))) !== null) {
      await this.#database.writeNotes([[checkpointKey(group), null]]);
    }
  }
}
