import { forgetUnused } from '../host/forget-unused.ts';
import { Host } from '../host/host.ts';
import { type OpenGroupInfo, openGroupsOn } from '../host/open-group-list.ts';
import type { GroupRecord } from '../storage/database.ts';

/** The host that `openNodeHost` returns. */
export class ProcessHost extends Host {
  /**
   * Returns the role, leader and members of every group that is open on this host.
   * @throws RaftError CLOSED
   */
  listOpenGroups(): readonly OpenGroupInfo[] {
    return openGroupsOn(this);
  }

  /**
   * Deletes the local data of groups that have not been opened on this host since `before`. To avoid data loss, it
   * skips groups with pending commands, and groups with no member that this host has seen in another browser. Open
   * groups are skipped too.
   * @param before a time in milliseconds since the Unix epoch
   * @returns the records of the deleted groups
   */
  forgetUnused(before: number): Promise<readonly GroupRecord[]> {
    return forgetUnused(this, before);
  }
}
