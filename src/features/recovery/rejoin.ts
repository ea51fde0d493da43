/**
 * Replaces a member that the group no longer admits, when its browser opens a new invite (P44). The browser joins as a
 * newcomer, because its old permissions and generation may belong to a history that the group has lost. Its log is
 * retained, and `compareRetainedLogs` later deletes it only if the group has all of its commands.
 */
import { RaftError } from '../../errors.ts';
import { generationOfLog } from '../../host/log-generation.ts';
import { type Platform, randomOf } from '../../host/platform.ts';
import type { GroupId } from '../../ids.ts';
import { proposalIn } from '../../machine/log/command-ids.ts';
import { isCommand } from '../../machine/log/log-command.ts';
import { Sessions } from '../../machine/apply/sessions.ts';
import { SectionReader, sharedSections } from '../../machine/snapshot/snapshot-stream.ts';
import type { LogProgress } from '../../member/member-status.ts';
import type { PersistentState } from '../../core/types.ts';
import { type GroupRecord, storeOf } from '../../storage/database.ts';
import { recordBytes } from '../../storage/record-format.ts';
import { loadFrom, resultOf, type Storage } from '../../storage/storage.ts';
import { replaceClonedMember } from './new-generation.ts';
import { addRetainedLog } from './retained-logs.ts';

/** See `Features.replaceExcludedMember`. */
export async function replaceExcludedMember(platform: Platform, record: GroupRecord): Promise<void> {
  const { database } = platform;
  await database.flush?.(storeOf(record));
  const storage = database.storage(storeOf(record));
  const progress = await storedProgress(storage).finally(() => storage.close());
  const stored = (group: GroupId): Promise<void> => addRetainedLog(database, record.group, { ...progress, group });
  // The new member adopts the generation that admits it. The retained log needs its own to verify its signatures.
  const yielded = { member: record.member, generation: generationOfLog(record) };
  await replaceClonedMember(database, { ...record, generation: [], yielded }, randomOf(platform), () =>
    progress.applied === 0 ? null : { stored },
  );
  await database.updateGroup(record.group, { seen: {}, rivals: [], rooms: [] });
}

/** Returns a store's progress without running its machine. Every command of the application counts as applied. */
async function storedProgress(storage: Storage): Promise<LogProgress> {
  const state = await loadFrom(storage);
  if (state === null) throw new RaftError('STORAGE_CORRUPT', "this member's store is missing");
  const sessions = new Map(await snapshotSessions(storage, state));
  for (const entry of state.entries) {
    const proposal = proposalIn(entry);
    if (proposal === null || !isCommand(proposal.payload)) continue;
    sessions.set(proposal.session, Math.max(proposal.sequence, sessions.get(proposal.session) ?? 0));
  }
  const last = state.entries.at(-1) ?? state.start;
  return { applied: last.index, commit: state.hardState.commit, sessions: [...sessions] };
}

async function snapshotSessions(storage: Storage, { snapshot }: PersistentState): Promise<Sessions['progress']> {
  if (!snapshot) return [];
  const reader = new SectionReader();
  for (let offset = 0; offset < snapshot.bytes && reader.sections.length < sharedSections; offset += recordBytes) {
    reader.add(await resultOf<Uint8Array>((done) => storage.readSnapshot(snapshot, offset, recordBytes, done)));
  }
  const [, section] = reader.sections;
  if (section === undefined) throw new RaftError('STORAGE_CORRUPT', 'the stored snapshot is truncated');
  const sessions = new Sessions();
  sessions.restore(section);
  return sessions.progress;
}
