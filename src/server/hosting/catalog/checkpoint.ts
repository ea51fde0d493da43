/**
 * What a server stores about a group besides its log: the latest log position and the permissions at that position. A
 * restore or recovery from older data continues from the latest checkpoint, so that it neither revives revoked
 * permissions nor forks the chain of generations.
 */
import type { Index } from '../../../core/types.ts';
import type { FieldReader } from '../../../encoding/field-reader.ts';
import { type Generation, generationFields, readGeneration } from '../../../identity/group-generation.ts';

export interface RightsCheckpoint {
  readonly generation: Generation;
  /** The last log index that the other fields reflect. */
  readonly index: Index;
  /** The machine version that the group ran; null before the first command. */
  readonly version: number | null;
  /** The encoded `AccessTable`; null without access control. */
  readonly table: Uint8Array | null;
}

type Position = Pick<RightsCheckpoint, 'generation' | 'index'>;

/** Returns whether `one` is ahead of `other`. A later generation wins even with a shorter log, as after a rollback. */
export function isAhead(one: Position, other: Position): boolean {
  const recoveries = one.generation.length - other.generation.length;
  return recoveries === 0 ? one.index > other.index : recoveries > 0;
}

/** Returns the most advanced checkpoint, preferring the first in a tie, or null if all are null. */
export function latestOf(...checkpoints: readonly (RightsCheckpoint | null)[]): RightsCheckpoint | null {
  return checkpoints.reduce((best, next) => (best === null || (next && isAhead(next, best)) ? next : best), null);
}

export function checkpointFields({ generation, index, version, table }: RightsCheckpoint): unknown[] {
  return [generationFields(generation), index, version, table];
}

/**
 * Decodes a checkpoint that `checkpointFields` has encoded.
 * @throws RangeError for malformed fields
 */
export function readCheckpoint(fields: FieldReader): RightsCheckpoint {
  return {
    generation: fields.record(readGeneration),
    index: fields.integer(),
    version: fields.integerOrNull(),
    table: fields.takeNull() ? null : fields.bytes().slice(),
  };
}
