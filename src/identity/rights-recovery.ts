/** Identifies the forced recoveries that carry the access-control table into their new generation. */
import type { GroupId } from '../ids.ts';

/**
 * Marks a recovery that carries permissions into its generation (P18). The recovering server writes two entries after
 * it: an upgrade or an empty entry, then the access-control table. The marker is part of the recovery's id, because
 * that is the only field that every release forwards.
 */
const rightsPrefix = 'rights--';

/** The offset from a recovery's `index` to the entry that contains the access-control table. */
export const rightsEntryOffset = 2;

/**
 * Marks a recovery that merges two histories (I11). The same two entries follow it, then the commands of the other
 * history, whose signatures the server has verified, and then a second recovery.
 */
const mergePrefix = 'merged--';

export const isMerge = (recovery: string): boolean => recovery.startsWith(mergePrefix);

export const mergeRecoveryId = (id: GroupId): GroupId => (mergePrefix + id.slice(mergePrefix.length)) as GroupId;

export const carriesRights = (recovery: string): boolean => recovery.startsWith(rightsPrefix);

/** Returns `id` with its start replaced by `rightsPrefix`. 80 random bits remain. */
export const rightsRecoveryId = (id: GroupId): GroupId => (rightsPrefix + id.slice(rightsPrefix.length)) as GroupId;
