/** Answers `GET /signaling/groups?sizes`: the size of each group, for the operator. */
import type { GroupId } from '../../../ids.ts';
import { exemptBytes } from '../../../machine/snapshot/snapshot-size.ts';
import type { IndexEntry } from '../../hosting/catalog/group-index.ts';
import { messageOf } from '../../hosting/catalog/server-settings.ts';
import type { ServerDeps } from '../../hosting/groups/server-deps.ts';
import { storedSizeOf } from '../../hosting/groups/stored-sizes.ts';

interface GroupSizeInfo {
  readonly id: GroupId;
  /** The newest snapshot without its exempt sessions, and the log after it. */
  readonly bytes: number;
  readonly sessionBytes: number;
  /** Whether the group was handed to its browsers. `bytes` is then its size at that time. */
  readonly isTooLarge: boolean;
}

async function sizeOf(deps: ServerDeps, id: GroupId, entry: IndexEntry): Promise<GroupSizeInfo> {
  const limit = deps.settings.maxGroupBytes;
  const { handedOverBytes = 0 } = entry;
  const { snapshotBytes, sessionBytes, logBytes } = await storedSizeOf(deps, id, entry);
  const isTooLarge = handedOverBytes > limit;
  const bytes = isTooLarge ? handedOverBytes : snapshotBytes - exemptBytes(sessionBytes, limit) + logBytes;
  return { id, bytes, sessionBytes, isTooLarge };
}

/** Measures one group at a time, which bounds the memory. A group that cannot be read has a `problem` instead. */
export async function listSizes(deps: ServerDeps): Promise<Response> {
  const sizes = [];
  for (const [id, entry] of await deps.index.all()) {
    sizes.push(await sizeOf(deps, id, entry).catch((error: unknown) => ({ id, problem: messageOf(error) })));
  }
  return Response.json(sizes, { headers: { 'cache-control': 'no-store' } });
}
