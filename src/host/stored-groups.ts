/** Finds and lists the groups that a host has stored, for `openGroup` and `listGroups` in pages and in Node. */
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import type { GroupRecord } from '../storage/database.ts';
import { countKeptChanges } from '../storage/kept-table-of.ts';
import type { Host } from './host.ts';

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
  /** The number of this browser's commands that are still waiting in the outbox. See also `countKept`. */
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

/** Lists the stored groups, most recently used first. See `ListOptions`. */
export async function listStored(
  host: Host,
  { copies = true, countKept = false }: { readonly copies?: boolean; readonly countKept?: boolean } = {},
): Promise<readonly ListedGroup[]> {
  const all = await host.groups();
  const isCopy = ({ origin }: GroupRecord): boolean =>
    origin !== undefined && all.some(({ group }) => group === origin.group);
  const records = all.filter((record) => record.replaced?.cause !== 'unconfirmed' && (copies || !isCopy(record)));
  async function countWaiting(record: GroupRecord): Promise<number> {
    const pending = await host.waiting(record);
    const kept = countKept ? await countKeptChanges(host.internals().groups.platform.database, record.group) : 0;
    return pending + kept;
  }
  const listed = await Promise.all(records.map(async (record) => describeStored(record, await countWaiting(record))));
  return listed.sort((one, other) => (other.usedAt ?? 0) - (one.usedAt ?? 0));
}
