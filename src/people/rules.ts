/**
 * The rules that decide who may do what in a group with people (P1 to P15 in docs/internals/rules.md), one small pure
 * function each. Every member decides by them when it applies an entry, so all decide alike. A test can replace one by
 * a wrong version.
 */
import type { Index } from '../core/types.ts';

/** A user's role. Any other string is a custom role, which has the built-in permissions of `editor`. */
export type Role = 'owner' | 'editor' | 'reader' | 'server' | (string & {});

/** A server votes, so it ranks above a reader; but it writes nothing. */
function rankOf(role: Role | null): number {
  if (role === null) return 0;
  return role === 'owner' ? 3 : role === 'reader' ? 1 : 2;
}

/** Whether a role gives less than the one before. */
export const isLess = (role: Role | null, before: Role | null): boolean => rankOf(role) < rankOf(before);

const mayWrite = (role: Role | null): boolean => rankOf(role) > 1 && role !== 'server';

/** What one may do with the library itself. The machine decides about its own commands (`may`). */
export type Right =
  /** Whatever all in the group may do: leave, name oneself, add a device of one's own, let newcomers in at the door. */
  | 'take-part'
  /** Propose commands. */
  | 'write'
  /** Change people and invites, upgrade the group, begin it anew. */
  | 'manage';

const dayMs = 24 * 60 * 60 * 1000;

/** A number below 2 ** 256, lowest byte first, as Ed25519 writes them (RFC 8032). */
const numberOf = (hex: string): Uint8Array =>
  Uint8Array.from(hex.match(/../g) ?? [], (byte) => parseInt(byte, 16)).reverse();

const prime = numberOf('7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffed');
const order = numberOf('1000000000000000000000000000000014def9dea2f79cd65812631a5cf5d3ed');
/** The coordinate y of the eight points whose order divides 8. */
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

/** Whether 32 bytes are a point in canonical form that is not of small order. The highest bit is the sign of x. */
function isGoodPoint(point: Uint8Array): boolean {
  const y = point.slice();
  y[31] = (y[31] ?? 0) & 0x7f;
  return isBelow(y, prime) && !smallPoints.some((small) => small.every((byte, i) => byte === y[i]));
}

export const standardPeopleRules = {
  /**
   * P1. A person has the id of the first device. A device that was removed may have been stolen: who comes back with it
   * is another person.
   */
  isFirstDevice(of: { readonly wasRemoved: boolean; readonly isTaken: boolean }): boolean {
    return !of.wasRemoved && !of.isTaken;
  },

  /** P2. What the device of its session has not signed changes nothing, and uses up no number of the session. */
  isOfDevice(of: { readonly isProven: boolean }): boolean {
    return of.isProven;
  },

  /** P4. What a role may do. It is looked up in the table as the entry before has left it. */
  hasRight(of: { readonly role: Role | null; readonly right: Right }): boolean {
    const { role, right } = of;
    if (right === 'manage') return role === 'owner';
    return right === 'write' ? mayWrite(role) : role !== null;
  },

  /**
   * P3. Engines disagree on keys and signatures with points of small order, and on those not in canonical form. One
   * such command would split the state of the group, so they are refused before WebCrypto is asked.
   */
  isCanonical(of: { readonly key: Uint8Array; readonly signature: Uint8Array }): boolean {
    const { key, signature } = of;
    return isGoodPoint(key) && isGoodPoint(signature.subarray(0, 32)) && isBelow(signature.subarray(32), order);
  },

  /** P5. A session from before its device was let in does not count. */
  isSessionOfNow(of: { readonly opened: Index; readonly since: Index }): boolean {
    return of.opened >= of.since;
  },

  /** P6. The last owner cannot leave, be removed, or become less. */
  mayLoseOwner(of: { readonly owners: number }): boolean {
    return of.owners > 1;
  },

  /**
   * P7. An editor may take over when no owner did anything for 30 days.
   * @param of `silentMs` is the group's time since the last command of any owner
   */
  mayTakeOver(of: { readonly role: Role; readonly silentMs: number }): boolean {
    return mayWrite(of.role) && of.silentMs > 30 * dayMs;
  },

  /**
   * P8. Who is removed, or made less, may know any invite from before: all end that give more than is left to him.
   * @param of `role` is that of the invite, `before` his, and `left` his from now on; null for none
   */
  endsInvite(of: { readonly role: Role; readonly before: Role; readonly left: Role | null }): boolean {
    return isLess(of.left, of.before) && isLess(of.left, of.role);
  },

  /**
   * P9. An invite lets in as often as it says, and until it ends. The leader's clock may be wrong, but not behind the
   * group's time.
   * @param of `until` is in milliseconds since 1970; null for no end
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

  /** P10. The group needs a new secret when a person has gone who knows the present one, and after a recovery. */
  isSecretDue(_after: 'begin' | 'removal' | 'leave' | 'recovery'): boolean {
    return true;
  },

  /**
   * P14. Who may begin the group anew: an owner, or a server, which keeps the group for its people. Others do not
   * follow a person who was removed or made less, as far as they know.
   * @param of `hasNews` is true of a person who may have been made an owner in what we do not know yet
   */
  mayRecover(of: { readonly role: Role | null; readonly wasMore: boolean; readonly hasNews: boolean }): boolean {
    return !of.wasMore && (of.role === 'owner' || of.role === 'server' || of.hasNews);
  },

  /** P11. Members hand a secret on to those who are in the group, as far as they know. */
  getsSecret(of: { readonly isListed: boolean }): boolean {
    return of.isListed;
  },

  /** P12. Who is found at the door: all voters, and all who hear no leader or lack the secret in force. */
  isAtDoor(of: { readonly isVoter: boolean; readonly hasQuorum: boolean; readonly hasSecret: boolean }): boolean {
    return of.isVoter || !of.hasQuorum || !of.hasSecret;
  },

  /** P15. People begin once, and with an owner. */
  mayBegin(of: { readonly hasBegun: boolean; readonly owners: number }): boolean {
    return !of.hasBegun && of.owners > 0;
  },
};

export type PeopleRules = typeof standardPeopleRules;
