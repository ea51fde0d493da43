/** Positions in a group's committed log, and the progress of a change feed. */
import type { Entry, Index } from '../../../core/types.ts';
import { crc32c } from '../../../encoding/crc32c.ts';
import { type Generation, recoveryBefore } from '../../../identity/group-generation.ts';

/** Identifies a committed entry, and distinguishes it from any entry that replaces it after a restore or recovery. */
export interface FeedPosition {
  /** The id of the last recovery before the entry; empty if there is none. */
  readonly recovery: string;
  readonly index: Index;
  readonly term: number;
  /** The CRC-32C of a command, else 0. A store that was rolled back can reuse an index and a term. */
  readonly checksum: number;
}

/** The position before the first entry. */
export const origin: FeedPosition = { recovery: '', index: 0, term: 0, checksum: 0 };

export const isSamePosition = (one: FeedPosition, other: FeedPosition): boolean =>
  one.recovery === other.recovery &&
  one.index === other.index &&
  one.term === other.term &&
  one.checksum === other.checksum;

/** Only commands have a checksum, because a recovery rewrites configuration entries. */
export const checksumOf = ({ kind, data }: Entry): number => (kind === 'command' ? crc32c(data) : 0);

export const positionOf = (generation: Generation, entry: Entry): FeedPosition => ({
  recovery: recoveryBefore(generation, entry.index),
  index: entry.index,
  term: entry.term,
  checksum: checksumOf(entry),
});

export interface FeedProgress {
  /** The last command that the application has acknowledged. */
  readonly cursor: FeedPosition;
  /** The last entry before the next applied command. The log up to here may be compacted while `cursor` stays valid. */
  readonly through: FeedPosition;
  /** Set if the consumer runs outside the namespace's `onOpen`, so that running `onOpen` does not advance the feed. */
  readonly isExternal?: true;
}

/** The feeds of a group by name. The progress of a feed is null until its consumer reports it, as after a restore. */
export type FeedRegistrations = readonly (readonly [feed: string, progress: FeedProgress | null])[];
