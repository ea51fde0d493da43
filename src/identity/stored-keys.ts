/**
 * The key material that a browser stores in its record of an access-controlled group, and the checks of its format.
 * Stores, frames and invite links contain these values, so every page must be able to parse them.
 */
import type { FieldReader } from '../encoding/field-reader.ts';
import type { InviteId } from '../ids.ts';
import { signatureBytes } from './crypto.ts';

/** A rotating secret of an access-controlled group, encoded as a string. */
export type GroupSecret = string & { readonly __brand: 'GroupSecret' };

/**
 * The maximum number of secrets that one message carries. A member that was offline for more rotations than this may
 * need a new invite.
 */
export const maxSecrets = 100;

export const isGroupSecret = (text: string): text is GroupSecret => /^[\w-]{43}$/.test(text);

/** The seed of an invite's signing key, encoded as a string. */
export type InviteKey = string & { readonly __brand: 'InviteKey' };

/** The length of an invite key: a 16-byte seed in base64url. */
export const inviteKeyLength = 22;

export const isInviteKey = (text: unknown): text is InviteKey => typeof text === 'string' && /^[\w-]{22}$/.test(text);

/** Splits a string that ends with an invite key into its prefix and the key. */
export const splitKey = (text: string): readonly [before: string, key: string] => [
  text.slice(0, -inviteKeyLength),
  text.slice(-inviteKeyLength),
];

export const isInvite = (text: string): text is InviteId => /^[\w-]{1,64}$/.test(text);

/** Removals, demotions and revocations that a recovery has lost, until this browser has proposed them again. */
export interface LostRestrictions {
  /** The last index of the log that the recovery started from. */
  readonly recoveredAt: number;
  /** Encoded operations of the access control table. */
  readonly operations: readonly Uint8Array[];
}

/** The keys that a browser stores for an access-controlled group. */
export interface GroupKeys {
  /** The restrictions that a recovery has lost and that must be proposed again. Usually absent. @internal */
  readonly lost?: LostRestrictions;
  /**
   * The key of the invite that this browser joined with, or is joining with. Null if the group was created here, or was
   * joined with a link that has no invite key.
   */
  readonly cameBy: InviteKey | null;
  /** The invites created in this browser, oldest first, so that their links can be shown again. */
  readonly made: readonly { readonly id: InviteId; readonly key: InviteKey }[];
  /** The group's current and past secrets known to this browser, oldest first. */
  readonly secrets: readonly GroupSecret[];
  /** Whether this browser is no longer admitted, so that it must rejoin as a new member. */
  readonly isOut?: boolean;
  /** With `isOut`, whether the group merely does not list this browser, and has not removed it (P44). @internal */
  readonly isUnlisted?: boolean;
  /** Whether this browser's user has asked to leave, so that a removal is her own. @internal */
  readonly isLeaving?: boolean;
  /** Whether `cameBy` is a standby invite, opened while already a member. It is used to rejoin after a removal. */
  readonly isSpare?: boolean;
}

export const noKeys: GroupKeys = { cameBy: null, made: [], secrets: [] };

/** Returns whether the browser has stopped as removed, so that its outboxes must never be sent. */
export const wasRemoved = (keys: GroupKeys | undefined): boolean => keys?.isOut === true && keys.isUnlisted !== true;

export function withLeaving(earlier: GroupKeys, isLeaving: boolean): GroupKeys {
  const { isLeaving: _, ...keys } = earlier;
  return isLeaving ? { ...keys, isLeaving } : keys;
}

/** A signature with an invite's key, by which a browser joins a group with access control. */
export interface InviteProof {
  readonly invite: InviteId;
  readonly proof: Uint8Array;
}

/** @throws RangeError for malformed fields */
export function readInviteProof(fields: FieldReader): InviteProof {
  return { invite: fields.text(isInvite), proof: fields.bytes(signatureBytes).slice() };
}
