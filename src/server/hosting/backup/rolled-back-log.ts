/**
 * Prepares the log of a cloned or rolled-back store for a catch-up. Until a browser reveals the rollback, the server
 * may lead alone (W6) and commit entries of its own: a no-op, membership changes, the time. They take the indexes of
 * the entries that the browsers have, which the server could then not fetch (R3).
 */
import type { Entry } from '../../../core/types.ts';
import { type Backup, configurationIn } from '../../../features/recovery/new-generation.ts';
import type { HostIdentity } from '../../../identity/host-keys.ts';
import type { GroupId } from '../../../ids.ts';
import { decodeLogCommand, decodePayload, type DecodedPayload } from '../../../machine/log-command.ts';
import { committedPart, logUpTo } from '../../../storage/cross-tab-database.ts';
import { CarriedRights } from './carried-rights.ts';
import { replay } from './store-replay.ts';

/** Returns the kind of an entry's payload, or null if it has none. */
export function payloadKindOf({ kind, data }: Entry): DecodedPayload['kind'] | null {
  try {
    return kind === 'command' ? decodePayload(decodeLogCommand(data).payload).kind : null;
  } catch {
    return null;
  }
}

/**
 * Returns the committed log without its last terms, as far as they have no command, upgrade, ban or change of
 * permissions. Dropping such a term loses nothing, and it is fetched again if the browsers have it too.
 * If the uncommitted tail has a command, which may have been acknowledged, those terms and the tail remain as
 * uncommitted entries instead, which a browser's entries can overwrite.
 */
export async function withoutIdleTerms(identity: HostIdentity, group: GroupId, stored: Backup): Promise<Backup> {
  const rightsIn = async (backup: Backup): Promise<CarriedRights | null> => {
    const { people } = (await replay(identity, group, backup)).checkpoint;
    return people && new CarriedRights(people);
  };
  const whole = { ...stored, state: committedPart(stored.state) };
  const { start, snapshot, entries, hardState } = whole.state;
  const firstTerm = start.index > 0 ? start.term : (entries[0]?.term ?? 0);
  const keptTerm = Math.max(firstTerm, snapshot?.term ?? 0, stored.generation.at(-1)?.term ?? 0);
  const rights = await rightsIn(whole);
  let kept = whole;
  for (const first of entries.filter(({ term }, i) => term > keptTerm && term !== entries[i - 1]?.term).reverse()) {
    const kinds = new Set(kept.state.entries.filter(({ index }) => index >= first.index).map(payloadKindOf));
    if (kinds.has('command') || kinds.has('upgrade')) break;
    const state = committedPart({ ...kept.state, hardState: { ...hardState, commit: first.index - 1 } });
    if (configurationIn(state).banned.join() !== configurationIn(whole.state).banned.join()) break;
    const shorter = { ...whole, state };
    if (kinds.has('people') && rights !== null && (await rightsIn(shorter))?.hasSamePermissions(rights) !== true) break;
    kept = shorter;
  }
  const tail = stored.state.entries.filter(({ index }) => index > hardState.commit);
  if (!tail.some((entry) => payloadKindOf(entry) === 'command')) return kept;
  return { ...kept, state: logUpTo({ ...stored.state, hardState: kept.state.hardState }, Number.POSITIVE_INFINITY) };
}
