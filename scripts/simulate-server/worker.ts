/** A worker thread of the server simulation: runs one seed after the other, and posts each result. */
import { parentPort } from 'node:worker_threads';
import { accessScenarios } from '../../test/server-simulation/scenarios/access-scenarios.ts';
import { accountScenarios } from '../../test/server-simulation/scenarios/account-scenarios.ts';
import { admissionScenarios } from '../../test/server-simulation/scenarios/admission-scenarios.ts';
import { clusterScenarios } from '../../test/server-simulation/cluster/scenarios.ts';
import { alarmScenarios } from '../../test/server-simulation/scenarios/alarm-scenarios.ts';
import { dueScenarios } from '../../test/server-simulation/scenarios/due-scenarios.ts';
import { expiryScenarios } from '../../test/server-simulation/scenarios/expiry-scenarios.ts';
import { feedScenarios } from '../../test/server-simulation/scenarios/feed-scenarios.ts';
import { hibernationScenarios } from '../../test/server-simulation/scenarios/hibernation-scenarios.ts';
import { linkScenarios } from '../../test/server-simulation/scenarios/link-scenarios.ts';
import { namespaceScenarios } from '../../test/server-simulation/scenarios/namespace-scenarios.ts';
import { networkScenarios } from '../../test/server-simulation/scenarios/network-scenarios.ts';
import { outboxScenarios } from '../../test/server-simulation/scenarios/outbox-scenarios.ts';
import { overloadScenarios } from '../../test/server-simulation/scenarios/overload-scenarios.ts';
import { presenceScenarios } from '../../test/server-simulation/scenarios/presence-scenarios.ts';
import { circleScenarios } from '../../test/server-simulation/receipts/scenarios.ts';
import type { RunResult } from '../../test/server-simulation/report.ts';
import { runCircle, runSeed, runYear } from '../../test/server-simulation/run.ts';
import { scenarios } from '../../test/server-simulation/scenarios/scenarios.ts';
import { secondCopyScenarios } from '../../test/server-simulation/scenarios/second-copy-scenarios.ts';
import { splitScenarios } from '../../test/server-simulation/scenarios/split-scenarios.ts';
import { upgradeScenarios } from '../../test/server-simulation/scenarios/upgrade-scenarios.ts';
import type { YearPlan } from '../../test/server-simulation/year/year.ts';

export type Job = number | { readonly seed: number; readonly scenario: string } | YearPlan;

const allScenarios = {
  ...scenarios,
  ...accessScenarios,
  ...accountScenarios,
  ...admissionScenarios,
  ...hibernationScenarios,
  ...linkScenarios,
  ...networkScenarios,
  ...expiryScenarios,
  ...clusterScenarios,
  ...alarmScenarios,
  ...dueScenarios,
  ...feedScenarios,
  ...namespaceScenarios,
  ...outboxScenarios,
  ...overloadScenarios,
  ...presenceScenarios,
  ...secondCopyScenarios,
  ...splitScenarios,
  ...upgradeScenarios,
};

function perform(job: Job): Promise<RunResult> {
  if (typeof job === 'number') return runSeed(job);
  if ('weeks' in job) return runYear(job);
  const script = circleScenarios[job.scenario];
  return script === undefined ? runSeed(job.seed, allScenarios[job.scenario]) : runCircle(job.seed, script);
}

parentPort?.on('message', (job: Job) => {
  void perform(job).then((result) => parentPort?.postMessage(result));
});
