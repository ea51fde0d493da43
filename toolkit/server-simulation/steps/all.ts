/** Every kind of step. */
import { accessSteps } from './access-steps.ts';
import { buildSteps } from './build-steps.ts';
import { operatorSteps } from './operator-steps.ts';
import { pageSteps } from './page-steps.ts';
import { serverSteps } from './server-steps.ts';
import type { Step } from './step.ts';

export const steps: readonly Step[] = [...pageSteps, ...accessSteps, ...buildSteps, ...serverSteps, ...operatorSteps];

export function stepNamed(name: string): Step {
  const step = steps.find((each) => each.name === name);
  if (step === undefined) throw new Error(`there is no step "${name}"`);
  return step;
}
