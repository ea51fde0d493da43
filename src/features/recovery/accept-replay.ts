/**
 * Implements `group.acceptReplay`, which ends the halt at a refused replay (C36) in two steps:
 *
 * 1. The store becomes a copy, with the digest that its log must reproduce.
 * 2. The member continues, and takes a snapshot, so that no later replay runs these commands again.
 *
 * After a crash between them, the member halts again, and a second call finds the copy.
 */
import { RaftError } from '../../errors.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { randomOf } from '../../host/platform.ts';
import type { GroupId } from '../../ids.ts';
import type { SharedDatabase } from '../../storage/cross-tab-database.ts';
import { type GroupRecord, storeOf } from '../../storage/database.ts';
import type { PrimaryElection } from './recovery-steps.ts';
import { storeCopy } from './new-generation.ts';

/** See `Group.acceptReplay`. */
export async function acceptReplay(context: FeatureContext, tabs: PrimaryElection | null): Promise<void> {
  const { replicas, group } = context;
  replicas.checkOpen();
  if (!replicas.visible.member.components.replayCheck?.refusal) {
    const message = 'this tab has not halted at a replay: check `status().member.replayDifference` first';
    throw new RaftError('NOT_RECOVERABLE', message);
  }
  // Only the primary tab may modify the store.
  if (!replicas.isPrimary()) await tabs?.takeOver();
  await whenSwitched(context);
  const replica = replicas.visible;
  const { driver, snapshots, replayCheck } = replica.member.components;
  // Another member's state may end the halt during any of these waits.
  const isRefused = (): boolean => (replayCheck?.refusal ?? null) !== null;
  await replicas.change(async () => {
    if (!isRefused()) return;
    const copy = await keepCopy(context);
    await context.replacements.replayAccepted(replica, copy);
  });
  replicas.checkOpen();
  if (replica !== replicas.networked || replica.isSecondary)
    throw new RaftError('STORAGE_IN_USE', 'another tab has taken over the group: call `acceptReplay` again');
  if (isRefused()) driver.react(() => snapshots.copies.abandon());
  await group.snapshot({ timeoutMs: Infinity });
}

/** With access control, the stored member replays its log only as the signatures are verified. */
function whenSwitched({ replicas, group }: FeatureContext): Promise<void> {
  return new Promise((resolve) => {
    const check = (): void => {
      if (replicas.visible !== replicas.networked && !replicas.isStopped()) return;
      stopWatching();
      resolve();
    };
    const stopWatching = group.control.observables.status.on(check);
    check();
  });
}

/** Resolves with the id of the copy. */
async function keepCopy({ platform, record, replicas }: FeatureContext): Promise<GroupId> {
  const { database } = platform;
  const digest = replicas.visible.member.components.storage.digestSlot?.digest ?? null;
  const isSameCopy = ({ origin, replaced }: GroupRecord): boolean =>
    origin?.group === record.group &&
    replaced?.digest?.index === digest?.index &&
    replaced?.digest?.digest === digest?.digest;
  const earlier = (await database.groups()).find(isSameCopy);
  if (earlier !== undefined) return earlier.group;
  const latest = await database.group(record.group);
  const log = latest && (await (database as Partial<SharedDatabase>).committed?.(storeOf(latest)));
  if (!log) throw new RaftError('STORAGE_CORRUPT', "this member's store is missing");
  // The group has all of these commands, but not their effect, so the copy must never count as redundant.
  const lost = { indexes: [], isComplete: false };
  return storeCopy(database, latest, randomOf(platform), { ...log, lost, digest, isLateDigest: false });
}
