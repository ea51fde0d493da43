/**
 * Decides at startup whether a member resumes from the application's database, rebuilds it from its own snapshot and
 * log, or refuses it. A database is only overwritten if the log can replace everything in it, or if an explicit
 * recovery or restore has replaced the member.
 */
import { invalid } from '../../arguments.ts';
import type { HardState, PersistentState } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { haveSameHost } from '../../ids.ts';
import type { CheckpointContent, CheckpointOwner } from './checkpoint-format.ts';

const remedy = 'open a separate database for each `group` and `host`, or delete this one';

/**
 * Returns the checkpoint if the member can resume from it, and null if the state must be rebuilt.
 * @param isRelaxed whether a power failure may have lost the end of the log
 * @throws RaftError INVALID_ARGUMENT for the database of another group or host, STORAGE_CORRUPT if the database
 *   reflects entries that the log has lost
 */
export function resumePoint(
  checkpoint: CheckpointContent,
  owner: CheckpointOwner,
  { snapshot = null, start, entries }: PersistentState,
  isRelaxed: boolean,
): CheckpointContent | null {
  const { group, member, index, term } = checkpoint;
  if (group !== owner.group)
    throw invalid(`the machine's database belongs to the group ${group}, not to ${owner.group}: ${remedy}`);
  if (member !== owner.member && !haveSameHost(member, owner.member))
    throw invalid(`the machine's database belongs to the member ${member}, which is on another host: ${remedy}`);
  // A new member of this host may have another history, even with the same index and term.
  if (member !== owner.member || index === 0 || index < (snapshot?.index ?? 0)) return null;
  const position = index === start.index ? start : entries[index - start.index - 1];
  if (position?.term === term) return checkpoint;
  if (isRelaxed) return null;
  // R21: the entry was durable before it was applied, so the store has been rolled back.
  const message =
    `the machine's database has applied entry ${index} of term ${term}, which the member's log lacks: restore the ` +
    'matching store, or delete the database to rebuild it from the older log';
  throw new RaftError('STORAGE_CORRUPT', message);
}

/**
 * Returns the hard state to persist before a member resumes from `checkpoint`; null if the stored one suffices. The
 * commit index is persisted late, but an applied entry is committed.
 */
export function hardStateFor(checkpoint: CheckpointContent | null, { hardState }: PersistentState): HardState | null {
  return checkpoint !== null && checkpoint.index > hardState.commit ? { ...hardState, commit: checkpoint.index } : null;
}
