/** Decides whether the successor of an expired group can be deleted without any loss (O3). */
import { configurationIn, membersOf } from '../../../core/configuration.ts';
import type { Entry } from '../../../core/types.ts';
import { decodeOperation } from '../../../features/access-control/table/operations.ts';
import type { GroupId } from '../../../ids.ts';
import { readStore } from '../recovery/store-replay.ts';
import type { HostingDeps } from './hosting-context.ts';
import { decodeProposal } from '../../../machine/log/entries.ts';

/** Returns whether Flotilla has appended an entry by itself: for Raft, or to rotate the group's secret. */
function isAutomatic(entry: Entry): boolean {
  const content = decodeProposal(entry)?.content;
  return (
    content === undefined || (content.kind === 'access-control' && decodeOperation(content.body).kind === 'secret')
  );
}

/**
 * Returns whether a group is a successor to which nothing was proposed, and whose only member is the server. The result
 * `true` stays valid only while the group is unloaded.
 */
export async function isUnusedSuccessor({ index, database }: HostingDeps, group: GroupId): Promise<boolean> {
  const { createdThrough } = (await index.entry(group)) ?? {};
  if (createdThrough === undefined) return false;
  const record = await database.group(group);
  const log = record && (await readStore(database, record));
  if (log === null) return false;
  const { state, generation } = log;
  const isUnused =
    generation.length === 0 &&
    state.start.index <= createdThrough &&
    membersOf(configurationIn(state)).length === 1 &&
    state.entries.every((entry) => entry.index <= createdThrough || isAutomatic(entry));
  // Later calls then need not read the log.
  if (!isUnused) await index.update(group, { createdThrough: undefined });
  return isUnused;
}
