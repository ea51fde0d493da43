/** The log lines of a hosting Worker about its limits. */
import type { ProblemLog } from '../../hosting/catalog/server-settings.ts';
import { nearShare } from '../../hosting/groups/limit-warnings.ts';
import type { ServerLog } from '../../namespaces/problem-log.ts';

/** What an object may store, the most first. The Worker cannot know its plan. */
const plans = [
  { plan: 'a paid plan', gigabytes: 10, remedy: 'Delete groups' },
  { plan: 'the free plan', gigabytes: 1, remedy: 'On that plan, delete groups or change the plan' },
] as const;

/** Logs that the object's database is near the size at which all writes fail. */
export function logStorageUse(logProblem: ProblemLog, bytes: number): void {
  const near = plans.find(({ gigabytes }) => bytes > nearShare * gigabytes * 1e9);
  const warning =
    near &&
    `the object stores over ${100 * nearShare}% of the ${near.gigabytes} GB that ${near.plan} allows. At that limit, ` +
      `no group can save. ${near.remedy}. GET /signaling/groups?sizes lists their sizes`;
  logProblem('storage size', warning ?? null);
}

/**
 * Returns a log that reports a lasting limit once, although the namespace forgets its lines whenever it closes.
 * @param logProblem a log that outlives the namespace
 */
export const withLimitsOnce =
  (log: ServerLog, logProblem: ProblemLog): ServerLog =>
  (event) => {
    const isLimit = event.subject === 'maxGroups' || event.subject.startsWith('size of group ');
    if (isLimit) logProblem(event.subject, event.problem);
    else log(event);
  };
