/** What members send and store about each other's sign-outs (V11). `host/sign-out-notices.ts` has the protocol. */
import type { FieldReader } from '../encoding/field-reader.ts';
import { type HostId, hostOf, isMemberId, type NodeId } from '../ids.ts';

const phases = ['started', 'cancelled', 'completed'] as const;

export type SignOutPhase = (typeof phases)[number];

/** The phase of a member's latest sign-out. */
export interface SignOutNotice {
  readonly member: NodeId;
  /** The incarnation of the member's store (I1). A later one proves that the store was not deleted. */
  readonly incarnation: number;
  /** Orders the notices of one incarnation, from 1. `completed` is always the last, so see `givesUpKey`. */
  readonly sequence: number;
  readonly phase: SignOutPhase;
}

/** The most notices in a message or a record. It exceeds the size of a configuration. */
export const maxNotices = 256;

/** Returns whether `notice` replaces `known`, which is about the same member. An incarnation ends with `completed`. */
export function supersedes(notice: SignOutNotice, known: SignOutNotice | undefined): boolean {
  if (known === undefined) return true;
  if (notice.incarnation !== known.incarnation) return notice.incarnation > known.incarnation;
  if (known.phase === 'completed') return false;
  return notice.phase === 'completed' || notice.sequence > known.sequence;
}

/** Returns whether a member's store is deleted, or can be deleted without a further notice arriving. */
export function mayBeDeleted(notices: readonly SignOutNotice[], id: string): boolean {
  return notices.some(({ member, phase }) => member === id && phase !== 'cancelled');
}

/** The `sequence` of a `completed` notice whose browser has also given up its key. 1.0.0-rc.2 relays it unchanged. */
export const givesUpKey = 0;

export const hasGivenUpKey = ({ phase, sequence }: SignOutNotice): boolean =>
  phase === 'completed' && sequence === givesUpKey;

/**
 * Returns the devices that have announced that they can no longer act as their users. That has failed for one which has
 * since joined again, and is among the `members`.
 */
export function devicesWithoutKey(notices: readonly SignOutNotice[], members: readonly NodeId[]): HostId[] {
  const active = members.filter((id) => !mayBeDeleted(notices, id)).map(hostOf);
  const announced = notices.filter(hasGivenUpKey).map(({ member }) => hostOf(member));
  return announced.filter((device) => !active.includes(device));
}

export const noticeFields = (notices: readonly SignOutNotice[]): unknown[] =>
  notices.flatMap(({ member, incarnation, sequence, phase }) => [member, incarnation, sequence, phases.indexOf(phase)]);

/**
 * Decodes the notices that `noticeFields` has encoded.
 * @throws RangeError for malformed fields
 */
export function readNotices(fields: FieldReader): readonly SignOutNotice[] {
  const notices: SignOutNotice[] = [];
  while (fields.remaining > 0) {
    if (notices.length === maxNotices) throw new RangeError(`there are more than ${maxNotices} sign-out notices`);
    const member = fields.text(isMemberId);
    const incarnation = fields.integer();
    const sequence = fields.integer();
    const phase = phases[fields.integer()];
    if (phase === undefined) throw new RangeError('a sign-out notice has an unknown phase');
    notices.push({ member, incarnation, sequence, phase });
  }
  return notices;
}
