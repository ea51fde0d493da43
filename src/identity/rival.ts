/** The part of a group's record that remembers a split: the peers that were last seen in another history. */
import type { FieldReader } from '../encoding/field-reader.ts';
import { type Generation, generationFields, readGeneration } from './group-generation.ts';
import { type GroupId, type HostId, isGroupId, isHostId } from '../ids.ts';

export interface Rival {
  /** The browser or server, for all of its tabs. */
  readonly host: HostId;
  /** The generation in which it was last seen. */
  readonly generation: Generation;
  /** Whether it will never yield: it is a server, which has no user, or it has rejected our recovery (P14). */
  readonly isFixed: boolean;
  /** If it has rejected our generation, the id of that generation's last recovery. */
  readonly rejected?: GroupId;
  /** Set if our side had no member of that host. It has then joined us as soon as our configuration lists one. */
  readonly isOutsider?: true;
}

type RivalMarks = Pick<Rival, 'rejected' | 'isOutsider'>;

/** The fields that `rivalFields` has no room for, because it ends with a list. */
export const rivalMarkFields = ({ rejected, isOutsider }: Rival): unknown[] => [rejected ?? null, isOutsider === true];

/** @throws RangeError for malformed fields */
export function readRivalMarks(fields: FieldReader): RivalMarks {
  const rejected = fields.textOrNull(isGroupId);
  return { ...(rejected !== null && { rejected }), ...(fields.boolean() && { isOutsider: true }) };
}

export function rivalFields({ host, isFixed, generation }: Rival): unknown[] {
  return [host, isFixed, ...generationFields(generation)];
}

/** @throws RangeError for malformed fields */
export function readRival(fields: FieldReader): Rival {
  return { host: fields.text(isHostId), isFixed: fields.boolean(), generation: readGeneration(fields) };
}

/** A host that rejects our generation, with its own. */
export interface Rejection extends Pick<Rival, 'host' | 'generation'> {
  /** False for a denial that arrives before our table of users. Anyone with a link to the group could have sent it. */
  readonly isCheckable: boolean;
}
