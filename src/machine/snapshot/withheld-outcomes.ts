/**
 * Withholds the results and rejection reasons in a snapshot for a newcomer, because they can quote what was deleted
 * since (K24). Sequence numbers, verdicts and the lengths of results stay, so the newcomer deduplicates commands and
 * expires sessions exactly as the other members do (C3).
 */
import { concatenate } from '../../encoding/concatenate.ts';
import { encode } from '../../encoding/msgpack.ts';
import { isFixedReason, readRejection } from '../log/committed-command.ts';
import { isVersionNotInForce } from '../apply/group-version.ts';
import { maxVersion } from '../log/log-command.ts';
import { type SessionOutcome, Sessions } from '../apply/sessions.ts';
import { readSnapshotHeader, type SnapshotHeader } from './snapshot-header.ts';
import { lengthBytes } from './snapshot-stream.ts';

/**
 * The one byte that starts no MessagePack value. A group with a lockout has a reducer, whose results are MessagePack.
 */
const filler = 0xc1;

const withheldReason = 'the reason is no longer known';

/** Returns whether an outcome of a group with a lockout has lost its result. */
export const isWithheld = ({ isApplied, value }: SessionOutcome): boolean => isApplied && value[0] === filler;

/**
 * Returns a snapshot's header, and its bytes without results and reasons.
 * @throws Error if the snapshot is malformed
 */
export function withholdOutcomes(snapshot: Uint8Array): { readonly header: SnapshotHeader; readonly data: Uint8Array } {
  const view = new DataView(snapshot.buffer, snapshot.byteOffset, snapshot.byteLength);
  const headerEnd = lengthBytes + view.getUint32(0);
  const sessionsEnd = headerEnd + lengthBytes + view.getUint32(headerEnd);
  const header = readSnapshotHeader(snapshot.subarray(lengthBytes, headerEnd), maxVersion, true);
  const sessions = new Sessions();
  sessions.restore(snapshot.subarray(headerEnd + lengthBytes, sessionsEnd));
  // A tab of 1.0.0-rc.2 would take the filler for its command's result, but it halts at a lockout.
  const hasLockout = header.sealing.kind !== 'open';
  const section = sessions.encode(({ isApplied, value }) => {
    if (!isApplied) return withoutReason(value);
    // One byte holds a boolean, null, a small integer or an empty value.
    return hasLockout && value.length > 1 ? new Uint8Array(value.length).fill(filler) : value;
  });
  const length = new Uint8Array(lengthBytes);
  new DataView(length.buffer).setUint32(0, section.byteLength);
  return {
    header,
    data: concatenate([snapshot.subarray(0, headerEnd), length, section, snapshot.subarray(sessionsEnd)]),
  };
}

function withoutReason(value: Uint8Array): Uint8Array {
  const { reason, isForbidden } = readRejection(value);
  if (isFixedReason(reason) || isVersionNotInForce(reason)) return value;
  return encode(isForbidden === true ? [withheldReason] : withheldReason);
}
