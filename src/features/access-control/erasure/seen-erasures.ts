/**
 * Decides whether a table shows an erasure that a host has not seen, when a recovery lies in between (P45). The index
 * alone cannot tell: a rollback lowers it, and undoing the rollback raises it again.
 */
import type { Index } from '../../../core/types.ts';
import type { Generation } from '../../../identity/group-generation.ts';
import type { SeenErasures } from '../../../storage/erasure-mark.ts';

/** What a table says about erasures, with the generation of its log. */
export interface ErasureState {
  readonly generation: Generation;
  readonly erasedAt: Index;
  readonly users: readonly string[];
}

const maxIndexes = 32;

export const nothingSeen: SeenErasures = { recoveries: 0, indexes: [], users: [] };

/** Returns whether `state` has an erasure that is not among those seen. */
export function hasUnseenErasure(seen: SeenErasures, { generation, erasedAt, users }: ErasureState): boolean {
  if (erasedAt === 0 || generation.length < seen.recoveries) return false;
  // Every recovery carries the erased users along (P18), so a further one means a further erasure.
  const known = new Set(seen.users);
  if (users.some((user) => !known.has(user))) return true;

  // Otherwise the same user may have been erased again. That erasure is in the generation after `recoveries`.
  const recoveries = generation.filter(({ index }) => index + 1 < erasedAt).length;
  if (recoveries < seen.recoveries || seen.indexes.includes(erasedAt)) return false;
  const wasLowered = generation.some(({ index }) => index + 1 === erasedAt);
  if (wasLowered) return erasedAt > Math.max(0, ...seen.indexes);
  return recoveries > seen.recoveries || erasedAt > (seen.indexes.at(-1) ?? 0);
}

/** Adds a state to those seen. Returns `seen` itself if the state adds nothing, as that of a tab that lags. */
export function withSeen(seen: SeenErasures, { generation, erasedAt, users }: ErasureState): SeenErasures {
  const recoveries = generation.length;
  const isLater = recoveries === seen.recoveries ? erasedAt > (seen.indexes.at(-1) ?? 0) : recoveries > seen.recoveries;
  if (!isLater) return seen;
  const indexes = [...seen.indexes.filter((index) => index !== erasedAt), erasedAt].slice(-maxIndexes);
  return { recoveries, indexes, users: [...new Set([...seen.users, ...users])] };
}
