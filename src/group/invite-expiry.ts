/**
 * Converts an invite's lifetime to the `until` that is committed. Members compare `until` with the later of the group's
 * time and the leader's wall clock (P9). Either can be far from the caller's clock: the group's time starts at the date
 * on the first leader's clock, and never goes back.
 */
import { RaftError } from '../errors.ts';
import type { HostId } from '../ids.ts';
import { type InviteId, type Operation, peopleLimits } from '../people/operations.ts';
import type { PeopleTable } from '../people/table.ts';

/**
 * Returns the date that P9 currently compares with; null if this device is not in the group. Only a committed command
 * reveals it, so this proposes one without effect: the revocation of an invite that does not exist yet.
 * @param unused the id of the invite that is about to be created
 */
export async function readGroupDate(
  act: (operation: Operation) => Promise<unknown>,
  table: () => PeopleTable | null,
  device: HostId,
  unused: InviteId,
): Promise<number | null> {
  try {
    await act({ kind: 'revoke', invite: unused });
  } catch (error) {
    if (!(error instanceof RaftError && error.code === 'NOT_ALLOWED')) throw error;
  }
  const people = table();
  const author = people?.authorOf(device);
  const person = author && people?.person(author.id);
  return person ? Math.max(person.seen, person.lastSeen) : null;
}

/** Within these bounds `until` is committed as given. The group's date is older by the latency of a commit. */
const toleratedSkewMs = { behind: -60_000, ahead: 2000 };

/**
 * Moves `until` from the caller's clock to the group's, so that the lifetime is the one that the caller sees.
 * @param skewMs the group's date minus the caller's
 */
export function toGroupDate(until: number, skewMs: number): number {
  if (skewMs > toleratedSkewMs.behind && skewMs < toleratedSkewMs.ahead) return until;
  return Math.min(Math.max(0, Math.floor(until + skewMs)), peopleLimits.until);
}
