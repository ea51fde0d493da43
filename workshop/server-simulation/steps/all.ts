/** Every kind of step. */
import { accessSteps } from './access-steps.ts';
import { operatorSteps } from './operator-steps.ts';
import { pageSteps } from './page-steps.ts';
import { serverSteps } from './server-steps.ts';
import type { Step } from './step.ts';

export const steps: readonly Step[] = [...pageSteps, ...accessSteps, ...serverSteps, ...operatorSteps];
