/**
 * Generations of a group. A group that has permanently lost its quorum can be force-recovered from one member
 * (`group.recover`), keeping its id and secret. Members exchange messages only within one generation, so no vote, entry
 * or acknowledgement from the old generation can reach the new one.
 *
 * A generation is identified by the list of recoveries that produced it. If one list is a prefix of another, the older
 * generation steps down for the newer one. Lists that diverge result from independent recoveries. Such a split is
 * reported and never merged; it ends when the users of one side yield to the other.
 */
import type { FieldReader } from '../encoding/field-reader.ts';
import { type GroupId, isGroupId } from '../ids.ts';

/** One forced recovery of a group (see `Group.recover`). */
export interface Recovery {
  /** A random id, in the same format as a group id. */
  readonly id: GroupId;
  /** The index of the last log entry that the recovering member had. */
  readonly index: number;
  /** The term of that entry. */
  readonly term: number;
  /** In an access-controlled group, a signature that proves who performed the recovery. */
  readonly proof?: Uint8Array;
}

/** A group's history of forced recoveries; empty if there were none. */
export type Generation = readonly Recovery[];

/**
 * Returns the generation for a group that is restored under a new id. Its existing commands were signed for the
 * original id `group`, so that id is prepended as a marker with index 0, which no real recovery has. A generation that
 * already starts with a marker is returned unchanged.
 */
export function copiedFrom(group: GroupId, generation: Generation = []): Generation {
  return generation[0]?.index === 0 ? generation : [{ id: group, index: 0, term: 0 }, ...generation];
}

/** Returns the group id that command signatures cover: the original id if the group was restored under a new one. */
export function signedGroup(group: GroupId, [first]: Generation = []): GroupId {
  return first?.index === 0 ? first.id : group;
}

/** Returns the id of the last recovery before log index `index`, or an empty string if there is none. */
export function recoveryBefore(generation: Generation, index: number): string {
  return generation.findLast((recovery) => recovery.index > 0 && recovery.index < index)?.id ?? '';
}

/** Returns the number of recoveries with which both generations begin. */
export function sharedLength(one: Generation, other: Generation): number {
  const fork = one.findIndex(({ id }, place) => id !== other[place]?.id);
  return fork < 0 ? one.length : fork;
}

/**
 * Compares `theirs` with `ours`. Returns `same` if they are equal, `later` if theirs extends ours, `earlier` if ours
 * extends theirs, and `apart` if they have diverged.
 */
export function relationOf(ours: Generation, theirs: Generation): 'same' | 'earlier' | 'later' | 'apart' {
  if (sharedLength(ours, theirs) < Math.min(ours.length, theirs.length)) return 'apart';
  if (ours.length === theirs.length) return 'same';
  return theirs.length > ours.length ? 'later' : 'earlier';
}

/** Returns a log position after which two different generations may differ: the lower of those at which they parted. */
export function forkOf(ours: Generation, theirs: Generation): Recovery {
  const fork = sharedLength(ours, theirs);
  const starts = [...ours.slice(fork), ...theirs.slice(fork)];
  return starts.reduce((one, other) => ({
    ...other,
    index: Math.min(one.index, other.index),
    term: Math.min(one.term, other.term),
  }));
}

/**
 * Returns whether a committed entry is missing from the log that a recovery started from. This uses Raft's up-to-date
 * comparison (E3): a log contains a committed entry if its last entry has a higher term, or the same term and at least
 * the same index.
 */
export function isLostBy(
  { index, term }: Pick<Recovery, 'index' | 'term'>,
  entry: Pick<Recovery, 'index' | 'term'>,
): boolean {
  return entry.term > term || (entry.term === term && entry.index > index);
}

/**
 * Returns whether `recovery` is known to drop an entry of our log. Besides `isLostBy`, that is a committed entry beyond
 * the end of the recovered log: a rolled-back server can have continued an older log in a newer term.
 */
export function isDroppedBy(
  recovery: Pick<Recovery, 'index' | 'term'>,
  entry: Pick<Recovery, 'index' | 'term'> & { readonly committed: boolean },
): boolean {
  const isDisplaced = entry.index > recovery.index || (entry.index === recovery.index && entry.term !== recovery.term);
  return isLostBy(recovery, entry) || (entry.committed && isDisplaced);
}

/** Flattens a generation into array fields, for storage and for the wire. */
export function generationFields(generation: Generation): unknown[] {
  return generation.flatMap(({ id, index, term, proof }) => [id, index, term, ...(proof ? [proof] : [])]);
}

/** The size of a recovery proof: an Ed25519 public key followed by a signature. */
const recoveryProofBytes = 32 + 64;

/**
 * Decodes a generation that `generationFields` has encoded.
 * @throws RangeError for malformed fields
 */
export function readGeneration(fields: FieldReader): Generation {
  const generation: Recovery[] = [];
  while (fields.remaining > 0) {
    const recovery = { id: fields.text(isGroupId), index: fields.integer(), term: fields.integer() };
    generation.push(fields.hasBytesNext ? { ...recovery, proof: fields.bytes(recoveryProofBytes).slice() } : recovery);
  }
  return generation;
}
