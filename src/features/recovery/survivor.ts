/** Chooses the generation that survives a split (M24). Each side computes this alone, and must get the same result. */
import { type Generation, relationOf, sharedLength } from '../../identity/group-generation.ts';
import type { Rival } from '../../identity/rival.ts';

/**
 * Returns whether `one` survives a split with `other`. A side with a host that will never yield survives. Otherwise the
 * first recoveries in which they differ decide, by their ids: a further recovery on either side then changes nothing,
 * and any number of sides have one order. Log positions would not do, because a restore from a backup moves them.
 */
function outranks(one: Generation, other: Generation, rivals: readonly Rival[]): boolean {
  const isFixed = (side: Generation): boolean =>
    rivals.some(
      (rival) => rival.isFixed && rival.rejected === undefined && relationOf(rival.generation, side) !== 'apart',
    );
  if (isFixed(one) !== isFixed(other)) return isFixed(one);
  const fork = sharedLength(one, other);
  // A generation that continues the other has an id here, and so outranks it.
  return (one[fork]?.id ?? '') > (other[fork]?.id ?? '');
}

/** Returns whether a rival has rejected a recovery of `ours`, and so will never join this side (P14). */
export const rejects = ({ rejected }: Rival, ours: Generation): boolean => ours.some(({ id }) => id === rejected);

/** Returns whether a rival and `ours` stay apart, because neither follows the other. */
export const staysApart = (rival: Rival, ours: Generation): boolean =>
  rejects(rival, ours) || relationOf(ours, rival.generation) === 'apart';

/** Returns the generation that survives: `ours` itself, or that of a rival. Null if no rival stays apart. */
export function survivorOf(ours: Generation, rivals: readonly Rival[]): Generation | null {
  // A rejected generation cannot survive, even with a server: the others would never join it.
  const rejecting = rivals.filter((rival) => rejects(rival, ours)).map(({ generation }) => generation);
  if (rejecting.length > 0) return rejecting.reduce((best, side) => (outranks(side, best, []) ? side : best));
  const sides = rivals.map(({ generation }) => generation).filter((side) => relationOf(ours, side) === 'apart');
  if (sides.length === 0) return null;
  return sides.reduce((best, side) => (outranks(side, best, rivals) ? side : best), ours);
}

/**
 * Returns whether `ours` stays if both sides have yielded. A generation that has not followed a recovery rejects it.
 */
export function survivesMutualYield(ours: Generation, theirs: Generation): boolean {
  const relation = relationOf(ours, theirs);
  return relation === 'apart' ? outranks(ours, theirs, []) : relation === 'later';
}
