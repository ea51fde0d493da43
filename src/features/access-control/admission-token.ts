/** Decodes an admission token, and verifies its signature. `AdmissionGate` judges its contents. */
import { fromBase64Url } from '../../encoding/base64url.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode } from '../../encoding/msgpack.ts';
import { bufferSource, publicKeyBytes, signatureBytes, verify } from '../../identity/crypto.ts';
import { type Generation, readGeneration } from '../../identity/group-generation.ts';
import { hostIdOf } from '../../identity/host-keys.ts';
import { readInviteProof } from '../../identity/stored-keys.ts';
import { type GroupId, hasLinkMark, type HostId, isGroupId } from '../../ids.ts';
import { isSecret } from './table/operations.ts';
import { type JoinOperation, type SignedRecovery, type TokenFields, tokenStatement } from './token-fields.ts';

export interface AdmissionToken extends Pick<
  TokenFields,
  'last' | 'proof' | 'recoveries' | 'linkRecovery' | 'lastRecoveries'
> {
  readonly browser: HostId;
  /** The `join` operation to propose for the token's sender, or null if it presents no invite. */
  readonly join: JoinOperation | null;
  /** The `join` operation to propose if the group refuses the first. */
  readonly fallback: JoinOperation | null;
  /** Whether the sender has the mark of a personal link and, unlike a former member, no group secret. */
  readonly isVisit: boolean;
}

const proofBytes = 32;

/** Returns null if the token is malformed. */
export function readToken(text: string): TokenFields | null {
  try {
    const fields = new FieldReader(decode(fromBase64Url(text), 2));
    const count = (): number => (fields.remaining > 0 ? fields.integer() : 0);
    return {
      key: fields.bytes(publicKeyBytes),
      signature: fields.bytes(signatureBytes),
      join: fields.takeNull() ? null : fields.record(readInviteProof),
      last: fields.textOrNull(isSecret),
      proof: fields.bytesOrNull(proofBytes),
      recoveries: { total: count(), unsigned: count() },
      fallback: fields.remaining > 0 ? fields.record(readInviteProof) : null,
      ...(fields.remaining > 0 && { linkRecovery: readRecovery(fields) }),
      ...(fields.remaining > 0 && { lastRecoveries: fields.record(readGeneration) }),
    };
  } catch {
    return null;
  }
}

/** Returns null if the token is missing, malformed or not signed for host `linkHost`. */
export async function verifyToken(
  group: GroupId,
  linkHost: HostId,
  text: string | undefined,
): Promise<AdmissionToken | null> {
  const fields = text === undefined ? null : readToken(text);
  if (fields === null || !(await verify(fields.key, fields.signature, tokenStatement(group, linkHost)))) return null;
  const browser = await hostIdOf(bufferSource(fields.key));
  const { join, fallback, last, proof, recoveries, linkRecovery, lastRecoveries } = fields;
  const operationOf = (invite: TokenFields['join']): JoinOperation | null =>
    invite && { kind: 'join', device: browser, name: '', ...invite };
  const isVisit = hasLinkMark(browser) && last === null;
  return {
    browser,
    isVisit,
    join: operationOf(join),
    fallback: operationOf(fallback),
    last,
    proof,
    recoveries,
    linkRecovery,
    lastRecoveries,
  };
}

/**
 * Returns the generation that a token claims. The recoveries that it omits are taken from `ours`, and the signatures of
 * the later ones confirm them. Null if we lack some of those too.
 */
export function claimedGeneration(
  { recoveries, lastRecoveries = [] }: Pick<TokenFields, 'recoveries' | 'lastRecoveries'>,
  ours: Generation,
): Generation | null {
  const omitted = recoveries.total - lastRecoveries.length;
  return omitted < 0 || omitted > ours.length ? null : [...ours.slice(0, omitted), ...lastRecoveries];
}

function readRecovery(fields: FieldReader): SignedRecovery | null {
  const ids = fields.list((list) => list.text(isGroupId));
  const proof = fields.bytes(publicKeyBytes + signatureBytes);
  return ids.length === 0 ? null : { ids, proof };
}
