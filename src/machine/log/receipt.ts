/**
 * A receipt is a log entry in which a member names the state that it has. It changes no state. To 1.0.0-rc.3, its
 * payload is malformed, so that release only counts its time. `member/receipts/` sends and checks receipts.
 */
import type { Index, NodeId } from '../../core/types.ts';

/** The position of each kind is its stored code. */
const senders = ['author', 'stand-in', 'overruling'] as const;

export interface Receipt {
  /** The entry after which the sender had this state. */
  readonly index: Index;
  /** The group time of that state, which distinguishes it from a state of another history. */
  readonly time: number;
  /** See `RunningVersion.comparableForm`. */
  readonly form: number;
  readonly digest: number;
  /**
   * - `author`: the sender was shown a result of this state as saved.
   * - `stand-in`: the author has sent no receipt, so the sender has only computed the state.
   * - `overruling`: the state contradicts an earlier receipt, and replaces it. With roles, only an owner may send this.
   */
  readonly sender: (typeof senders)[number];
}

export interface LoggedReceipt extends Receipt {
  /** The index of the receipt's own entry. */
  readonly position: Index;
  readonly proposer: NodeId;
}

/** The first byte of the payload. `log-command.ts` lists the others. */
export const receiptCode = 6;

const receiptBytes = 24;

/** Rules out nearly every other entry, without decoding it. */
export const mayBeReceipt = (data: Uint8Array): boolean => data[data.length - receiptBytes] === receiptCode;

export function encodeReceipt({ index, time, form, digest, sender }: Receipt): Uint8Array {
  const view = new DataView(new ArrayBuffer(receiptBytes));
  view.setUint8(0, receiptCode);
  view.setUint8(1, senders.indexOf(sender));
  view.setFloat64(2, index);
  view.setFloat64(10, time);
  view.setUint16(18, form);
  view.setUint32(20, digest);
  return new Uint8Array(view.buffer);
}

/** Decodes the payload that begins at `start`. Returns null if it is malformed. */
export function decodeReceipt(bytes: Uint8Array, start: number): Receipt | null {
  if (bytes.length !== start + receiptBytes) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset + start, receiptBytes);
  const sender = senders[view.getUint8(1)];
  const index = view.getFloat64(2);
  if (sender === undefined || !Number.isSafeInteger(index) || index < 1) return null;
  return { index, time: view.getFloat64(10), form: view.getUint16(18), digest: view.getUint32(20), sender };
}
