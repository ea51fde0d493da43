/** Dates on this host's own wall clock, kept in the record of a group. They are local, and never replicated. */
import type { FieldReader } from '../encoding/field-reader.ts';

/** Relates a moment in the group's time to a date. */
export interface TimeAnchor {
  /** See `ApplyContext.time`. */
  readonly time: number;
  /** Milliseconds since 1970. */
  readonly wallTime: number;
}

export interface GroupTimes {
  /** When the last command was applied. Only servers record it. */
  readonly lastCommand: TimeAnchor | null;
  /** When the last command of any owner was applied. */
  readonly lastOwnerCommand: TimeAnchor | null;
  /** When each invite with a lifetime expires, in milliseconds since 1970; 0 once it has expired. */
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
