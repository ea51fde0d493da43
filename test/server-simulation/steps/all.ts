/** Every kind of step. */
import type { Plan } from '../plan.ts';
import { accessSteps } from './access-steps.ts';
import { accountSteps } from './account-steps.ts';
import { backendSteps } from './backend-steps.ts';
import { buildSteps } from './build-steps.ts';
import { clusterSteps } from './cluster-steps.ts';
import { deletionSteps } from './deletion-steps.ts';
import { disasterSteps } from './disaster-steps.ts';
import { hibernationSteps } from './hibernation-steps.ts';
import { operatorSteps } from './operator-steps.ts';
import { pageSteps } from './page-steps.ts';
import { serverSteps } from './server-steps.ts';
import type { Step } from './step.ts';

export const steps: readonly Step[] = [...pageSteps, ...accessSteps, ...buildSteps, ...serverSteps, ...operatorSteps];

/** The steps of the runs that have a backend. */
export const stepsWithBackend: readonly Step[] = [...steps, ...backendSteps, ...deletionSteps];

export const allSteps: readonly Step[] = [
  ...stepsWithBackend,
  ...accountSteps,
  ...clusterSteps,
  ...hibernationSteps,
  ...disasterSteps,
];

/** The steps that need a single process on a directory. */
const directorySteps: ReadonlySet<string> = new Set([
  ...['crash', 'power loss', 'SIGTERM', 'stall', 'full disk', 'slow disk', 'read errors'],
  ...['days pass', 'release the names', 'lose the disk'],
]);

/** The kinds of steps that are possible in a run. */
export function stepsOf({ groups, hasBackend, hasDisasters, server }: Plan): readonly Step[] {
  const kinds = [...(hasBackend ? stepsWithBackend : steps)];
  if (groups.some(({ hasAccounts }) => hasAccounts)) kinds.push(...accountSteps);
  if (server.hibernateAfterMs !== undefined) kinds.push(...hibernationSteps);
  if (hasDisasters === true) kinds.push(...disasterSteps);
  if (server.processes === undefined) return kinds;
  return [...kinds.filter(({ name }) => !directorySteps.has(name)), ...clusterSteps];
}

export function stepNamed(name: string): Step {
  const step = allSteps.find((each) => each.name === name);
  if (step === undefined) throw new Error(`there is no step "${name}"`);
  return step;
}
