/** Which receipts count, as far as the log shows it. A member without a state can tell that too. */
import type { Raft } from '../../core/raft.ts';
import type { Entry, Index, NodeId } from '../../core/types.ts';
import { decodeEntry, mayChangeState } from '../../machine/log/entries.ts';
import { type LoggedReceipt, mayBeReceipt } from '../../machine/log/receipt.ts';
import { haveSameHost } from '../../ids.ts';
import type { SessionId } from '../../machine/log/log-command.ts';

type Log = Pick<Raft, 'entryAt' | 'lastIndex'>;

/** A receipt counts only if it names one of this many entries before it, or a landmark. */
export const maxReceiptLag = 64;

/** The authors of a long burst lag further behind the leader, so they name the multiples of this index. */
export const landmarkInterval = 1024;

export const isLandmark = (index: Index): boolean => index % landmarkInterval === 0;

export const receiptAt = (log: Log, position: Index): LoggedReceipt | null => loggedReceiptIn(log.entryAt(position));

export function loggedReceiptIn(entry: Entry | undefined): LoggedReceipt | null {
  const decoded = entry !== undefined && mayBeReceipt(entry.data) ? decodeEntry(entry) : null;
  if (entry === undefined || decoded?.content.kind !== 'receipt' || decoded.head.proposer === null) return null;
  return { ...decoded.content.receipt, position: entry.index, proposer: decoded.head.proposer };
}

/**
 * Returns whether a logged receipt keeps that of `proposer` for the state at `index` from counting (C40). Hers might
 * reverse it, unless it is her own for an earlier state.
 */
export const voids = (logged: LoggedReceipt | null, index: Index, proposer: NodeId): boolean =>
  logged !== null && logged.position > index && (logged.proposer !== proposer || logged.index >= index);

/** Returns whether the receipt of `proposer` for the state at `index` would count as the next entry. */
export function wouldCount(log: Log, index: Index, proposer: NodeId): boolean {
  const { lastIndex } = log;
  if (index > lastIndex || (lastIndex - index >= maxReceiptLag && !isLandmark(index))) return false;
  for (let later = lastIndex; later > index; later--) {
    if (log.entryAt(later) === undefined || voids(receiptAt(log, later), index, proposer)) return false;
  }
  return true;
}

/** Returns whether the log has a receipt that has yet to confirm or refute a state which is already applied. */
export function hasUnappliedReceipt(log: Log & Pick<Raft, 'appliedIndex'>): boolean {
  const { appliedIndex, lastIndex } = log;
  for (let position = Math.min(lastIndex, appliedIndex + maxReceiptLag); position > appliedIndex; position--) {
    if ((receiptAt(log, position)?.index ?? Infinity) <= appliedIndex) return true;
  }
  return false;
}

/**
 * Returns the commands that the tabs of the browser of member `id` have proposed.
 * @param machine knows the sessions that began before `entries`, since only a first command names its proposer
 */
export function commandsOfHost(
  entries: readonly Entry[],
  id: NodeId,
  machine: { proposerOf(session: SessionId): NodeId | null },
): readonly Entry[] {
  const opened = new Map<SessionId, NodeId>();
  return entries.filter((entry) => {
    const decoded = decodeEntry(entry);
    if (decoded === null) return false;
    const { session, proposer } = decoded.head;
    if (proposer !== null) opened.set(session, proposer);
    const sender = opened.get(session) ?? machine.proposerOf(session);
    return decoded.content.kind === 'command' && sender !== null && haveSameHost(sender, id);
  });
}

function isChangeAt(log: Log, index: Index): boolean {
  const entry = log.entryAt(index);
  return entry === undefined || mayChangeState(entry);
}

/** Returns the last entry up to `index` that may have changed the state. A compacted one may have. */
export function lastChangeThrough(log: Log, index: Index): Index {
  let last = index;
  while (!isChangeAt(log, last)) last--;
  return last;
}

/** Returns the receipt that names exactly the state at `index`, if the log has one. */
export function receiptFor(log: Log, index: Index): LoggedReceipt | null {
  const first = lastChangeThrough(log, index);
  let last = index;
  while (!isChangeAt(log, last + 1)) last++;
  for (let position = Math.min(log.lastIndex, last + maxReceiptLag); position > first; position--) {
    const receipt = receiptAt(log, position);
    if (receipt !== null && first <= receipt.index && receipt.index <= last) return receipt;
  }
  return null;
}
