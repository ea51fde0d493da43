/** Not a method of `Host`, so that bundlers omit it from pages that never delete unused groups. */
import { integerInRange } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import type { GroupRecord } from '../storage/database.ts';
import { hasKeptChanges } from '../storage/kept-table-of.ts';
import type { Host } from './host.ts';

/**
 * Deletes the groups that have not been opened on `host` since `before`, except those that are open, have pending
 * or kept commands, or have no member that the host has seen in another browser.
 * @param before a time in milliseconds since the Unix epoch
 * @returns the records of the deleted groups
 */
export async function forgetUnused(host: Host, before: number): Promise<readonly GroupRecord[]> {
  const records = await host.groups();
  integerInRange(0)(before, 'before');
  const forgotten: GroupRecord[] = [];
  for (const record of records) {
    const { group, usedAt = Infinity, seen = {} } = record;
    const isElsewhere = Object.values(seen).some(({ isSameBrowser }) => !isSameBrowser);
    if (usedAt >= before || !isElsewhere || (await host.waiting(record)) > 0) continue;
    if (await hasKeptChanges(host.internals().groups.platform.database, group)) continue;
    try {
      await host.forget(group);
      forgotten.push(record);
    } catch (error) {
      // INVALID_ARGUMENT means that the group is open in some tab, so skip it.
      if (!(error instanceof RaftError) || error.code !== 'INVALID_ARGUMENT') throw error;
    }
  }
  return forgotten;
}
