/** Keeps a copy of the store before a state with its user's results is replaced (C42). */
import type { AnyReplica, GroupFeature } from '../../host/feature.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { RaftError } from '../../errors.ts';
import { randomOf } from '../../host/platform.ts';
import type { GroupId } from '../../ids.ts';
import type { SharedDatabase } from '../../storage/cross-tab-database.ts';
import { storeOf } from '../../storage/database.ts';
import { storeCopy } from './new-generation.ts';

export const stateCopies = (context: FeatureContext): GroupFeature => ({
  async onResultsGivenUp(replica) {
    if (!replica.isSecondary) await keepCopy(context, replica);
  },
});

/** Resolves with the id of the copy. */
export async function keepCopy({ platform, record }: FeatureContext, replica: AnyReplica): Promise<GroupId> {
  const { database } = platform;
  const digest = replica.member.components.storage.digestSlot?.digest ?? null;
  const latest = await database.group(record.group);
  const log = latest && (await (database as Partial<SharedDatabase>).committed?.(storeOf(latest)));
  if (!log) throw new RaftError('STORAGE_CORRUPT', "this member's store is missing");
  // The group has all of these commands, but not their effect, so the copy must never count as redundant.
  const lost = { indexes: [], isComplete: false };
  return storeCopy(database, latest, randomOf(platform), { ...log, lost, digest, isLateDigest: false });
}
