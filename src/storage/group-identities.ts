/**
 * The keys that sign-outs have given to single groups. All groups of a database start with its own key. A sign-out
 * gives a group a new one and deletes none, because a group whose copy is deleted still knows its user by her key.
 *
 * A stored member keeps the key that its id names. A new member gets its group's current key, unless it belongs to an
 * account: the server binds the database's key to that account before the page knows the group.
 */
import type { HostIdentity } from '../identity/host-keys.ts';
import type { GroupId, HostId } from '../ids.ts';

export interface GroupIdentities {
  /** Returns the identity with which this browser joins a group: that of its last sign-out, or the database's. */
  current(group: GroupId): Promise<HostIdentity>;
  /** Returns an identity that a sign-out has created, or null. */
  find(host: HostId): Promise<HostIdentity | null>;
  /**
   * Does what `removeGroup` does, and gives the group a new identity in the same write. A crash therefore leaves either
   * the signed-in user with her copy, or neither.
   */
  removeAndRenew(group: GroupId): Promise<void>;
}
