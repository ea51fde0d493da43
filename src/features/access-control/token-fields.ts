/** The fields of an admission token, and their encoding. Every page has this file, and no other part of the token. */
import { toBase64Url } from '../../encoding/base64url.ts';
import { encode } from '../../encoding/msgpack.ts';
import { type Generation, generationFields } from '../../identity/group-generation.ts';
import type { InviteProof } from '../../identity/stored-keys.ts';
import type { GroupId, HostId } from '../../ids.ts';
import type { Operation, SecretName } from './table/operations.ts';

export type JoinOperation = Extract<Operation, { kind: 'join' }>;

/** A summary of a generation. It is only the sender's claim, so it never grants access or replaces a member. */
export interface RecoveryCounts {
  readonly total: number;
  /** The number of recoveries up to the last one that was forced without access control. */
  readonly unsigned: number;
}

/** The proof of a recovery, with the ids that it signs: those of all earlier recoveries, and then its own. */
export interface SignedRecovery {
  readonly ids: readonly GroupId[];
  readonly proof: Uint8Array;
}

export interface TokenFields {
  readonly key: Uint8Array;
  readonly signature: Uint8Array;
  readonly join: InviteProof | null;
  /** The hash of the sender's latest group secret. The sender asks its peers to prove that they know this secret. */
  readonly last: SecretName | null;
  /** Proof that the sender knows the latest secret of the host that it is responding to, or null. */
  readonly proof: Uint8Array | null;
  /** Zero in the tokens of earlier releases, which also ignore these trailing fields. */
  readonly recoveries: RecoveryCounts;
  /** A second invite, to try if the group refuses `join`. Earlier releases ignore it. */
  readonly fallback: TokenFields['join'];
  /** See `LinkRecoveries`. Only a token without `join` has it. Earlier releases ignore it. */
  readonly linkRecovery?: SignedRecovery | null | undefined;
  /** The end of the sender's generation. Only a token without `join` has it. Earlier releases ignore it. */
  readonly lastRecoveries?: Generation | undefined;
}

/** The length up to which signaling passes a token on, in characters. */
const maxTokenLength = 2048;
const maxLastRecoveries = 8;

/** Returns what a browser signs to show that `linkHost` is one of its tabs. */
export const tokenStatement = (group: GroupId, linkHost: HostId): Uint8Array =>
  encode(['flotilla pass', group, linkHost]);

export function countRecoveries(generation: Generation): RecoveryCounts {
  return { total: generation.length, unsigned: generation.findLastIndex(({ proof }) => proof === undefined) + 1 };
}

export function writeToken({
  key,
  signature,
  join,
  last,
  proof,
  recoveries,
  fallback,
  linkRecovery,
  lastRecoveries = [],
}: TokenFields): string {
  const { total, unsigned } = recoveries;
  const fields: unknown[] = [key, signature, join && [join.invite, join.proof], last, proof, total, unsigned];
  if (fallback !== null) fields.push([fallback.invite, fallback.proof]);
  const showsRecoveries = join === null && fallback === null && (Boolean(linkRecovery) || lastRecoveries.length > 0);
  if (!showsRecoveries) return toBase64Url(encode(fields));
  // Earlier releases require well-formed fields. They use no `fallback` without `join`, and no recovery without ids.
  fields.push(['-', signature], linkRecovery?.ids ?? [], linkRecovery?.proof ?? new Uint8Array(0));
  for (let count = Math.min(maxLastRecoveries, lastRecoveries.length); count > 0; count--) {
    const token = toBase64Url(encode([...fields, generationFields(lastRecoveries.slice(-count))]));
    if (token.length <= maxTokenLength) return token;
  }
  return toBase64Url(encode(fields));
}
