/** The key material that a browser stores in its record of an access-controlled group. */
import type { InviteId } from '../features/access-control/operations.ts';
import type { GroupSecret } from '../features/access-control/group-secret.ts';
import type { InviteKey } from '../features/access-control/invite-key.ts';

/** The keys that a browser stores for an access-controlled group. */
/** Removals, demotions and revocations that a recovery has lost, until this browser has proposed them again. */
export interface LostRestrictions {
  /** The last index of the log that the recovery started from. */
  readonly recoveredAt: number;
  /** Encoded operations of the access control table. */
  readonly operations: readonly Uint8Array[];
}

export interface GroupKeys {
  /** The restrictions that a recovery has lost and that must be proposed again. Usually absent. @internal */
  readonly lost?: LostRestrictions;
  /** The invite that this browser joined with, or is joining with; null if the group was created here. */
  readonly cameBy: InviteKey | null;
  /** The invites created in this browser, oldest first, so that their links can be shown again. */
  readonly made: readonly { readonly id: InviteId; readonly key: InviteKey }[];
  /** The group's current and past secrets known to this browser, oldest first. */
  readonly secrets: readonly GroupSecret[];
  /** Whether this browser was removed from the group, so that it must rejoin as a new member. */
  readonly isOut?: boolean;
  /** Whether `cameBy` is a standby invite, opened while already a member. It is used to rejoin after a removal. */
  readonly isSpare?: boolean;
}

export const noKeys: GroupKeys = { cameBy: null, made: [], secrets: [] };
