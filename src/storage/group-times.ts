/** Timestamps from this host's wall clock, persisted in a group's record. They are local and never replicated. */
import type { FieldReader } from '../encoding/field-reader.ts';

/** The time of one event, both in group time and on the local wall clock. */
export interface TimeAnchor {
  /** The group time, in milliseconds. See `ApplyContext.time`. */
  readonly time: number;
  /** The local wall-clock time, in milliseconds since the Unix epoch. */
  readonly wallTime: number;
}

export interface GroupTimes {
  /** When the last command was applied; null if none has been recorded. Only servers record it. */
  readonly lastCommand: TimeAnchor | null;
  /** When the last command by an owner was applied; null if none has been recorded. */
  readonly lastOwnerCommand: TimeAnchor | null;
  /**
   * The expiry time of each time-limited invite, in milliseconds since the Unix epoch; 0 once the invite has expired.
   */
  readonly inviteDeadlines: readonly (readonly [invite: string, wallTime: number])[];
}

const anchorFields = (anchor: TimeAnchor | null): unknown => anchor && [anchor.time, anchor.wallTime];

export const groupTimesFields = ({ lastCommand, lastOwnerCommand, inviteDeadlines }: GroupTimes): unknown[] => [
  anchorFields(lastCommand),
  anchorFields(lastOwnerCommand),
  inviteDeadlines.flat(),
];

function readAnchor(fields: FieldReader): TimeAnchor | null {
  return fields.takeNull() ? null : fields.record((one) => ({ time: one.integer(), wallTime: one.integer() }));
}

export function readGroupTimes(fields: FieldReader): GroupTimes {
  return {
    lastCommand: readAnchor(fields),
    lastOwnerCommand: readAnchor(fields),
    inviteDeadlines: fields.list((list) => [list.text((text): text is string => text !== ''), list.integer()] as const),
  };
}
