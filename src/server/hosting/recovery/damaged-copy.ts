/** Lets `--restore` repair a server's copy whose log is intact, but whose snapshot is too damaged to load the group. */
import type { Index, PersistentState, Term } from '../../../core/types.ts';
import { RaftError } from '../../../errors.ts';
import type { Backup } from '../../../features/recovery/new-generation.ts';
import { relationOf } from '../../../identity/group-generation.ts';
import type { HostIdentity } from '../../../identity/host-keys.ts';
import type { GroupId } from '../../../ids.ts';
import { logUpTo } from '../../../storage/cross-tab-database.ts';
import { replay } from './store-replay.ts';

/** Returns whether the part of the snapshot that a server needs is intact. A browser can replace the rest (K11). */
export async function isLoadable(identity: HostIdentity, group: GroupId, stored: Backup): Promise<boolean> {
  try {
    await replay(identity, group, { ...stored, state: { ...stored.state, entries: [] } });
    return true;
  } catch (error) {
    if (error instanceof RaftError && error.code === 'STORAGE_CORRUPT') return false;
    throw error;
  }
}

function termAt({ start, entries }: PersistentState, index: Index): Term | undefined {
  return (index === start.index ? start : entries[index - start.index - 1])?.term;
}

/** Returns the backup, continued with the log of the damaged copy; null if the two logs do not meet. */
export function withLogOf(damaged: Backup, backup: Backup): Backup | null {
  const { start, snapshot, entries } = backup.state;
  const shared = Math.max((snapshot ?? start).index, damaged.state.start.index);
  const term = termAt(backup.state, shared);
  if (relationOf(backup.generation, damaged.generation) !== 'same') return null;
  if (term === undefined || term !== termAt(damaged.state, shared)) return null;
  const earlier = entries.filter(({ index }) => index <= shared);
  const later = damaged.state.entries.filter(({ index }) => index > shared);
  const { hardState } = damaged.state;
  return { ...backup, state: logUpTo({ ...backup.state, hardState, entries: [...earlier, ...later] }, Infinity) };
}
