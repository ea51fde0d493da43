/**
 * Carries the newest known permissions into a generation that starts from older data (P18). The old log must replay
 * with its original permissions, or the application's state would differ. The newer table is therefore appended as an
 * entry after that log.
 */
import type { Index, NodeId } from '../../../core/types.ts';
import { RaftError } from '../../../errors.ts';
import type { HostId, PersonId } from '../../../ids.ts';
import { restoreSession } from '../../../machine/log/disguises.ts';
import { type DecodedPayload, encodeLogCommand, encodePayload } from '../../../machine/log/log-command.ts';
import { AccessTable } from '../../../features/access-control/table/access-table.ts';
import { maxFrameBytes } from '../../../transport/link.ts';
import type { Author } from '../../../machine/author.ts';
import { eraseUser } from '../../../features/access-control/table/erase-operations.ts';
import type { RightsCheckpoint } from '../catalog/checkpoint.ts';

/** The maximum size of the encoded table. It leaves space in a frame for the enclosing message. */
const maxTableBytes = maxFrameBytes - 512 * 1024;

const unknownUser = { name: '', invitedBy: null, cameBy: null, seen: 0, lastSeen: 0, demotedAt: null };

/** A copy of an `AccessTable` that can be edited outside the apply loop. */
export class CarriedRights extends AccessTable {
  constructor(encoded: Uint8Array) {
    super();
    this.restore(encoded);
  }

  /** Returns whether both tables have the same devices, roles, removals and invite terms. */
  hasSamePermissions(other: CarriedRights): boolean {
    return this.#rights() === other.#rights();
  }

  #rights(): string {
    return JSON.stringify([
      [...this.devices.keys()].sort().map((device) => [device, this.authorOf(device)]),
      [...this.removedDevices.keys()].sort(),
      this.invites.map(({ id, role, uses, until, endedBy }) => [id, role, uses, until, endedBy === null]),
      this.backend,
      [...this.accounts].map(([id, { role, authorizedRole, removedAt }]) => [
        id,
        role,
        authorizedRole,
        removedAt === null,
      ]),
    ]);
  }

  /** Removes the names of users and the labels of invites. */
  anonymize(): this {
    for (const user of this.users) this.usersById.set(user.id, { ...user, name: '' });
    for (const [id, gone] of this.removedDevices) this.removedDevices.set(id, { ...gone, name: '' });
    for (const [id, account] of this.accounts) this.accounts.set(id, { ...account, authorizedName: '' });
    for (const invite of this.invites) this.invitesById.set(invite.id, { ...invite, label: '' });
    return this;
  }

  /** Erases a user from a table that ends at `index`, and returns the encoded table. */
  erase(user: PersonId, index: Index): Uint8Array {
    if (this.backend === null) return this.anonymize().encode();
    eraseUser(this, { kind: 'erase', user }, { id: this.backend, role: 'owner' }, { index, time: 0, wallTime: 0 });
    return this.encode();
  }

  /** Adds a server device, to replace a server whose host key was lost. */
  addServer(device: HostId, index: Index): void {
    const id = device as string as PersonId;
    this.usersById.set(id, { ...unknownUser, id, role: 'server' });
    this.setDevice(device, { user: id, since: index });
  }

  /** Makes all sessions of a device valid, with this user and role as their author. */
  setAuthor(device: HostId, { id, role }: Author): void {
    this.usersById.set(id, { ...(this.user(id) ?? unknownUser), id, role });
    this.setDevice(device, { user: id, since: 0 });
    this.removedDevices.delete(device);
  }

  /** Clamps all log indexes in the table to `last`, because later entries do not exist in the new generation. */
  #rebase(last: Index): void {
    for (const [id, device] of [...this.devices])
      this.setDevice(id, { ...device, since: Math.min(device.since, last) });
    for (const [id, gone] of this.removedDevices)
      this.removedDevices.set(id, { ...gone, index: Math.min(gone.index, last) });
    for (const { demotedAt, ...user } of this.users) {
      this.usersById.set(user.id, { ...user, demotedAt: demotedAt === null ? null : Math.min(demotedAt, last) });
    }
    for (const [id, { removedAt, ...account }] of this.accounts) {
      this.accounts.set(id, { ...account, removedAt: removedAt === null ? null : Math.min(removedAt, last) });
    }
    this.erasedAt &&= Math.min(this.erasedAt, last + 1);
    this.recoveryNotedAt = Math.min(this.recoveryNotedAt, last);
  }

  /**
   * Encodes the two entries that start the generation: a version upgrade (null if none is needed), and this table.
   * Clamps the table's log indexes to `last` first, and removes its names and labels if it is too large with them.
   * @throws RaftError TOO_LARGE if the table still does not fit into an entry
   */
  toEntries({ last, member, wallTime, version, isUpgrade }: GenerationStart): readonly [Uint8Array | null, Uint8Array] {
    this.#rebase(last);
    const full = this.encode();
    const body = full.byteLength <= maxTableBytes ? full : this.anonymize().encode();
    if (body.byteLength > maxTableBytes) throw new RaftError('TOO_LARGE', 'the group has too many devices to restore');
    const head = { elapsedMs: 0, wallTime, versionLimit: version, proposer: member, sequence: 1, known: 0 };
    const session = restoreSession(last);
    const entry = (payload: DecodedPayload): Uint8Array =>
      encodeLogCommand({ ...head, session, payload: encodePayload(payload) });
    return [
      isUpgrade ? entry({ kind: 'upgrade', version }) : null,
      entry({ kind: 'access-control', version: 1, body }),
    ];
  }
}

/** Returns the checkpoint as a server retains it for a deleted or expired group: without names and labels. */
export function withoutNames(checkpoint: RightsCheckpoint): RightsCheckpoint {
  return { ...checkpoint, table: checkpoint.table && new CarriedRights(checkpoint.table).anonymize().encode() };
}

interface GenerationStart {
  /** The last index of the old log. */
  readonly last: Index;
  readonly member: NodeId;
  readonly wallTime: number;
  /** The machine version that the group runs after these entries. */
  readonly version: number;
  /** Whether an upgrade entry is needed, because the old log ends at a machine version without `may`. */
  readonly isUpgrade: boolean;
}
