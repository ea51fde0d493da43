/** Not a method of `Host`, so that bundlers omit it from pages that never delete unused groups. */
import { integerInRange } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import type { GroupRecord } from '../storage/database.ts';
import type { Host } from './host.ts';
import type { KeptCheck } from './stored-copy.ts';

/**
 * Deletes the groups that have not been opened on `host` since `before`, except those that are open, have pending
 * or kept commands or drafts, or have no member that the host has seen in another browser.
 * @param before a time in milliseconds since the Unix epoch
 * @param hasKept `hasKeptWork` in a page. A process has no kept rows, and must not import IndexedDB's code.
 * @returns the records of the deleted groups
 */
export async function forgetUnused(host: Host, before: number, hasKept?: KeptCheck): Promise<readonly GroupRecord[]> {
  const records = await host.groups();
  integerInRange(0)(before, 'before');
  const forgotten: GroupRecord[] = [];
  for (const record of records) {
    const { group, usedAt = Infinity, seen = {} } = record;
    const isElsewhere = Object.values(seen).some(({ isSameBrowser }) => !isSameBrowser);
    if (usedAt >= before || !isElsewhere || (await host.waiting(record)) > 0) continue;
    if (await hasKept?.(host.internals().groups.platform.database, group)) continue;
    try {
      await host.internals().opener.forget(group, 'forgetUnused');
      forgotten.push(record);
    } catch (error) {
      // INVALID_ARGUMENT means that the group is open in some tab, so skip it.
      if (!(error instanceof RaftError) || error.code !== 'INVALID_ARGUMENT') throw error;
    }
  }
  return forgotten;
}
