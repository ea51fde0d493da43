/** Keeps a copy of the store before a state with its user's results is replaced (C42). */
import type { Entry, Index } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { deleteStored, unconfirmedCopiesAmong } from '../../host/delete-stored.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { AnyReplica, GroupFeature } from '../../host/feature.ts';
import { randomOf, unsharedLock } from '../../host/platform.ts';
import type { GroupId } from '../../ids.ts';
import { decodeEntry } from '../../machine/log/entries.ts';
import type { CopyCause } from '../../storage/retained-log.ts';
import { storeCopy } from './new-generation.ts';
import { copyLogOf } from './running-log.ts';

/** Pages with correct rules make these copies too, and no user decides about them, so their number needs a limit. */
const maxUnconfirmedCopies = 3;

export const stateCopies = (context: FeatureContext): GroupFeature => ({
  async onResultsLost(replica, index) {
    const { receipts, replayCheck } = replica.member.components;
    const { matched, lastWritten } = receipts.check;
    // Only the last receipt of a batch is compared, so `index` may lie beyond commands that the user has never seen.
    const lastShown = Math.min(index, Math.max(matched?.position ?? 0, replayCheck?.lastStored ?? 0));
    await keepCopy(context, replica, 'contradicted', Math.max(lastShown, lastWritten));
  },
  async onResultsSkipped(replica) {
    if (replica.isSecondary) return;
    await keepCopy(context, replica, 'unconfirmed');
    await deleteOldest(context);
  },
});

/**
 * Resolves with the id of the copy.
 * @param through the last entry that the copy needs. It ends before the next receipt, which would stop it.
 */
export async function keepCopy(
  { platform, record }: FeatureContext,
  replica: AnyReplica,
  cause: CopyCause,
  through: Index = Infinity,
): Promise<GroupId> {
  const { database } = platform;
  const digest = replica.member.components.storage.digestSlot?.digest ?? null;
  const latest = await database.group(record.group);
  if (latest === null) throw new RaftError('STORAGE_CORRUPT', "this member's store is missing");
  const log = await copyLogOf(replica.member);
  const { snapshot, hardState } = log.state;
  // A page that crashes just after a result has stored its entry, but not yet the commit index.
  const shown = log.state.entries.filter(({ index }) => cause === 'unconfirmed' || index <= hardState.commit);
  const entries = beforeReceipt(shown, Math.max(through, snapshot?.index ?? 0));
  // The group has all of these commands, but may lack their effect. That is a loss only once it is known.
  const lost = { indexes: [], isComplete: cause === 'unconfirmed' };
  const content = { state: { ...log.state, entries }, read: log.read, lost, digest, isLateDigest: false, cause };
  return storeCopy(database, latest, randomOf(platform), content);
}

/** Returns the entries before the first receipt that follows `index`. */
function beforeReceipt(entries: readonly Entry[], index: Index): readonly Entry[] {
  const end = entries.findIndex((entry) => entry.index > index && decodeEntry(entry)?.content.kind === 'receipt');
  return end === -1 ? entries : entries.slice(0, end);
}

async function deleteOldest({ platform, record }: FeatureContext): Promise<void> {
  const copies = unconfirmedCopiesAmong(await platform.database.groups(), record.group);
  const byAge = copies.toSorted((a, b) => (a.replaced?.digest?.time ?? 0) - (b.replaced?.digest?.time ?? 0));
  for (const { group } of byAge.slice(0, -maxUnconfirmedCopies)) {
    const lock = platform.shared ? await platform.shared.locks.take(group) : unsharedLock;
    if (lock !== null) await deleteStored(platform, 'discardCopy', group).finally(() => lock.release());
  }
}
