/**
 * The keys that sign-outs have given to single groups. All groups of a database start with its own key. A sign-out
 * gives a group a new one and deletes none, because a group whose copy is deleted still knows its user by her key.
 *
 * A stored member keeps the key that its id names. A new member gets its group's current key, unless it belongs to an
 * account: the server binds the database's key to that account before the page knows the group.
 *
 * A copy that is deleted without a new key leaves a trace, through which a later sign-out from its server finds it.
 */
import { toBase64Url } from '../encoding/base64url.ts';
import type { HostIdentity } from '../identity/host-keys.ts';
import { subtle } from '../identity/subtle.ts';
import type { GroupId, HostId } from '../ids.ts';

/** The server of a deleted copy, as a `SignOutTarget` names it. It has nothing of the group or its namespace. */
export interface FormerServer {
  readonly serverKey: string | null;
  readonly serverRoot: string | null;
}

/** Names a group by a hash, so that a database does not show which groups its users have left. */
export async function groupHash(group: GroupId): Promise<string> {
  return toBase64Url(new Uint8Array(await subtle.digest('SHA-256', new TextEncoder().encode(group))));
}

export interface GroupIdentities {
  /** Set if the application owns the database. `forgetUser` cannot delete its key, and renews those of its groups. */
  readonly isCustom?: true;
  /** Returns the identity with which this browser joins a group: that of its last sign-out, or the database's. */
  current(group: GroupId): Promise<HostIdentity>;
  /** Returns an identity that a sign-out has created, or null. */
  find(host: HostId): Promise<HostIdentity | null>;
  /**
   * Does what `removeGroup` does, and gives the group a new identity in the same write. A crash therefore leaves either
   * the signed-in user with her copy, or neither.
   */
  removeAndRenew(group: GroupId): Promise<void>;
  /** Does what `removeGroup` does, and leaves a trace in the same write. */
  removeAndTrace(group: GroupId, server: FormerServer): Promise<void>;
  /** Replaces traces with new identities. A group that is stored again is left to `removeAndRenew`. */
  renewDeleted(isCovered: (server: FormerServer) => boolean): Promise<void>;
}
