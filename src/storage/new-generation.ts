/**
 * Begins another generation of a group from this host's member. Or makes that another member, when its store is a copy,
 * or of an earlier generation. The new state is written into a store of its own. Then one change of the group's record
 * puts it in force, so a crash leaves the member as it was, or as it is to be. The member must be stopped.
 */
import { decodeConfiguration, foundingConfiguration } from '../core/configuration.ts';
import { emptyState } from '../core/initial-state.ts';
import type { Configuration, Entry, PersistentState } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { newAccess } from '../identity/derived-keys.ts';
import { copiedFrom, type Generation, type Recovery } from '../identity/group-generation.ts';
import { hostSigner } from '../identity/host-keys.ts';
import { signGeneration } from '../identity/recovery-proof.ts';
import type { GroupId, RandomBytes } from '../ids.ts';
import type { CommittedState } from './cross-tab-database.ts';
import { type Database, type GroupRecord, storeOf } from './database.ts';
import { newGroupId, newMemberId, type SnapshotReader, storeNewMember, writeMember } from './new-member.ts';
import { withConfiguration } from './restore-backup.ts';
import { loadFrom, resultOf } from './storage.ts';

/** What a file holds as committed. */
export interface Backup extends CommittedState {
  /** The one in which it was made. */
  readonly generation: Generation;
}

/** The data from which a server starts a generation. */
export interface GenerationSource extends Backup {
  /** The newest generation that the group is known to have had. The new one follows it; by default, ours. */
  readonly follows?: Generation;
  /** The id of the recovery, and the entries that follow the old log. Null is an empty entry. */
  readonly start?: { readonly id: GroupId; commands(member: GroupRecord['member']): readonly (Uint8Array | null)[] };
}

/**
 * Begins a new generation of a group from all that its member has stored. Entries that were not known to be committed
 * are kept: a member that is gone may have acknowledged them.
 * @param backup begins with this in place of what is stored
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED: the member is as it was
 */
export async function beginGeneration(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  backup?: GenerationSource,
): Promise<void> {
  // Since the group was opened, people may have begun in it, and the member may have entered a later generation.
  const latest = (await database.group(record.group)) ?? record;
  const { keys, generation = [] } = latest;
  await replace(database, latest, random, async (stored, member) => {
    const { state, read } = backup ?? { state: stored };
    const { index, term } = state.entries.at(-1) ?? state.start;
    const only = { ...foundingConfiguration([member]), banned: configurationIn(stored).banned };
    const before = backup
      ? recoveriesBehind({ index, term }, backup.follows ?? generation, backup.generation)
      : generation;
    const recovery = { id: backup?.start?.id ?? newGroupId(random), index, term };
    const added = (backup?.start?.commands(member) ?? []).map((data, i): Entry => ({
      index: index + 1 + i,
      term,
      kind: data ? 'command' : 'empty',
      data: data ?? new Uint8Array(0),
    }));
    return {
      ...(read && { read }),
      state: withAll({ ...state, entries: [...state.entries, ...added] }, only),
      generation: keys
        ? await signGeneration(await hostSigner(database), record.group, before, recovery)
        : [...before, recovery],
    };
  });
}

/**
 * Replaces this host's member by a new one that has the committed state in `backup`, and is in no configuration yet.
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED: the member is unchanged
 */
export function replaceMember(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  backup: Backup,
): Promise<void> {
  return replace(database, record, random, () => Promise.resolve(backup));
}

/**
 * I4: makes this host's member, whose store is a copy, another one of the same group, which has nothing yet.
 * @param look gets the log of that store. Returns null when the group has all of it. Otherwise the store is kept as a
 *   group of its own, and the returned function is told which before the member changes
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED: the member is as it was
 */
export async function leaveCopy(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  look: (entries: readonly Entry[]) => ((kept: GroupId) => void) | null,
): Promise<void> {
  const keep: Keep = async (state, read) => {
    const tell = look(state.entries);
    if (tell === null) return;
    const group = newGroupId(random);
    const member = newMemberId(database.host, random);
    const { machine, name } = record;
    const access = newAccess(random);
    // Nobody else knows its secret, and it names no signaling server.
    const kept: GroupRecord = {
      group,
      member,
      access,
      machine,
      signaling: null,
      ...(name !== undefined && { name }),
      ...(record.keys && { generation: copiedFrom(record.group, record.generation) }),
    };
    await storeNewMember(database, kept, withAll(state, foundingConfiguration([member])), read);
    tell(group);
  };
  const { generation = [] } = record;
  await replace(database, record, random, () => Promise.resolve({ state: emptyState([]), generation }), keep);
}

/**
 * The recoveries that led to a generation which begins with a backup. Those that the backup does not know have no
 * entries in its log.
 * @param last the end of that log
 * @param before the generation that the group has
 * @param ofBackup the one in which the backup was made
 */
function recoveriesBehind(
  last: Pick<Recovery, 'index' | 'term'>,
  before: Generation,
  ofBackup: Generation,
): Generation {
  const inBackup = new Map(ofBackup.map((recovery) => [recovery.id, recovery]));
  const known = new Set(before.map(({ id }) => id));
  return [
    ...before.map((recovery) => inBackup.get(recovery.id) ?? { ...recovery, ...last }),
    ...ofBackup.filter(({ id }) => !known.has(id)),
  ];
}

/** A state in which all that the log holds is committed, in a group with this configuration. */
function withAll(state: PersistentState, configuration: Configuration): PersistentState {
  const { term } = state.hardState;
  const { index } = state.entries.at(-1) ?? state.start;
  return { ...withConfiguration(state, configuration), hardState: { term, vote: null, commit: index } };
}

/** Called with what the store holds, before another one takes its place. */
type Keep = (state: PersistentState, read: SnapshotReader) => Promise<void>;

async function replace(
  database: Database,
  record: GroupRecord,
  random: RandomBytes,
  renew: (state: PersistentState, member: GroupRecord['member']) => Promise<Renewed>,
  keep?: Keep,
): Promise<void> {
  const before = database.storage(storeOf(record));
  try {
    const state = await loadFrom(before);
    if (state === null) throw new RaftError('STORAGE_CORRUPT', "this member's store is missing");
    const { snapshot } = state;
    const member = newMemberId(database.host, random);
    const store = newGroupId(random);
    const read: SnapshotReader = (offset, length) =>
      resultOf((done) => {
        if (snapshot) before.readSnapshot(snapshot, offset, length, done);
        else done(new Uint8Array(0));
      });
    await keep?.(state, read);
    const { state: next, generation, read: readNext = read } = await renew(state, member);
    await writeMember(database, store, next, readNext, before.outbox);
    await database.updateGroup(record.group, { member, store, generation, openings: [], isCopy: false });
  } finally {
    before.close();
  }
  // The first store lies under the id of the group, and goes with the group's record.
  if (record.store !== undefined) await database.removeGroup(record.store);
}

interface Renewed {
  readonly state: PersistentState;
  readonly generation: Generation;
  /** Reads its snapshot; by default the one that is stored. */
  readonly read?: SnapshotReader;
}

/** The newest configuration that the log holds. */
export function configurationIn({ start, snapshot, entries }: PersistentState): Configuration {
  const last = entries.findLast(({ kind }) => kind === 'configuration');
  const changed = last === undefined ? null : decodeConfiguration(last.data, last.index);
  return changed ?? (snapshot ?? start).configuration;
}
