/** The wire format of an admission token. `AdmissionGate` creates and verifies its contents. */
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import { publicKeyBytes, signatureBytes } from '../../identity/crypto.ts';
import type { Generation } from '../../identity/group-generation.ts';
import { isInvite } from '../../identity/stored-keys.ts';
import { isSecret, type Operation, type SecretName } from './table/operations.ts';

export type JoinOperation = Extract<Operation, { kind: 'join' }>;

/** A summary of a generation. It is only the sender's claim, so it never grants access or replaces a member. */
export interface RecoveryCounts {
  readonly total: number;
  /** The number of recoveries up to the last one that was forced without access control. */
  readonly unsigned: number;
}

export interface TokenFields {
  readonly key: Uint8Array;
  readonly signature: Uint8Array;
  readonly join: Pick<JoinOperation, 'invite' | 'proof'> | null;
  /** The hash of the sender's latest group secret. The sender asks its peers to prove that they know this secret. */
  readonly last: SecretName | null;
  /** Proof that the sender knows the latest secret of the host that it is responding to, or null. */
  readonly proof: Uint8Array | null;
  /** Zero in the tokens of earlier releases, which also ignore these trailing fields. */
  readonly recoveries: RecoveryCounts;
  /** A second invite, to try if the group refuses `join`. Earlier releases ignore it. */
  readonly fallback: TokenFields['join'];
}

const proofBytes = 32;

export function countRecoveries(generation: Generation): RecoveryCounts {
  return { total: generation.length, unsigned: generation.findLastIndex(({ proof }) => proof === undefined) + 1 };
}

export function writeToken({ key, signature, join, last, proof, recoveries, fallback }: TokenFields): string {
  const { total, unsigned } = recoveries;
  const fields = [key, signature, join && [join.invite, join.proof], last, proof, total, unsigned];
  return toBase64Url(encode(fallback === null ? fields : [...fields, [fallback.invite, fallback.proof]]));
}

/** Returns null if the token is malformed. */
export function readToken(text: string): TokenFields | null {
  try {
    const fields = new FieldReader(decode(fromBase64Url(text), 2));
    const count = (): number => (fields.remaining > 0 ? fields.integer() : 0);
    return {
      key: fields.bytes(publicKeyBytes),
      signature: fields.bytes(signatureBytes),
      join: fields.takeNull() ? null : fields.record(readJoin),
      last: fields.textOrNull(isSecret),
      proof: fields.bytesOrNull(proofBytes),
      recoveries: { total: count(), unsigned: count() },
      fallback: fields.remaining > 0 ? fields.record(readJoin) : null,
    };
  } catch {
    return null;
  }
}

function readJoin(fields: FieldReader): Pick<JoinOperation, 'invite' | 'proof'> {
  return { invite: fields.text(isInvite), proof: fields.bytes(signatureBytes) };
}
