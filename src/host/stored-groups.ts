/** Finds and lists the groups that a host has stored, for `openGroup` and `listGroups` in pages and in Node. */
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { type Database, type GroupRecord, storeOf } from '../storage/database.ts';
import { keptChanges } from '../storage/kept-table-of.ts';
import type { Host } from './host.ts';
import { countUnsent } from './unsent-commands.ts';

/** A group that is stored in this browser, or in the store of a Node process. */
export interface StoredGroup {
  /** The group's id. Pass it to `openGroup` or `forgetGroup`. */
  readonly id: GroupId;
  /** The name of the group's machine. */
  readonly machine: string;
}

/** An entry in the result of `listGroups`. */
export interface ListedGroup extends StoredGroup {
  /** The local name set with `group.rename`; null if there is none. */
  readonly name: string | null;
  /** When the group was last opened in this browser, in milliseconds since the Unix epoch; null if never. */
  readonly usedAt: number | null;
  /** The number of this browser's commands that wait in the outbox, and are not saved yet. See also `countKept`. */
  readonly waiting: number;
}

/**
 * Returns the stored group with this `id`, or without an id, the only stored group that uses this machine.
 * @throws RaftError NO_SUCH_GROUP if there is none, INVALID_ARGUMENT if there are several
 */
export async function storedGroup(
  host: Pick<Host, 'groups'>,
  { name }: { readonly name: string },
  id?: GroupId,
): Promise<GroupRecord> {
  const records = await host.groups();
  // The application has not asked for a copy of a replaced state, so that must not make its call ambiguous.
  const usesMachine = ({ machine, replaced }: GroupRecord): boolean =>
    machine === name && replaced?.cause === undefined;
  const found = records.filter((record) => (id === undefined ? usesMachine(record) : record.group === id));
  const [record, another] = found;
  if (record === undefined) {
    throw new RaftError('NO_SUCH_GROUP', 'no such group is stored here: call createGroup or joinGroup first');
  }
  if (another !== undefined) {
    const ids = found.map(({ group }) => group).join(', ');
    throw new RaftError(
      'INVALID_ARGUMENT',
      `${found.length} stored groups use this machine: set the id option to one of ${ids}`,
    );
  }
  return record;
}

export function describeStored({ group, machine, name, usedAt }: GroupRecord, waiting: number): ListedGroup {
  return { id: group, machine, name: name ?? null, usedAt: usedAt ?? null, waiting };
}

/** Returns the records of the groups to list, most recently used first. */
export async function listRecords(host: Host, copies: boolean): Promise<readonly GroupRecord[]> {
  const all = await host.groups();
  const isCopy = ({ origin }: GroupRecord): boolean =>
    origin !== undefined && all.some(({ group }) => group === origin.group);
  const records = all.filter((record) => record.replaced?.cause !== 'unconfirmed' && (copies || !isCopy(record)));
  return records.sort((one, other) => (other.usedAt ?? 0) - (one.usedAt ?? 0));
}

/** Like `countUnsent`, but counts all stored commands of a damaged group, which must stay listed to be deleted. */
export function countListed(database: Database, record: GroupRecord): Promise<number> {
  return countUnsent(database, record).catch(() => database.waiting(record.group, storeOf(record)));
}

/** Lists the stored groups. See `ListOptions`. */
export async function listStored(
  host: Host,
  { copies = true, countKept = false }: { readonly copies?: boolean; readonly countKept?: boolean } = {},
): Promise<readonly ListedGroup[]> {
  const records = await listRecords(host, copies);
  async function countWaiting(record: GroupRecord): Promise<number> {
    const { database } = host.internals().groups.platform;
    const pending = await countListed(database, record);
    const kept = countKept ? (await keptChanges(database, record.group)).length : 0;
    return pending + kept;
  }
  return Promise.all(records.map(async (record) => describeStored(record, await countWaiting(record))));
}
