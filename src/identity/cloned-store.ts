/**
 * How a member finds out that its store is a copy, or came back in an older state (rules I1 to I6). Each opening of a
 * store has a mark. Others remember the last mark that they have met, and how far the store had come. A member that
 * hears of a later point of its own life than its store has is a copy.
 */
import type { FieldReader } from '../encoding/field-reader.ts';

/** A store watermark: how far one member's store has progressed. Peers compare them to detect cloned stores. */
export interface Point {
  /** The incarnation id: a timestamp that increases each time the store is opened. */
  readonly mark: number;
  /** The store's commit index, which never decreases. */
  readonly commit: number;
}

/** The incarnations of a store: one per time it was opened, with the commit index at that moment. */
export type Openings = readonly Point[];

/** More openings than others miss between two meetings. Points from before them count as past. */
const openingsKept = 256;

export const copyRules = {
  /** I7: two runs of a member draw the same term once in so many elections. See `RaftOptions`. */
  termSpread: 4096,

  /**
   * I1. Each opening has a mark of its own.
   * @param random a byte: two copies may be opened in the same millisecond
   */
  withOpening(openings: Openings, commit: number, wallTime: number, random: number): Openings {
    const mark = Math.max(Math.floor(wallTime) * 256 + random, (openings.at(-1)?.mark ?? 0) + 1);
    return [...openings, { mark, commit }].slice(-openingsKept);
  },

  /**
   * I2. Whether a store has lived through this point. Without a mark for that opening it has not, unless the opening is
   * older than all that are kept.
   * @param commit the commit index that the store has now
   */
  isPast(openings: Openings, commit: number, { mark, commit: reached }: Point): boolean {
    const opening = openings.findIndex((point) => point.mark === mark);
    if (opening < 0) return mark < (openings[0]?.mark ?? Number.POSITIVE_INFINITY);
    return reached <= (openings[opening + 1]?.commit ?? commit);
  },

  /** I5. Of two runs of one member the one that has come further goes on. One that continues the other always has. */
  isFurther(one: Point, other: Point): boolean {
    return one.commit === other.commit ? one.mark > other.mark : one.commit > other.commit;
  },
};

/** Points as fields of an array, for the disk. */
export const openingsFields = (openings: Openings): unknown[] => openings.flatMap(({ mark, commit }) => [mark, commit]);

/** @throws RangeError for fields that `openingsFields` does not write */
export function readOpenings(fields: FieldReader): Openings {
  const openings: Point[] = [];
  while (fields.remaining > 0) openings.push({ mark: fields.integer(), commit: fields.integer() });
  return openings;
}
