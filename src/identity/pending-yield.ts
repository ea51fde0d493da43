/** The part of a group's record that holds a user's decision to give up her side of a split. See `Yielding`. */
import type { FieldReader } from '../encoding/field-reader.ts';
import { type Generation, generationFields, readGeneration } from './group-generation.ts';
import { type HostId, isHostId, isMemberId, type NodeId } from '../ids.ts';
import { type InviteKey, isInviteKey } from './stored-keys.ts';

const steps = ['waiting', 'switched', 'refused'] as const;

export interface PendingYield {
  /** The decision ends when this member is replaced. */
  readonly member: NodeId;
  readonly step: (typeof steps)[number];
  /** The other side, and the hosts that were seen there. */
  readonly to: Generation;
  readonly hosts: readonly HostId[];
  /** The record's `generation` and `isCopy` before the switch. */
  readonly from: Generation;
  readonly wasStale: boolean;
  /** Whether this side's removals and demotions stay in force, which takes a survivor that it trusts (P56). */
  readonly keepsRestrictions: boolean;
  /** The invite that the user has opened after a refusal. A page's address may hold another at the next opening. */
  readonly invite: InviteKey | null;
  readonly refusedInvites: readonly InviteKey[];
}

interface WithYield {
  readonly member: NodeId;
  readonly yielding?: PendingYield | undefined;
}

export const pendingYield = ({ member, yielding }: WithYield): PendingYield | null =>
  yielding?.member === member ? yielding : null;

/** Returns the yield of a host that has left its generation, but still has its store. */
export function switchedYield(record: WithYield): PendingYield | null {
  const pending = pendingYield(record);
  return pending?.step === 'switched' ? pending : null;
}

export function pendingYieldFields(pending: PendingYield): unknown[] {
  const { member, step, to, hosts, from, wasStale, keepsRestrictions, invite, refusedInvites } = pending;
  const sides = [generationFields(to), hosts, generationFields(from)];
  return [member, step, ...sides, wasStale, keepsRestrictions, invite, refusedInvites];
}

const isStep = (text: string): text is PendingYield['step'] => steps.some((step) => step === text);

/** @throws RangeError for malformed fields */
export function readPendingYield(fields: FieldReader): PendingYield {
  return {
    member: fields.text(isMemberId),
    step: fields.text(isStep),
    to: fields.record(readGeneration),
    hosts: fields.list((list) => list.text(isHostId)),
    from: fields.record(readGeneration),
    wasStale: fields.boolean(),
    keepsRestrictions: fields.boolean(),
    invite: fields.textOrNull(isInviteKey),
    refusedInvites: fields.list((list) => list.text(isInviteKey)),
  };
}
