/** Reads the log of a running member, for a recovery that cannot read it from a store. */
import { emptyState } from '../../core/initial-state.ts';
import type { Member } from '../../member/member.ts';
import type { CommittedState } from '../../storage/cross-tab-database.ts';
import { resultOf } from '../../storage/storage.ts';

/**
 * Copies a member's snapshot and all later entries.
 * @throws RaftError if the snapshot cannot be read
 * @throws RangeError while a new snapshot is being installed
 */
export async function copyLogOf({ components }: Member<unknown, never, unknown>): Promise<CommittedState> {
  const { raft, storage } = components;
  const { snapshot, term, commit } = raft;
  const { index, term: startTerm, configuration } = snapshot ?? emptyState([]).start;
  if (index < raft.startIndex) throw new RangeError('the snapshot at the start of the log is not stored yet');
  const entries = Array.from({ length: raft.lastIndex - index }, (_, i) => raft.entryAt(index + 1 + i) ?? []).flat();
  const start = { index, term: startTerm, configuration };
  const bytes = await resultOf<Uint8Array>((done) => {
    if (snapshot === null) done(new Uint8Array(0));
    else storage.readSnapshot(snapshot, 0, snapshot.bytes, done);
  });
  return {
    state: { start, snapshot, entries, hardState: { term, vote: null, commit } },
    read: (offset, length) => Promise.resolve(bytes.slice(offset, offset + length)),
  };
}
