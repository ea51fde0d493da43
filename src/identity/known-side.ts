/** The part of a group's record that remembers a side which no `Rival` describes, so that it asks nobody to yield. */
import type { FieldReader } from '../encoding/field-reader.ts';
import { type Generation, generationFields, readGeneration } from './group-generation.ts';
import { type GroupId, type HostId, isGroupId, isHostId, isMemberId, type NodeId } from '../ids.ts';

/** A host that was seen to stay in another generation. */
export interface SideSighting {
  readonly host: HostId;
  readonly generation: Generation;
  /** Whether our side rejects a recovery of that generation (P14). */
  readonly isRejected: boolean;
}

export interface KnownSide extends SideSighting {
  /** The id of our last recovery at that time. The sighting says nothing about another generation of ours. */
  readonly seenFrom: GroupId | null;
  /**
   * The version of our configuration then, and its members of that host. It has joined us once a later one has another.
   */
  readonly version: number;
  readonly members: readonly NodeId[];
  readonly isDismissed: boolean;
}

/** The result has no nested array, because frames and records limit their depth. */
export function knownSideFields(side: KnownSide): unknown[] {
  const { host, isRejected, isDismissed, seenFrom, version, members, generation } = side;
  return [host, isRejected, isDismissed, seenFrom, version, ...members, null, ...generationFields(generation)];
}

/** @throws RangeError for malformed fields */
export function readKnownSide(fields: FieldReader): KnownSide {
  const side = {
    host: fields.text(isHostId),
    isRejected: fields.boolean(),
    isDismissed: fields.boolean(),
    seenFrom: fields.textOrNull(isGroupId),
    version: fields.integer(),
  };
  const members: NodeId[] = [];
  while (!fields.takeNull()) members.push(fields.text(isMemberId));
  return { ...side, members, generation: readGeneration(fields) };
}
