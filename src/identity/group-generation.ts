/**
 * Generations of a group. A group that has lost its majority for good is begun anew from one member (`group.recover`),
 * under the same id and the same secret. Members exchange messages only within one generation, so no vote, entry or
 * acknowledgement of the old one can reach the new one.
 *
 * A generation is named by the list of recoveries that led to it. A generation follows another if its list begins with
 * the other's, and the earlier generation yields. Lists that part ways belong to recoveries on two sides, which are
 * reported and never merged.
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
 * The generation of a copy under another id. Its devices have signed their commands for the group of before, so that is
 * named first, with an index that no recovery has.
 */
export function copiedFrom(group: GroupId, generation: Generation = []): Generation {
  return generation[0]?.index === 0 ? generation : [{ id: group, index: 0, term: 0 }, ...generation];
}

/** The group for which commands are signed. */
export function signedGroup(group: GroupId, [first]: Generation = []): GroupId {
  return first?.index === 0 ? first.id : group;
}

/** The id of the last recovery before an entry; empty for none. */
export function recoveryBefore(generation: Generation, index: number): string {
  return generation.findLast((recovery) => recovery.index > 0 && recovery.index < index)?.id ?? '';
}

/** How their generation relates to ours: `later` if it follows ours, so that we yield. */
export function relationOf(ours: Generation, theirs: Generation): 'same' | 'earlier' | 'later' | 'apart' {
  const shared = Math.min(ours.length, theirs.length);
  for (let i = 0; i < shared; i++) if (ours[i]?.id !== theirs[i]?.id) return 'apart';
  if (ours.length === theirs.length) return 'same';
  return theirs.length > ours.length ? 'later' : 'earlier';
}

/**
 * Whether a committed entry was not in the log that a recovery began with. As in the comparison of logs for a vote
 * (E3): a log whose last entry is of a later term, or of the same term and not before it, holds every committed entry.
 */
export function isLostBy(
  { index, term }: Pick<Recovery, 'index' | 'term'>,
  entry: Pick<Recovery, 'index' | 'term'>,
): boolean {
  return entry.term > term || (entry.term === term && entry.index > index);
}

/** A generation as fields of an array, for the disk and for the wire. */
export function generationFields(generation: Generation): unknown[] {
  return generation.flatMap(({ id, index, term, proof }) => [id, index, term, ...(proof ? [proof] : [])]);
}

/** A public key, and a signature. */
const recoveryProofBytes = 32 + 64;

/** @throws RangeError for fields that `generationFields` does not write */
export function readGeneration(fields: FieldReader): Generation {
  const generation: Recovery[] = [];
  while (fields.remaining > 0) {
    const recovery = { id: fields.text(isGroupId), index: fields.integer(), term: fields.integer() };
    generation.push(fields.hasBytesNext ? { ...recovery, proof: fields.bytes(recoveryProofBytes).slice() } : recovery);
  }
  return generation;
}
