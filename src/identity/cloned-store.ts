/**
 * The incarnations of a store, by which a cloned or rolled-back store is detected (rules I1 to I7). Each time a store
 * is opened, it starts an incarnation with a new id. Peers remember each member's latest watermark: its incarnation id
 * and commit index.
 */
import type { FieldReader } from '../encoding/field-reader.ts';

/**
 * A store watermark: a store's incarnation id (new each time the store is opened) and the commit index that it has
 * reached. Peers compare watermarks to detect a store that was cloned or rolled back.
 */
export interface Point {
  /**
   * The incarnation id, which increases each time the store is opened. It is derived from the wall-clock time and a
   * random byte.
   */
  readonly mark: number;
  /** The store's commit index, which never decreases. */
  readonly commit: number;
}

/**
 * The incarnations of a store: one per time it was opened, with the last index of its log at that moment (see
 * `loadMember`). Pages of releases before 0.5 record their commit index instead.
 */
export type Openings = readonly Point[];

/**
 * The number of incarnations that a store retains. If a peer remembers an incarnation that is older than all of them,
 * the store is assumed not to be a clone.
 */
const maxIncarnations = 256;

export const cloneRules = {
  /**
   * The number of terms from which a candidate picks its next term at random, so that two clones of a member pick the
   * same one only once in this many elections (I7). See `RaftOptions`.
   */
  termSpread: 4096,

  /**
   * Returns the history with a new incarnation appended, whose id is higher than all earlier ones (I1).
   * @param random a random byte, which distinguishes two clones that are opened in the same millisecond
   */
  withOpening(openings: Openings, commit: number, wallTime: number, random: number): Openings {
    const mark = Math.max(Math.floor(wallTime) * 256 + random, (openings.at(-1)?.mark ?? 0) + 1);
    return [...openings, { mark, commit }].slice(-maxIncarnations);
  },
};

/** Flattens a store's incarnations into array fields for storage. */
export const incarnationFields = (openings: Openings): unknown[] =>
  openings.flatMap(({ mark, commit }) => [mark, commit]);

/**
 * Decodes the incarnations that `incarnationFields` has encoded.
 * @throws RangeError for malformed fields
 */
export function readIncarnations(fields: FieldReader): Openings {
  const openings: Point[] = [];
  while (fields.remaining > 0) openings.push({ mark: fields.integer(), commit: fields.integer() });
  return openings;
}
