/** Marks the recoveries that carry a table of rights into their generation. */
import type { GroupId } from '../ids.ts';

/**
 * P18. A recovery whose id starts with this prefix is followed by two entries that the recovering server has written:
 * an upgrade or an empty entry, and then the table of rights. The id is the only field that every release passes on.
 */
const rightsPrefix = 'rights--';

/** The distance from a recovery's `index` to its entry with the table of rights. */
export const rightsEntryOffset = 2;

export const carriesRights = (recovery: string): boolean => recovery.startsWith(rightsPrefix);

/** Marks a random id. 84 random bits remain. */
export const rightsRecoveryId = (id: GroupId): GroupId => (rightsPrefix + id.slice(rightsPrefix.length)) as GroupId;
