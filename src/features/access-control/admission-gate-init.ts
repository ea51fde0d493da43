/** What `AccessControl` gives to `AdmissionGate` and its parts. */
import type { Clock } from '../../clock.ts';
import type { KeyPair } from '../../identity/crypto.ts';
import type { Generation } from '../../identity/group-generation.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import type { GroupId, HostId, InviteId } from '../../ids.ts';
import type { Member } from '../../member/member.ts';
import type { Calendar } from './calendar.ts';
import type { ChangeSignal } from './change-signal.ts';
import type { LinkRecoveries } from './link-recoveries.ts';
import type { OtherSides } from './other-sides.ts';
import type { AccessTable } from './table/access-table.ts';
import type { Operation, SecretName } from './table/operations.ts';

export interface AdmissionGateInit {
  readonly group: GroupId;
  readonly clock: Pick<Clock, 'wallTime'>;
  /** Notified after each change of the member or the secrets. Closing it ends all pending admission checks. */
  readonly changes: ChangeSignal;
  /** Signs with this browser's device key. */
  readonly browser: HostSigner;
  /** The host id under which this tab connects. Our admission token is valid only for this id. */
  readonly linkHost: HostId;
  /**
   * Returns the key pair of the invite that this browser joins with. Null if this browser created the group with access
   * control already enabled.
   */
  readonly invite: () => Promise<KeyPair> | null;
  /** The key pair of a second invite, which admits this browser if the group refuses the first. */
  readonly fallbackInvite?: KeyPair | null | undefined;
  /** Returns whether this browser was removed and is rejoining with another invite. */
  readonly isRejoining: () => boolean;
  /** Whether the invite was opened after the group had been stored, for example by an import. */
  readonly hasStandbyInvite?: boolean;
  /** Whether this browser's stored record marks the group as access-controlled. */
  readonly hasPeople: boolean;
  /** Whether this browser has created the group with access control. */
  readonly isCreator: boolean;
  /** Returns the table as it would be after applying the whole local log, or null while that is not known yet. */
  readonly tableAtLogEnd: () => AccessTable | null;
  /**
   * Returns whether the full invite link from before access control was enabled is still valid. If so, a browser with
   * older code is admitted without a token, so that it can learn that it must upgrade.
   */
  readonly hasOldLinks: () => boolean;
  readonly generation: () => Generation;
  /** Called when a denied browser claims a later recovery that was forced without access control (P14). */
  readonly onUnsignedRecovery?: (() => void) | undefined;
  readonly member: () => AdmissionMember;
  /** Returns the access-control table of `member()`. */
  readonly table: () => AccessTable | null;
  /** Tracks invite expiry on this host. If omitted, only the replicated rule decides whether an invite has expired. */
  readonly calendar?: Pick<Calendar, 'update' | 'hasExpired'>;
  /**
   * Proposes an access-control operation and resolves when it is applied. If the group refuses it, rejects with
   * NOT_ALLOWED and a message for end users.
   */
  readonly act: (operation: Operation) => Promise<unknown>;
  /** Whether this browser joins as an account, which the server admits without an invite. */
  readonly hasAccount?: boolean;
  /** Returns the decision of a recovering server, which can know newer permissions than its table (P26). */
  readonly askFeatures?: (device: HostId, hasStore: boolean) => boolean | undefined;
  readonly linkRecoveries?: Pick<LinkRecoveries, 'shown' | 'check' | 'vouchesFor'>;
  readonly otherSides?: Pick<OtherSides, 'arrived' | 'check' | 'judge' | 'mostRecoveries' | 'refused'>;
  /** Returns whether this side of a split is asked to yield. */
  readonly mustYield?: () => boolean;
  /** See `RecoveryPolicy.withholdsInvite`. */
  readonly withholdsInvite?: (invite: InviteId) => Promise<boolean>;
  /** See `RecoveryPolicy.withholdsFrom`. */
  readonly withholdsFrom?: (device: HostId) => boolean;
  /** The group secrets that this browser holds. */
  readonly secrets: {
    readonly last: SecretName | null;
    proofOf(name: SecretName, linkHost: HostId): Promise<Uint8Array | null>;
  };
}

/** The part of our `Member` that admission uses. Without a leader, its state may be stale. */
export type AdmissionMember = Pick<
  Member<unknown, never, unknown>,
  'id' | 'role' | 'configuration' | 'isEmpty' | 'hasQuorum' | 'halted' | 'time' | 'read'
>;
