/** Reads the log of a running member, for a recovery that cannot read it from a store. */
import { emptyState } from '../../core/initial-state.ts';
import type { Member } from '../../member/member.ts';
import type { CommittedState } from '../../storage/cross-tab-database.ts';
import { resultOf } from '../../storage/storage.ts';

type AnyMember = Member<unknown, never, unknown>;

/**
 * Copies a member's snapshot and all later entries.
 * @throws RaftError if the snapshot cannot be read
 * @throws RangeError while a new snapshot is being installed
 */
export async function copyLogOf(member: AnyMember): Promise<CommittedState> {
  const { raft } = member.components;
  const { snapshot, term, commit } = raft;
  const { index, term: startTerm, configuration } = snapshot ?? emptyState([]).start;
  if (index < raft.startIndex) throw new RangeError('the snapshot at the start of the log is not stored yet');
  const entries = Array.from({ length: raft.lastIndex - index }, (_, i) => raft.entryAt(index + 1 + i) ?? []).flat();
  const start = { index, term: startTerm, configuration };
  const state = { start, snapshot, entries, hardState: { term, vote: null, commit } };
  return { state, read: await copySnapshotOf(member) };
}

/**
 * Copies a member's snapshot, and resolves with a function that reads the copy. It outlasts the member's store.
 * @throws RaftError if the snapshot cannot be read
 */
export async function copySnapshotOf({ components }: AnyMember): Promise<CommittedState['read']> {
  const { snapshot } = components.raft;
  const bytes = await resultOf<Uint8Array>((done) => {
    if (snapshot === null) done(new Uint8Array(0));
    else components.storage.readSnapshot(snapshot, 0, snapshot.bytes, done);
  });
  return (offset, length) => Promise.resolve(bytes.slice(offset, offset + length));
}
