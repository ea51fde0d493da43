/** The part of a group's record that refers to the log of a replaced member, until it is compared with the group. */
import type { Index } from '../core/types.ts';
import type { FieldReader } from '../encoding/field-reader.ts';
import { type GroupId, isGroupId, type PersonId } from '../ids.ts';
import type { StoredDigest } from './storage.ts';

export interface RetainedLog {
  /** The local group that holds the log. */
  readonly group: GroupId;
  readonly applied: Index;
  readonly commit: Index;
  /** Each session, with the sequence number of its last proposal that took effect. */
  readonly sessions: readonly (readonly [session: string, last: number])[];
}

/** The commands of a retained log that its group lacks. */
export interface LostEntries {
  readonly indexes: readonly Index[];
  /** False if further lost commands have been compacted. */
  readonly isComplete: boolean;
}

const copyCauses = ['contradicted', 'accepted', 'unconfirmed'] as const;

/**
 * Why a copy was made, if the group has all of its commands:
 *
 * - `contradicted`: a receipt has refuted a state with results that this browser had reported.
 * - `accepted`: the application has called `acceptReplay`.
 * - `unconfirmed`: a snapshot has replaced a state that no receipt had confirmed. That state was probably right, so
 *   nobody is told about the copy, and it holds up no deletion.
 */
export type CopyCause = (typeof copyCauses)[number];

export const isCopyCause = (text: string): text is CopyCause => copyCauses.some((cause) => cause === text);

/** What a retained log inherits from the member that it was taken from. */
export interface ReplacedMember {
  /** The member's user. Earlier releases would open a copy that has `GroupRecord.account` for anybody. */
  readonly account?: PersonId;
  /** The digest of a state that the member had. It is not in the copy's store, where a replay would replace it. */
  readonly digest?: StoredDigest;
  /** Whether `digest` was computed only when the copy was made, possibly after a replay. */
  readonly isLateDigest?: boolean;
  /** Absent if a recovery has made the copy. */
  readonly cause?: CopyCause;
}

/** Whether commands are those of this browser's user. */
export type Authorship = 'own' | 'others';

export const isAuthorship = (text: string): text is Authorship => text === 'own' || text === 'others';

const isSessionId = (text: string): text is string => text.length <= 64;

export function retainedLogFields({ group, applied, commit, sessions }: RetainedLog): unknown[] {
  return [group, applied, commit, ...sessions.flat()];
}

/** @throws RangeError for malformed fields */
export function readRetainedLog(fields: FieldReader): RetainedLog {
  const group = fields.text(isGroupId);
  const applied = fields.integer();
  const commit = fields.integer();
  const sessions: [string, number][] = [];
  while (fields.remaining > 0) sessions.push([fields.text(isSessionId), fields.integer()]);
  return { group, applied, commit, sessions };
}
