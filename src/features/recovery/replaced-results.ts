/** Decides whether a log that a recovery has replaced stays as a copy, although the group has all of its commands. */
import type { Entry } from '../../core/types.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { haveSameHost } from '../../ids.ts';
import type { Member } from '../../member/member.ts';
import { commandsOfHost, loggedReceiptIn, receiptAt, receiptFor } from '../../member/receipts/receipt-log.ts';
import type { CopyCause, LostEntries } from '../../storage/retained-log.ts';

type AnyMember = Member<unknown, never, unknown>;

interface KeptResults {
  readonly cause: CopyCause;
  readonly lost: LostEntries;
}

/**
 * Returns why to keep the log; null if it has no result that may be lost. Tells the user if another browser has
 * overruled its state.
 * @param member has replaced the log's member, and has caught up
 */
export function resultsToKeep(context: FeatureContext, member: AnyMember, log: readonly Entry[]): KeptResults | null {
  const { raft, machine, receipts } = member.components;
  const isOverruled = machine.overruledAt > (log.at(-1)?.index ?? 0);
  const receipt = isOverruled ? receiptAt(raft, machine.overruledAt) : null;
  if (receipt !== null && !haveSameHost(receipt.proposer, member.id)) {
    void context.replacements.overruled(`${receipt.index}:${receipt.digest}`);
    return { cause: 'contradicted', lost: { indexes: [], isComplete: false } };
  }
  // The stored member that follows one that has differed may stop too, and this log may be the last with the state.
  const mayBeLost = (isOverruled && receipt === null) || receipts.check.hasDiffered || hasUncheckedResult(member, log);
  return mayBeLost ? { cause: 'unconfirmed', lost: { indexes: [], isComplete: true } } : null;
}

/**
 * Returns whether the log has a result of this browser without a receipt, and the new member cannot tell whether it is
 * lost, because a snapshot skips it. If the new member applies that command itself, a receipt shows it. But a member
 * in memory passes its state to the stored one as a snapshot, so it needs that receipt by now.
 */
function hasUncheckedResult({ id, components }: AnyMember, log: readonly Entry[]): boolean {
  const { raft, machine, receipts, replayCheck } = components;
  const own = commandsOfHost(log, id, machine).at(-1);
  // A recovery drops the receipts that it has not found, and those of a merged history.
  const isKeptReceipt = (entry: Entry): boolean =>
    loggedReceiptIn(entry) !== null &&
    (entry.index <= raft.startIndex || raft.entryAt(entry.index)?.term === entry.term);
  const last = log.findLast((entry) => entry === own || isKeptReceipt(entry));
  if (last === undefined || last !== own || !receipts.check.isActive) return false;
  const sender = raft.entryAt(last.index)?.term === last.term ? receiptFor(raft, last.index)?.proposer : undefined;
  const isPassedOn = replayCheck?.isSecondary === true && receipts.check.confirmed < last.index;
  const isSkipped = (raft.snapshot?.index ?? 0) >= last.index || isPassedOn;
  return isSkipped && (sender === undefined || !haveSameHost(sender, id));
}
