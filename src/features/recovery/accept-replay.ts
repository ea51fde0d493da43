/**
 * Implements `group.acceptReplay`, which ends the halt at a refused replay (C36) or a receipt (C42) in two steps:
 *
 * 1. The store becomes a copy, with the digest that its log must reproduce.
 * 2. The member continues, sends a receipt that overrules the last one, and takes a snapshot, so that no later
 *    replay runs these commands again.
 *
 * After a crash between them, the member halts again, and a second call finds the copy.
 */
import { RaftError } from '../../errors.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupId } from '../../ids.ts';
import { type GroupRecord } from '../../storage/database.ts';
import type { PrimaryElection } from './recovery-steps.ts';
import { keepCopy } from './state-copies.ts';
import type { AnyReplica } from '../../host/feature.ts';

/** See `Group.acceptReplay`. */
export async function acceptReplay(context: FeatureContext, tabs: PrimaryElection | null): Promise<void> {
  const { replicas, group } = context;
  replicas.checkOpen();
  const shown = replicas[isResyncStopped(context) ? 'networked' : 'visible'].member.components;
  if (!shown.replayCheck?.refusal && shown.receipts.check.contradiction === null) {
    const message = 'this tab has not halted at a replay: check `status().member.replayDifference` first';
    throw new RaftError('NOT_RECOVERABLE', message);
  }
  if (shown.receipts.check.contradiction !== null && !shown.receipts.mayOverrule)
    throw new RaftError('NOT_ALLOWED', 'only an owner may replace the saved state of the group');
  // Only the primary tab may modify the store.
  if (!replicas.isPrimary()) await tabs?.takeOver();
  if (isResyncStopped(context)) await leaveStaleStore(context);
  await whenSwitched(context);
  const replica = replicas.visible;
  const { driver, snapshots, replayCheck, receipts } = replica.member.components;
  // Another member's state may end the halt during any of these waits.
  const isRefused = (): boolean => (replayCheck?.refusal ?? receipts.check.contradiction) !== null;
  await replicas.change(async () => {
    if (!isRefused()) return;
    const copy = (await findCopy(context, replica)) ?? (await keepCopy(context, replica, 'accepted'));
    await context.replacements.replayAccepted(replica, copy);
  });
  replicas.checkOpen();
  if (replica !== replicas.networked || replica.isSecondary) {
    // A store may prove to be a clone meanwhile (I3). If its successor has ended the halt, nothing is left to accept.
    if (!isRefused()) return;
    const reason = replicas.isPrimary()
      ? "this browser's store is being replaced"
      : 'another tab has taken over the group';
    throw new RaftError('STORAGE_IN_USE', `${reason}: call \`acceptReplay\` again`);
  }
  const overrules = receipts.check.isActive && receipts.mayOverrule;
  if (isRefused()) driver.react(() => (overrules ? receipts.accept() : snapshots.copies.abandon()));
  await group.snapshot({ timeoutMs: Infinity });
}

/** Whether a receipt has stopped the replica that is to replace a stale store, as after a recovery (I4). */
const isResyncStopped = ({ replicas: { visible, networked } }: FeatureContext): boolean =>
  visible.isCopy && networked.member.components.receipts.check.contradiction !== null;

/**
 * Lets that replica continue, so that a new stored member follows it. That member stops at the same receipt, and can
 * overrule it. Only the stale store may still have the saved state, so it becomes a copy first.
 */
async function leaveStaleStore(context: FeatureContext): Promise<void> {
  const { replicas } = context;
  const { visible, networked } = replicas;
  const { driver, receipts } = networked.member.components;
  await replicas.change(async () => {
    if ((await findCopy(context, visible)) === undefined) await keepCopy(context, visible, 'accepted');
  });
  if (receipts.check.contradiction !== null) driver.react(() => receipts.accept());
  await whenSwitched(context, () => !replicas.visible.isSecondary || !replicas.isPrimary());
}

/** With access control, the stored member replays its log only as the signatures are verified. */
function whenSwitched({ replicas, group }: FeatureContext, isFinal = (): boolean => true): Promise<void> {
  return new Promise((resolve) => {
    const check = (): void => {
      if ((replicas.visible !== replicas.networked || !isFinal()) && !replicas.isStopped()) return;
      stopWatching();
      resolve();
    };
    const stopWatching = group.control.observables.status.on(check);
    check();
  });
}

/** Returns the copy that an interrupted call has stored, if it has a digest by which to recognize it. */
async function findCopy({ platform, record }: FeatureContext, replica: AnyReplica): Promise<GroupId | undefined> {
  const digest = replica.member.components.storage.digestSlot?.digest ?? null;
  if (digest === null) return undefined;
  const isSameCopy = ({ origin, replaced }: GroupRecord): boolean =>
    origin?.group === record.group &&
    replaced?.cause === 'accepted' &&
    replaced.digest?.index === digest.index &&
    replaced.digest.digest === digest.digest;
  return (await platform.database.groups()).find(isSameCopy)?.group;
}
