/** The feeds of one group, on a real Raft log and a real group index. */
import { expect } from 'vitest';
import { entryBytes } from '../../../../src/core/types.ts';
import { fullAccess } from '../../../../src/identity/derived-keys.ts';
import type { GroupId } from '../../../../src/ids.ts';
import { FeedLog } from '../../../../src/server/hosting/groups/feed-log.ts';
import {
  type FeedPosition,
  type FeedProgress,
  positionOf,
} from '../../../../src/server/hosting/catalog/feed-position.ts';
import type { FeedRetentionInit } from '../../../../src/server/hosting/groups/feed-retention.ts';
import { type Cluster, entries, ledBy } from '../../../core/cluster.ts';
import { defaultSettings, groupId, openDatabase, openIndex } from '../fixture.ts';

export const group: GroupId = groupId('A');
const history = entries('1: 1:a 1:b 1:c 1:d 1:e 1:f');
const entryAt = (index: number) => history[index - 1] ?? expect.unreachable();

export const commandBytes: number = entryBytes(entryAt(2));
export const at = (index: number): FeedPosition => positionOf([], entryAt(index));
export const progressAt = (index: number): FeedProgress => ({ cursor: at(index), through: at(index) });

/**
 * Returns a log in which entry 6 is committed, and entry 7 is not.
 * @param trailingEntries if given, the log has a snapshot at 4, and keeps this many of the entries up to there
 */
export function feedLog(trailingEntries?: number): FeedLog {
  const cluster = ledBy('a', { options: { trailingEntries: trailingEntries ?? 0 } });
  cluster.replicate('a', 'a', 'b', 'c');
  if (trailingEntries !== undefined) cluster.compact('a');
  cluster.replicate('a', 'd', 'e');
  cluster.isolate('a');
  cluster.replicate('a', 'f');
  return logOf(cluster);
}

export function logOf(cluster: Cluster): FeedLog {
  const replica = { member: { components: { raft: cluster.member('a').raft } } };
  return new FeedLog(replica as unknown as ConstructorParameters<typeof FeedLog>[0], []);
}

export async function retentionInit(log: FeedLog | null): Promise<FeedRetentionInit> {
  const index = await openIndex(await openDatabase());
  await index.add({ group, access: fullAccess() }, {});
  return { group, index, settings: defaultSettings, log: () => log, registered: () => undefined };
}
