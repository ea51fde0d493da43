/** The first section of a snapshot, which `ReplicatedMachine` writes and reads. */
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import type { CommandPolicy } from '../apply/command-policy.ts';
import type { SealState } from '../apply/group-seal.ts';
import { mayRequired, upgradeRequired } from '../apply/group-version.ts';
import { maxVersion } from '../log/log-command.ts';
import type { Streak } from '../apply/schedule.ts';
import { decodeSeal, encodeSeal } from '../environment/seal.ts';
import type { Index } from '../../core/types.ts';

/**
 * The snapshot format version. A snapshot with access control uses this number plus one, and appends the access-control
 * table to its header.
 */
const snapshotVersion = 3;

/** The form at which earlier releases halt (P20, D16). The true form follows later. */
const haltingForm = 0xffff;

export interface SnapshotHeader {
  readonly time: number | null;
  readonly version: number | null;
  readonly form: number;
  readonly policy: Uint8Array | null;
  readonly minimum: number | null;
  /** See `ReplicatedMachine.dueSince`. */
  readonly dueSince: number | null;
  readonly streak: Streak | null;
  readonly sealing: SealState;
  /** See `ReplicatedState.overruledAt`. Only the header of a group with a lockout stores it. */
  readonly overruledAt: Index;
}

export function encodeSnapshotHeader(
  header: SnapshotHeader,
  { haltsReleasedCode, erasedAt = null }: Pick<CommandPolicy, 'haltsReleasedCode' | 'erasedAt'>,
): Uint8Array {
  const { time, version, form } = header;
  const policy = header.policy === null ? [] : [header.policy];
  const tail = header.sealing.kind === 'open' ? tailOf(header, erasedAt !== null) : lockoutTailOf(header);
  // P20, D16: releases before 0.3 halt at a form that they do not know. The true form then follows the policy's state.
  const halts = haltsReleasedCode === true || tail.length > 1;
  const rest = halts ? [haltingForm, ...policy, ...tail] : [form, ...policy];
  return encode([snapshotVersion + policy.length, time, version, ...rest]);
}

/** P40, C12: 0.3.0, which knows the layout with a minimum, halts at a second unknown form. */
function tailOf({ form, minimum, dueSince, streak }: SnapshotHeader, hasErasures: boolean): readonly unknown[] {
  if (dueSince !== null) {
    // A server before 0.4 can load the snapshot only with a number here. The true minimum follows.
    const released = hasErasures ? minimum : (minimum ?? 0);
    return [haltingForm, released, form, minimum, dueSince, ...streakFields(streak)];
  }
  if (hasErasures) return [haltingForm, minimum, form];
  return minimum === null ? [form] : [form, minimum];
}

/** Fills the fields of a streak, so that further fields can follow them. */
const unusedStreak: Streak = { at: 0, length: 1, last: '-', marker: '-', isLastRejected: false };

/**
 * C34: pages of 1.0.0-rc.2 halt at a third unknown form. Its servers read on, and would take the snapshot for damaged
 * if a field that they know had another type. The true values therefore follow all of those.
 */
function lockoutTailOf({ form, minimum, dueSince, streak, sealing, overruledAt }: SnapshotHeader): readonly unknown[] {
  // 1.0.0-rc.3 ignores this streak, and writes a zero where the index is.
  const carrier = { ...unusedStreak, at: overruledAt };
  const released = [haltingForm, minimum, haltingForm, minimum, dueSince ?? maxVersion, ...streakFields(carrier)];
  const seal = sealing.kind === 'sealed' ? encodeSeal(sealing.seal) : null;
  if (sealing.kind === 'open' || !sealing.hasStrictLockout)
    return [...released, form, seal, dueSince, ...streakFields(streak)];
  // C45: the same again, for 1.0.0-rc.3.
  const strictSince = sealing.kind === 'sealed' ? (sealing.seal.strictSince ?? null) : null;
  const lockout = [haltingForm, seal, dueSince, ...streakFields(unusedStreak)];
  return [...released, ...lockout, form, strictSince, ...streakFields(streak)];
}

const streakFields = (streak: Streak | null): readonly unknown[] =>
  streak ? [streak.at, streak.length, streak.last, streak.marker, streak.isLastRejected] : [];

const isFingerprint = (text: string): text is string => text !== '';

const readStreak = (fields: FieldReader): Streak => ({
  at: fields.integer(),
  length: fields.integer(1),
  last: fields.text(isFingerprint),
  marker: fields.text(isFingerprint),
  isLastRejected: fields.boolean(),
});

/** Returns whether a snapshot has the state of a policy, whichever machine version has written it. */
export const hasPolicyState = (section: Uint8Array): boolean =>
  new FieldReader(decode(section, 1)).integer() > snapshotVersion;

export function readSnapshotHeader(section: Uint8Array, own: number, canRestorePolicy: boolean): SnapshotHeader {
  const fields = new FieldReader(decode(section, 1));
  const hasPolicy = fields.integer(snapshotVersion, snapshotVersion + 1) > snapshotVersion;
  const time = fields.integerOrNull();
  const version = fields.integerOrNull();
  const first = fields.integer(1, maxVersion);
  const policy = hasPolicy ? fields.bytes() : null;
  const second = fields.remaining > 0 ? fields.integer(1, maxVersion) : first;
  const firstMinimum = fields.remaining > 0 ? fields.integerOrNull() : null;
  const form = fields.remaining > 0 ? fields.integer(1, maxVersion) : second;
  const minimum = fields.remaining > 0 ? fields.integerOrNull() : firstMinimum;
  const dueSince = fields.remaining > 0 ? fields.integer(1, maxVersion) : null;
  const streak = fields.remaining > 0 ? readStreak(fields) : null;
  const rest =
    fields.remaining > 0
      ? { ...readLockoutTail(fields), overruledAt: streak?.at ?? 0 }
      : { form, dueSince, streak, sealing: open, overruledAt: 0 };
  const newest = Math.max(version ?? 0, rest.form);
  if (newest > own) throw upgradeRequired(newest, own);
  if (hasPolicy && !canRestorePolicy) throw mayRequired(version ?? rest.form);
  return { time, version, policy, minimum, ...rest };
}

const open: SealState = { kind: 'open' };

function readLockoutTail(fields: FieldReader): Pick<SnapshotHeader, 'form' | 'dueSince' | 'streak' | 'sealing'> {
  let form = fields.integer(1, maxVersion);
  const seal = fields.takeNull() ? null : fields.bytes();
  const dueSince = fields.takeNull() ? null : fields.integer(1, maxVersion);
  let streak = fields.remaining > 0 ? readStreak(fields) : null;
  let strictSince: number | null = null;
  const hasStrictLockout = fields.remaining > 0;
  if (hasStrictLockout) {
    form = fields.integer(1, maxVersion);
    strictSince = fields.integerOrNull();
    streak = fields.remaining > 0 ? readStreak(fields) : null;
  }
  const sealing: SealState =
    seal === null
      ? { kind: 'lockout', hasStrictLockout }
      : { kind: 'sealed', hasStrictLockout, seal: decodeSeal(seal, strictSince) };
  return { form, sealing, dueSince, streak };
}
