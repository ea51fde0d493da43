/** Decides which of a group's copies have applied an erasure. */
import { RaftError } from '../../../errors.ts';
import { type Generation, relationOf } from '../../../identity/group-generation.ts';
import type { GroupId } from '../../../ids.ts';
import { maxVersion } from '../../../machine/log/log-command.ts';
import { readSnapshotHeader } from '../../../machine/snapshot/snapshot-header.ts';
import { SectionReader } from '../../../machine/snapshot/snapshot-stream.ts';
import type { CommittedState } from '../../../storage/cross-tab-database.ts';
import { type Database, type GroupRecord, storeOf } from '../../../storage/database.ts';
import type { Stamp } from '../../../storage/erasure-mark.ts';
import { noSnapshot } from '../../../storage/new-member.ts';
import { recordBytes } from '../../../storage/record-format.ts';
import { loadFrom, resultOf, type Storage } from '../../../storage/storage.ts';
import { AccessTable } from '../table/access-table.ts';
import { type ErasureState, hasUnseenErasure, nothingSeen, withSeen } from './seen-erasures.ts';

/** Returns the generation in which a copy's log was written, without the marker that `copiedFrom` has added. */
function generationOf({ generation = [] }: GroupRecord, group: GroupId): Generation {
  return generation[0]?.id === group ? generation.slice(1) : generation;
}

type LogCheck = (log: CommittedState) => boolean | Promise<boolean>;

/** Resolves with false if the copy is empty or damaged, because it then cannot show that it has applied an erasure. */
async function checkLog(database: Database, copy: GroupRecord, check: LogCheck): Promise<boolean> {
  const store = storeOf(copy);
  // Loading a store fences off its member, so that is only for a custom database.
  const storage = database.wholeLog === undefined ? database.storage(store) : undefined;
  try {
    const log = await (storage ? loadLog(storage) : database.wholeLog?.(store));
    return log ? await check(log) : false;
  } catch (error) {
    if (error instanceof RaftError && error.code !== 'STORAGE_CORRUPT') throw error;
    return false;
  } finally {
    storage?.close();
  }
}

async function loadLog(storage: Storage): Promise<CommittedState | null> {
  const state = await loadFrom(storage);
  if (!state?.snapshot) return state && { state, read: noSnapshot };
  const { snapshot } = state;
  return { state, read: (offset, length) => resultOf((done) => storage.readSnapshot(snapshot, offset, length, done)) };
}

/** Returns whether a copy is from another side of a split, so that its position says nothing about `generation`. */
export function isApartFrom(generation: Generation, group: GroupId, copy: GroupRecord): boolean {
  return relationOf(generation, generationOf(copy, group)) === 'apart';
}

/** Returns whether a copy's log reaches the cutoff. */
export function reaches(database: Database, group: GroupId, copy: GroupRecord, cutoff: Stamp): Promise<boolean> {
  const recoveries = generationOf(copy, group).length;
  if (recoveries !== cutoff.recoveries) return Promise.resolve(recoveries > cutoff.recoveries);
  // A stopped member stores the entry of an erasure, but discards the earlier ones only when it runs again.
  if (copy.replaced?.cause !== undefined)
    return checkLog(database, copy, ({ state }) => state.start.index >= cutoff.index);
  return checkLog(database, copy, ({ state }) => (state.entries.at(-1) ?? state.start).index >= cutoff.index);
}

/**
 * Returns whether a copy has applied all erasures that a later generation shows. Its snapshot tells, because a member
 * takes one at each erasure (P41).
 */
export function hasApplied(database: Database, group: GroupId, copy: GroupRecord, now: ErasureState): Promise<boolean> {
  return checkLog(database, copy, async (log) => {
    const { erasedAt, erasedUsers: users } = await tableInSnapshot(log);
    const state = { generation: generationOf(copy, group), erasedAt: erasedAt ?? 0, users };
    return !hasUnseenErasure(withSeen(nothingSeen, state), now);
  });
}

async function tableInSnapshot(log: CommittedState): Promise<AccessTable> {
  const table = new AccessTable();
  const bytes = log.state.snapshot?.bytes ?? 0;
  const reader = new SectionReader();
  for (let offset = 0; offset < bytes && reader.sections.length === 0; offset += recordBytes) {
    reader.add(await log.read(offset, Math.min(recordBytes, bytes - offset)));
  }
  const [header] = reader.sections;
  const policy = header && readSnapshotHeader(header, maxVersion, true).policy;
  if (policy) table.restore(policy);
  return table;
}
