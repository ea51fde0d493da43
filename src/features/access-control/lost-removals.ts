/**
 * The removals that this browser knows, but that a recovery by personal link has undone (P50). The owner who has
 * recovered has lost her own knowledge with her browser, so no owner may be left to repeat them (P19).
 */
import type { Index } from '../../core/types.ts';
import type { LostRestrictions } from '../../identity/stored-keys.ts';
import type { HostId, PersonId } from '../../ids.ts';
import type { AccessTable } from './table/access-table.ts';
import { decodeOperation } from './table/operations.ts';

export class LostRemovals {
  readonly #recoveredAt: Index;
  readonly #devices = new Set<HostId>();
  readonly #users = new Set<PersonId>();

  constructor({ recoveredAt, operations }: LostRestrictions) {
    this.#recoveredAt = recoveredAt;
    for (const operation of operations.map((bytes) => decodeOperation(bytes))) {
      if (operation.kind === 'remove-device') this.#devices.add(operation.device);
      else if (operation.kind === 'remove') this.#users.add(operation.user);
    }
  }

  /**
   * Returns whether a device is removed, although `table` does not say so. That includes a device that a removed user
   * has added since. It ends when the recovered group admits or removes the device itself.
   */
  includes(device: HostId, table: AccessTable | null): boolean {
    const listed = table?.device(device);
    if (table && listed && this.#users.has(listed.user) && predatesRecovery(listed.user, table, this.#recoveredAt))
      return true;
    return this.#devices.has(device) && (listed?.since ?? table?.removedAt(device) ?? 0) <= this.#recoveredAt;
  }

  /** Returns the names of the users who have such a device. */
  namesIn(table: AccessTable): readonly string[] {
    const users = table.users.filter(({ id }) => table.devicesOf(id).some((device) => this.includes(device, table)));
    return users.map(({ name }) => name || 'an unnamed user');
  }
}

/** Returns whether a user is listed, and has not joined after the recovery. Her id is that of her first device (P1). */
export function predatesRecovery(user: PersonId, table: AccessTable, recoveredAt: Index): boolean {
  return table.user(user) !== null && (table.device(user as string as HostId)?.since ?? 0) <= recoveredAt;
}
