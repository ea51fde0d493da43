/**
 * The log lines for limits that are near or reached. None contains the current usage: a `ProblemLog` reports each
 * change of a text, and the operator should read each line once.
 */
import type { GroupId } from '../../../ids.ts';
import type { ServerSettings } from '../catalog/server-settings.ts';

/** The share of a limit from which the log warns, and from which the store of a group is compacted. */
export const nearShare: number = 3 / 4;

/** Formats a size with up to three digits. It rounds up, so that a size just above a limit does not equal it. */
export function describeBytes(bytes: number): string {
  const step = 10 ** Math.max(0, String(Math.ceil(bytes)).length - 3);
  const rounded = Math.ceil(bytes / step) * step;
  if (rounded < 1e3) return `${rounded} bytes`;
  return rounded < 1e6 ? `${rounded / 1e3} kB` : `${rounded / 1e6} MB`;
}

/** Logs that the state of a hosted group is near `maxGroupBytes`, or no longer is. */
export function logGroupSize({ maxGroupBytes, logProblem }: ServerSettings, group: GroupId, bytes: number): void {
  const warning =
    `its state takes over ${100 * nearShare}% of --max-group-mb (maxGroupBytes). Shrink the state or raise that ` +
    `limit: the server does not host a group above ${describeBytes(maxGroupBytes)}`;
  logProblem(`size of group ${group}`, bytes > nearShare * maxGroupBytes ? warning : null);
}

/**
 * Logs that an owner's groups are near `maxGroups`, or that a further one is refused.
 * @param owner a hash of the token; null if all pages count together
 * @param wanted the number of the owner's groups, including the one that is being registered
 */
export function logGroupCount({ maxGroups, logProblem }: ServerSettings, owner: string | null, wanted: number): void {
  const subject = owner === null ? 'maxGroups' : `maxGroups of the token or user with the hash ${owner.slice(0, 8)}`;
  const limit = `the limit of ${maxGroups} groups`;
  const remedy = 'Delete groups, or raise maxGroups (--max-groups)';
  if (wanted > maxGroups) {
    logProblem(subject, `${limit} is reached, and a new group was refused. It runs in its browsers only. ${remedy}`);
  } else {
    const isNear = wanted > nearShare * maxGroups;
    logProblem(subject, isNear ? `over ${100 * nearShare}% of ${limit} is in use. ${remedy}` : null);
  }
}
