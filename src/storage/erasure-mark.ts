/** What a host stores about a group's erasures, and how its stored items say when they were made (P45). */
import type { Index } from '../core/types.ts';
import type { FieldReader } from '../encoding/field-reader.ts';
import { type GroupId, isGroupId } from '../ids.ts';

/** A point in what a host has seen of its group. A recovery can lower the index, so `recoveries` counts first. */
export interface Stamp {
  /** The length of the group's generation. */
  readonly recoveries: number;
  readonly index: Index;
}

/** The stamp of a stored item. Releases up to 0.9.0 have stored at most its index. */
export type ItemStamp = { readonly [Field in keyof Stamp]?: Stamp[Field] | undefined };

export const noCutoff: Stamp = { recoveries: 0, index: 0 };

export function isBefore(one: Stamp, other: Stamp): boolean {
  return one.recoveries === other.recoveries ? one.index < other.index : one.recoveries < other.recoveries;
}

/** The erasures that a host has seen in the group's table. */
export interface SeenErasures {
  /** The length of the latest generation in which it has read the table. */
  readonly recoveries: number;
  /** The latest values of `erasedAt`, in the order in which it has seen them. */
  readonly indexes: readonly Index[];
  /** The hashed ids of the erased users. */
  readonly users: readonly string[];
}

export interface ErasureMark {
  readonly seen: SeenErasures;
  /** The latest erasure deletes the items whose stamp is before this. It never goes back. */
  readonly cutoff: Stamp;
  /** The copies that stay although their log ends before `cutoff`. */
  readonly spared: readonly GroupId[];
}

export function erasureMarkFields({ seen, cutoff, spared }: ErasureMark): unknown[] {
  return [seen.recoveries, seen.indexes, seen.users, cutoff.recoveries, cutoff.index, spared];
}

const isHashedId = (text: string): text is string => text !== '';

/** @throws RangeError for malformed fields */
export function readErasureMark(fields: FieldReader): ErasureMark {
  const seen = {
    recoveries: fields.integer(),
    indexes: fields.list((list) => list.integer()),
    users: fields.list((list) => list.text(isHashedId)),
  };
  const cutoff = { recoveries: fields.integer(), index: fields.integer() };
  return { seen, cutoff, spared: fields.list((list) => list.text(isGroupId)) };
}
