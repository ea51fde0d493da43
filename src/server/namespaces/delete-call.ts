/** Deletes one group of a namespace, or all, at the namespace's owner. */
import type { GroupId } from '../../ids.ts';
import type { ServerCore } from '../hosting/server-core.ts';

/** The result of `delete`. */
export interface DeleteResult {
  readonly deleted: readonly GroupId[];
  /** A line for each group, which says how to undo its deletion. */
  readonly report: string;
}

/** Lists the expired groups of a backend first, so that none returns when the stored one is deleted. */
async function groupsOf({ deps: { index } }: ServerCore): Promise<ReadonlySet<GroupId>> {
  const expired = index.former.all.map(({ id }) => id).filter((id) => !index.tombstones.has(id));
  return new Set([...expired, ...(await index.all()).map(([id]) => id)]);
}

export async function deleteGroups(core: ServerCore, only: GroupId | null): Promise<DeleteResult> {
  const deleted: GroupId[] = [];
  const lines: string[] = [];
  for (const group of only === null ? await groupsOf(core) : [only]) {
    const report = await core.delete(group);
    if (report === null) continue;
    deleted.push(group);
    lines.push(report);
  }
  return { deleted, report: lines.join('\n') };
}
