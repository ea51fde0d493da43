/**
 * Authenticates the log entries of an access-controlled group: verifies command signatures (P2, P3), and recognizes the
 * permissions entry of a recovery (P18). Used by members as entries arrive (`signed-commands.ts`), and by a server when
 * it replays a stored log.
 */
import type { Entry, Index } from '../../../core/types.ts';
import { fromBase64Url, toBase64Url } from '../../../encoding/base64url.ts';
import type { HostId } from '../../../ids.ts';
import { founding } from '../../../machine/apply/access-control-start.ts';
import { type DecodedHeader, decodeHeader, proofBytes } from '../../../machine/log/log-command.ts';
import type { Proof } from '../../../machine/apply/command-policy.ts';
import { commandStatement, decodeOperation, deviceOf, joinStatement, type Operation } from '../table/operations.ts';
import { carriesRights, isMerge, rightsEntryOffset } from '../../../identity/rights-recovery.ts';
import type { AccessTable } from '../table/access-table.ts';
import { decodeEntry } from '../../../machine/log/entries.ts';

/** The part of `AccessPolicyInit` that verification needs. */
export interface ProofContext {
  readonly table: Pick<AccessTable, 'rules'>;
  readonly keys: {
    readonly device: HostId;
    check(
      key: Uint8Array,
      signature: Uint8Array,
      statement: Uint8Array,
      checked: (signer: HostId | null) => void,
    ): void;
  };
  readonly group: string;
  readonly generationAt: (index: Index) => string;
}

const keyBytes = 32;

/**
 * Determines how an entry is authenticated, and calls `done` once with the result, unless Web Crypto fails permanently.
 * The call is synchronous unless a signature has to be verified.
 * @param isOwn returns whether this device has just signed the command itself, so that verification can be skipped
 */
export function authenticateEntry(
  context: ProofContext,
  entry: Entry,
  done: (proof: Proof) => void,
  isOwn: (head: DecodedHeader, generation: string) => boolean = () => false,
): void {
  const { group, keys, generationAt } = context;
  const { index, data } = entry;
  const head = headOf(entry);
  if (head?.isSigned !== true) {
    // A log that a recovery has superseded can have a redundant `begin` operation at that position.
    if (head === null || head.session === founding) done('none');
    else if (isRightsEntry(generationAt, index)) done('recovery');
    else done(isMergedEntry(generationAt, index) ? 'device' : 'none');
    return;
  }
  const generation = generationAt(index);
  const payload = data.subarray(head.payloadAt);
  const signedBy = (signer: HostId | null): void => {
    if (signer !== deviceOf(head.session)) {
      done('none');
      return;
    }
    const join = joinIn(entry);
    if (join === null) {
      done('device');
      return;
    }
    const proof = Uint8Array.of(...keyOf(join.invite), ...join.proof);
    verify(context, proof, joinStatement(group, join), (guest) => {
      done(guest === null ? 'device' : 'device-and-invite');
    });
  };
  if (isOwn(head, generation)) {
    signedBy(keys.device);
  } else {
    const statement = commandStatement(group, generation, head, payload);
    verify(context, data.subarray(head.payloadAt - proofBytes, head.payloadAt), statement, signedBy);
  }
}

/**
 * Returns whether `index` is the fixed position at which a recovery stores the group's permissions (P18). The
 * recovering server writes that entry itself, so no leader can put a different one there.
 */
function isRightsEntry(generationAt: (index: Index) => string, index: Index): boolean {
  const recovery = generationAt(index);
  const first = index - rightsEntryOffset + 1;
  const hasTable = carriesRights(recovery) || isMerge(recovery);
  return hasTable && generationAt(first) === recovery && generationAt(first - 1) !== recovery;
}

/** Returns whether `index` lies between the two recoveries of a merge, where only the server writes (I11). */
function isMergedEntry(generationAt: (index: Index) => string, index: Index): boolean {
  const recovery = generationAt(index);
  return isMerge(recovery) && generationAt(Number.POSITIVE_INFINITY) !== recovery;
}

function verify(
  { table, keys }: ProofContext,
  proof: Uint8Array,
  statement: Uint8Array,
  checked: (signer: HostId | null) => void,
): void {
  const key = proof.subarray(0, keyBytes);
  const signature = proof.subarray(keyBytes);
  const isWhole = proof.byteLength === proofBytes;
  if (!isWhole || !table.rules.isCanonical({ key, signature })) checked(null);
  else keys.check(key, signature, statement, checked);
}

/** Decodes the header of a command entry. Returns null for other entries, and for malformed commands. */
export function headOf({ kind, data }: Entry): DecodedHeader | null {
  try {
    const head = kind === 'command' ? decodeHeader(data) : null;
    return head !== null && head.payloadAt <= data.byteLength ? head : null;
  } catch {
    return null;
  }
}

/** Decodes an entry as a `join` operation, which admits a new device. Returns null for any other entry. */
function joinIn(entry: Entry): Extract<Operation, { kind: 'join' }> | null {
  const content = decodeEntry(entry)?.content;
  try {
    const operation = content?.kind === 'access-control' ? decodeOperation(content.body) : null;
    return operation?.kind === 'join' ? operation : null;
  } catch {
    return null;
  }
}

/** Returns the public key that an invite id encodes; an empty array if the id is invalid. */
function keyOf(invite: string): Uint8Array {
  try {
    const key = fromBase64Url(invite);
    return toBase64Url(key) === invite ? key : new Uint8Array(0);
  } catch {
    return new Uint8Array(0);
  }
}
