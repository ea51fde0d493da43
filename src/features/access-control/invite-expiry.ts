/**
 * Converts an invite's lifetime to the expiry time (`until`) that is committed. Members enforce the expiry against the
 * later of the group time and the leader's wall clock (P9), called the group's date here. Either can be far from the
 * caller's clock: the group time starts at the first leader's wall clock, and never goes back.
 */
import { RaftError } from '../../errors.ts';
import type { HostId, InviteId } from '../../ids.ts';
import { type Operation, tableLimits } from './table/operations.ts';
import type { AccessTable } from './table/access-table.ts';

/**
 * Returns the date against which invite expiry is currently checked (P9); null if this device is not in the group. Only
 * a committed command reveals it, so this proposes a no-op: the revocation of an invite that does not exist yet.
 * @param unused the id of the invite that is about to be created
 */
export async function readGroupDate(
  act: (operation: Operation) => Promise<unknown>,
  table: () => AccessTable | null,
  device: HostId,
  unused: InviteId,
): Promise<number | null> {
  try {
    await act({ kind: 'revoke', invite: unused });
  } catch (error) {
    if (!(error instanceof RaftError && error.code === 'NOT_ALLOWED')) throw error;
  }
  const currentTable = table();
  const author = currentTable?.authorOf(device);
  const user = author && currentTable?.user(author.id);
  return user ? Math.max(user.seen, user.lastSeen) : null;
}

/** The clock skew within which `until` is committed unchanged. The group's date lags by the latency of a commit. */
const toleratedSkewMs = { behind: -60_000, ahead: 2000 };

/**
 * Converts `until` from the caller's clock to the group's, so that the invite gets the lifetime that the caller
 * intended.
 * @param skewMs the group's date minus the caller's
 */
export function toGroupDate(until: number, skewMs: number): number {
  if (skewMs > toleratedSkewMs.behind && skewMs < toleratedSkewMs.ahead) return until;
  return Math.min(Math.max(0, Math.floor(until + skewMs)), tableLimits.until);
}
