/** Carries out the table in `stored-places.ts`. Every deletion of a group's data goes through here. */
import { RaftError } from '../errors.ts';
import { serverKeyOf } from '../identity/invite.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { outboxStore, type SharedDatabase } from '../storage/cross-tab-database.ts';
import type { Database, GroupRecord } from '../storage/database.ts';
import { deleteReplacedStores, spareStoresOf } from '../storage/replaced-stores.ts';
import { rootOf } from '../transport/signaling/access-token.ts';
import type { PagePlaces } from './platform.ts';
import {
  type Deletion,
  deletions,
  type Place,
  places,
  type PlacesOf,
  type PlainDeletion,
  type Row,
  type ServerPlace,
} from './stored-places.ts';

/** What has the places. A `Platform` is one. */
export interface PlaceOwner {
  readonly database: Database & Partial<SharedDatabase>;
  readonly pagePlaces?: PagePlaces | undefined;
  /** Copies that the caller deletes one by one, because each needs a lock and a check of its own. */
  readonly separateCopies?: readonly GroupId[];
  /** The group that gets a new key with the deletion of its record. */
  readonly renewsKeyOf?: GroupId | undefined;
  /** Whether the user may sign out later. Default: true in a page, unless she gives way to another account. */
  readonly leavesTrace?: boolean;
}

type Step = () => unknown;

/** One step for each place that the table leaves to the caller. */
export type CallerSteps<Kind extends Deletion> = Readonly<Record<PlacesOf<Kind, 'caller'>, Step>>;

type KnownRecord = Partial<GroupRecord> & Pick<GroupRecord, 'group'>;

/** Returns as much of a record as can be read, so that a damaged group can be deleted. */
async function knownRecord({ database }: PlaceOwner, kind: Deletion, group: GroupId): Promise<KnownRecord> {
  try {
    return (await database.group(group)) ?? { group };
  } catch (error) {
    const isCorrupt = error instanceof RaftError && error.code === 'STORAGE_CORRUPT';
    // `forgetGroup` is the remedy for any damage, which a custom database may report with any error.
    if (!isCorrupt && kind !== 'forget') throw error;
    const { store } = (await database.uncheckedRecord?.(group)) ?? {};
    return { group, ...(isGroupId(store) && { store }) };
  }
}

/** Returns the ids of a group's own copies. The logs that 0.3.0 has retained have no `origin`. */
export function copiesAmong(records: readonly Partial<GroupRecord>[], { group, retainedLogs }: KnownRecord): GroupId[] {
  const named = records.flatMap((copy) => (copy.origin?.group === group ? (copy.group ?? []) : []));
  return [...new Set([...named, ...(retainedLogs ?? []).map((log) => log.group)])];
}

/** Returns the copies of a group that are only a precaution. See `CopyCause`. */
export function unconfirmedCopiesAmong(records: readonly GroupRecord[], group: GroupId): GroupRecord[] {
  return records.filter(({ origin, replaced }) => origin?.group === group && replaced?.cause === 'unconfirmed');
}

/** Deletes the outboxes of a browser's tabs, including those that a tab has locked. */
export async function deleteTabOutboxes(database: PlaceOwner['database'], group: GroupId): Promise<void> {
  for (const number of (await database.outboxes?.(group)) ?? []) await database.removeGroup(outboxStore(group, number));
}

/** Deletes every outbox that a tab has ever opened. A tab that still has one can then no longer write to it. */
export async function fenceTabOutboxes(database: SharedDatabase, group: GroupId): Promise<void> {
  const numbers = await (database.openedOutboxes?.(group) ?? database.outboxes(group));
  for (const number of numbers) await database.removeGroup(outboxStore(group, number));
}

function pageSteps(
  page: PagePlaces | undefined,
  kind: Deletion,
  group: GroupId,
): Record<keyof PagePlaces & Place, Step> {
  return {
    drafts: () => page?.drafts(group, kind),
    idleTime: () => page?.idleTime(group),
    pendingInvite: () => page?.pendingInvite(group),
    lastAtAddress: () => page?.lastAtAddress(group, kind),
  };
}

async function run(kind: Deletion, own: Partial<Record<Place, Step>>, given: typeof own = {}): Promise<void> {
  const row: Row = deletions[kind];
  for (const place of places) {
    if (row[place] === 'delete') await own[place]?.();
    else if (row[place] === 'caller') await given[place]?.();
  }
}

/**
 * Deletes what the table says of a group, which need not be stored. It can be repeated after a failure or a crash.
 * The caller holds the group's lock, if tabs share the database, and no recovery of the group may be running.
 * @throws RaftError STORAGE_FAILED
 */
export function deleteStored(owner: PlaceOwner, kind: PlainDeletion, group: GroupId): Promise<void>;
export function deleteStored<Kind extends Deletion>(
  owner: PlaceOwner,
  kind: Kind,
  group: GroupId,
  steps: CallerSteps<Kind>,
): Promise<void>;
export function deleteStored(
  owner: PlaceOwner,
  kind: Deletion,
  group: GroupId,
  steps?: Partial<Record<Place, Step>>,
): Promise<void> {
  return deleteWithCopies(owner, kind, group, steps, new Set(owner.separateCopies));
}

/** Removes a group's record. If the group keeps its user, a page leaves a trace for her later sign-out. */
function removeRecord(owner: PlaceOwner, kind: Deletion, record: KnownRecord): Promise<void> {
  const {
    database,
    pagePlaces,
    renewsKeyOf,
    leavesTrace = pagePlaces !== undefined && kind !== 'accountChange',
  } = owner;
  const { group, signaling, account, origin } = record;
  const identities = database.groupIdentities;
  if (identities !== undefined && renewsKeyOf === group) return identities.removeAndRenew(group);
  const keepsUser = signaling !== undefined && account === undefined && origin === undefined;
  if (identities === undefined || !leavesTrace || !keepsUser) return database.removeGroup(group);
  return identities.removeAndTrace(group, {
    serverKey: serverKeyOf(signaling),
    serverRoot: signaling && rootOf(signaling),
  });
}

/** @param skipped the copies to leave out. It grows, so that damaged records that name each other end the recursion. */
async function deleteWithCopies(
  owner: PlaceOwner,
  kind: Deletion,
  group: GroupId,
  given: Partial<Record<Place, Step>> | undefined,
  skipped: Set<GroupId>,
): Promise<void> {
  const { database } = owner;
  const record = await knownRecord(owner, kind, group);
  const goesWithMember = (): void => undefined;
  skipped.add(group);
  const own: Record<Exclude<Place, ServerPlace>, Step> = {
    ...pageSteps(owner.pagePlaces, kind, group),
    async copies() {
      for (const copy of copiesAmong(await database.groups(), record)) {
        if (!skipped.has(copy)) await deleteWithCopies(owner, kind, copy, undefined, skipped);
      }
    },
    async unconfirmedCopies() {
      for (const { group: copy } of unconfirmedCopiesAmong(await database.groups(), group)) {
        if (!skipped.has(copy)) await deleteWithCopies(owner, kind, copy, undefined, skipped);
      }
    },
    tabOutboxes: () => deleteTabOutboxes(database, group),
    keptChanges: goesWithMember,
    history: goesWithMember,
    async replacedStores() {
      if (deletions[kind].member !== 'delete') return deleteReplacedStores(database, record);
      // The first store goes with the record.
      for (const store of spareStoresOf(record)) await database.removeGroup(store);
    },
    async member() {
      // The record goes first: with a record but no store, the group could be neither opened nor joined.
      await removeRecord(owner, kind, record);
      if (record.store !== undefined) await database.removeGroup(record.store);
    },
  };
  await run(kind, own, given);
}

/** Performs the part of a deletion that is outside any database, for a caller that has visited several of them. */
export function deleteInPage(page: PagePlaces, kind: PlainDeletion, group: GroupId): Promise<void> {
  return run(kind, pageSteps(page, kind, group));
}
