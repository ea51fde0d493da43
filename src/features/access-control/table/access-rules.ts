/**
 * The access-control rules (P1 to P15 in docs/internals/access-control.md), each as a small pure function. Every member
 * evaluates them when it applies an entry, so all reach the same decision. Mutation tests replace single rules with
 * broken versions.
 */
import type { Index } from '../../../core/types.ts';
import type { Role } from '../../../machine/author.ts';

/** Ranks a role for comparisons. A server ranks like an editor because it votes, although it may not write. */
function rankOf(role: Role | null): number {
  if (role === null) return 0;
  return role === 'owner' ? 3 : role === 'reader' ? 1 : 2;
}

/** Returns whether `role` ranks below `before`. Null, for no role, ranks lowest. */
export const ranksBelow = (role: Role | null, before: Role | null): boolean => rankOf(role) < rankOf(before);

const mayWrite = (role: Role | null): boolean => rankOf(role) > 1 && role !== 'server';

/** A built-in permission. The machine's `may` function decides about the application's own commands. */
export type Right =
  /** What every role may do: leave, set its own name, link its own devices, and admit devices that have an invite. */
  | 'take-part'
  /** Propose commands. */
  | 'write'
  /** Manage users and invites, upgrade the group, and force a recovery. */
  | 'manage';

const dayMs = 24 * 60 * 60 * 1000;

/** Converts a hexadecimal number to little-endian bytes, the encoding that Ed25519 uses (RFC 8032). */
const numberOf = (hex: string): Uint8Array =>
  Uint8Array.from(hex.match(/../g) ?? [], (byte) => parseInt(byte, 16)).reverse();

const prime = numberOf('7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffed');
const order = numberOf('1000000000000000000000000000000014def9dea2f79cd65812631a5cf5d3ed');
/** The y coordinates of the eight small-order points of Ed25519, whose order divides 8. */
const smallPoints = [
  '0000000000000000000000000000000000000000000000000000000000000000',
  '0000000000000000000000000000000000000000000000000000000000000001',
  '7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffec',
  '05fc536d880238b13933c6d305acdfd5f098eff289f4c345b027b2c28f95e826',
  '7a03ac9277fdc74ec6cc392cfa53202a0f67100d760b3cba4fd84d3d706a17c7',
].map(numberOf);

function isBelow(number: Uint8Array, limit: Uint8Array): boolean {
  for (let i = limit.length - 1; i >= 0; i--) {
    const difference = (number[i] ?? 0) - (limit[i] ?? 0);
    if (difference !== 0) return difference < 0;
  }
  return false;
}

/**
 * Returns whether 32 bytes canonically encode a point that is not of small order. The top bit, the sign of x, is
 * ignored.
 */
function isValidPoint(point: Uint8Array): boolean {
  const y = point.slice();
  y[31] = (y[31] ?? 0) & 0x7f;
  return isBelow(y, prime) && !smallPoints.some((small) => small.every((byte, i) => byte === y[i]));
}

export const standardAccessRules = {
  /**
   * P1: returns whether a new user gets the id of their first device. A device that was removed may have been stolen,
   * so it rejoins as a new user with a different id.
   */
  isFirstDevice(of: { readonly wasRemoved: boolean; readonly isTaken: boolean }): boolean {
    return !of.wasRemoved && !of.isTaken;
  },

  /**
   * P2: returns whether a command is signed by the device of its session. If not, it has no effect and consumes no
   * sequence number.
   */
  isOfDevice(of: { readonly isProven: boolean }): boolean {
    return of.isProven;
  },

  /** P4: returns whether a role has a permission. The role comes from the table as of the preceding entry. */
  hasRight(of: { readonly role: Role | null; readonly right: Right }): boolean {
    const { role, right } = of;
    if (right === 'manage') return role === 'owner';
    return right === 'write' ? mayWrite(role) : role !== null;
  },

  /**
   * P3: returns whether a key and signature are canonical and have no small-order points. Crypto engines disagree on
   * other encodings, so one such command would make replicas diverge. They are rejected before WebCrypto is called.
   */
  isCanonical(of: { readonly key: Uint8Array; readonly signature: Uint8Array }): boolean {
    const { key, signature } = of;
    return isValidPoint(key) && isValidPoint(signature.subarray(0, 32)) && isBelow(signature.subarray(32), order);
  },

  /** P5: returns whether a session was opened after its device was admitted. Earlier sessions are invalid. */
  isSessionOfNow(of: { readonly opened: Index; readonly since: Index }): boolean {
    return of.opened >= of.since;
  },

  /** P6: returns whether an owner may leave, be removed or be demoted. The last owner may not. */
  mayLoseOwner(of: { readonly owners: number }): boolean {
    return of.owners > 1;
  },

  /**
   * P7: returns whether a user may take over as an owner, which needs write access and 30 days without owner activity.
   * @param of `silentMs` is the group time since the last command of any owner
   */
  mayTakeOver(of: { readonly role: Role; readonly silentMs: number }): boolean {
    return mayWrite(of.role) && of.silentMs > 30 * dayMs;
  },

  /**
   * P8: returns whether a removal or demotion revokes an invite. The user may know any existing invite, so every invite
   * that grants more than their new role is revoked.
   * @param of `role` is the invite's role, `before` the user's previous role, and `left` the new role (null if removed)
   */
  endsInvite(of: { readonly role: Role; readonly before: Role; readonly left: Role | null }): boolean {
    return ranksBelow(of.left, of.before) && ranksBelow(of.left, of.role);
  },

  /**
   * P9: returns whether an invite has uses left and has not expired. Expiry is checked against the later of the group
   * time and the leader's wall clock, so a slow clock cannot extend it.
   * @param of `until` is in milliseconds since the Unix epoch; null for no expiry
   */
  letsIn(of: {
    readonly usesLeft: number | null;
    readonly until: number | null;
    readonly time: number;
    readonly wallTime: number;
  }): boolean {
    const { usesLeft, until, time, wallTime } = of;
    return usesLeft !== 0 && (until === null || Math.max(time, wallTime) < until);
  },

  /**
   * P10: returns whether the group secret must be rotated after an event. It always must: when access control is
   * enabled, after a removal or departure, and after a forced recovery.
   */
  isSecretDue(_after: 'begin' | 'removal' | 'leave' | 'recovery'): boolean {
    return true;
  },

  /**
   * P14: returns whether a user may force a recovery. Owners and the group's server may, and so may any user with
   * `hasUnknownEntries`, unless this member knows that they were removed or demoted (`wasDemoted`).
   * @param of `hasUnknownEntries` is true if the user may have become an owner in entries that this member does not
   *   have
   */
  mayRecover(of: {
    readonly role: Role | null;
    readonly wasDemoted: boolean;
    readonly hasUnknownEntries: boolean;
  }): boolean {
    return !of.wasDemoted && (of.role === 'owner' || of.role === 'server' || of.hasUnknownEntries);
  },

  /** P11: returns whether a device may be sent the group secret. Only devices in the local table may. */
  getsSecret(of: { readonly isListed: boolean }): boolean {
    return of.isListed;
  },

  /**
   * P12: returns whether a member subscribes to the group's public topic. Voters always do, and so do members without a
   * quorum or without the current secret.
   */
  isOnPublicTopic(of: {
    readonly isVoter: boolean;
    readonly hasQuorum: boolean;
    readonly hasSecret: boolean;
  }): boolean {
    return of.isVoter || !of.hasQuorum || !of.hasSecret;
  },

  /** P15: returns whether access control may be enabled. That happens only once, and needs at least one owner. */
  mayEnable(of: { readonly isEnabled: boolean; readonly owners: number }): boolean {
    return !of.isEnabled && of.owners > 0;
  },
};

export type AccessRules = typeof standardAccessRules;
