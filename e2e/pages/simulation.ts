/** The simulator in a page. */
import { drawPlan } from '../../toolkit/simulation/plan.ts';
import { runPlan } from '../../toolkit/simulation/run.ts';

/** Runs a seed, and returns the hash of all its events. */
export type Simulate = (seed: number) => string;

const simulate: Simulate = (seed) => runPlan(drawPlan(seed)).hash;

Object.assign(globalThis, { simulate });
