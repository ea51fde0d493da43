/**
 * The log lines for limits that are near or reached. None contains the current usage: a `ProblemLog` reports each
 * change of a text, and the operator should read each line once.
 */
import type { ServerSettings } from '../catalog/server-settings.ts';

/** The share of a limit from which the log warns. */
export const nearShare: number = 3 / 4;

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
