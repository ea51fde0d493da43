/** Checks that a batch of runs has exercised what it claims to. */
import { excuses } from './model/losses.ts';
import { habits } from './people/habits.ts';
import { clubSteps } from './personal-links/personal-links.ts';
import {
  firstAccountSeed,
  firstAdoptionSeed,
  firstBackendSeed,
  firstClusterSeed,
  firstHibernationSeed,
  firstMixedSeed,
  firstNodeHibernationSeed,
  firstPeopleSeed,
  firstPersonalLinkSeed,
  firstReceiptSeed,
  firstReleaseSeed,
} from './plan.ts';
import { circleSteps } from './receipts/steps.ts';
import { situations } from './releases/old-tabs.ts';
import { releaseSteps } from './releases/steps.ts';
import type { RunResult } from './report.ts';
import { accountSteps } from './steps/account-steps.ts';
import { clusterSteps } from './steps/cluster-steps.ts';
import { disasterSteps } from './steps/disaster-steps.ts';
import { steps, stepsWithBackend } from './steps/all.ts';

/** A batch of this size takes every kind of step, and has each outcome of `inEveryBatch`. */
export const seedsForCoverage = 150;
/** A batch of this size also has each outcome of `rareOutcomes`. */
export const seedsForRareOutcomes = 2000;

/** A batch of this size with a backend takes each of its own steps, and has each outcome of `inEveryBackendBatch`. */
export const seedsForBackendCoverage = 60;

/** The same for the seeds with accounts, and for those with several processes. */
const seedsForRangeCoverage = 40;

/** Outcomes that every run without a violation has. */
const inEveryRun = ['write acknowledged', 'read', 'reunion'];

const withEarlyCommits = ['page with earlyCommit', 'page without earlyCommit', 'early result of a voter'];
/** Only a server makes offers to learners (W9). */
const withEarlyCommitsOnServer = [...withEarlyCommits, 'early result of a learner'];

const inEveryBatch = [
  'copy imported',
  ...withEarlyCommitsOnServer,
  ...steps.map(({ name }) => name),
  'newcomer served by the server alone',
  'write not-done',
  'second tab',
  'upgrade',
  'removal',
  'role changed',
  'revocation',
  'page stopped with REMOVED',
  'page stopped with INVITE_ENDED',
  'page stopped with UPGRADE_REQUIRED',
  'cause named by a page',
  'full disk reported',
  'group unloaded',
  'group expired',
  'group restored',
  'dropped write',
  'server restored',
  'page stopped with RECOVERED',
  'server restored offline',
  'resumption with a reachable browser',
  'write near the size limit',
  'reopened after a clean close',
  'outbox delivered',
  'page reported MIGRATION_FAILED',
  'page reported DIVERGED',
];

const inEveryBackendBatch = [
  ...withEarlyCommitsOnServer,
  ...stepsWithBackend.filter((step) => !steps.includes(step)).map(({ name }) => name),
  'name claimed',
  'name released',
  'group expired in an idle name',
  'group created by the backend',
  'group opened in onOpen',
  'backend read',
  'backend write acknowledged',
  'backend write refused',
  'change mirrored',
  'table complete',
  'resync after RECOVERED',
  'group deleted',
  'deletion undone',
];

const inEveryAccountBatch = [
  ...withEarlyCommitsOnServer,
  ...accountSteps.map(({ name }) => name),
  'account removed',
  'command on a bound link',
  'account readmitted',
  'role of an account set',
  'user switched with pending commands',
  'page stopped with NOT_ALLOWED',
  'group restored',
  'server restored',
];

const inEveryClusterBatch = [
  ...withEarlyCommitsOnServer,
  ...clusterSteps.map(({ name }) => name),
  'call forwarded',
  'signaling socket forwarded',
  'backend socket forwarded',
  'claim lost',
  'answer lost',
  'statement delayed',
  'write beside the previous owner',
  'table complete',
  'sign-in',
];

const inEveryNodeHibernationBatch = [...withEarlyCommits, 'write seen after hibernation'];
const inEveryHibernationBatch = [...inEveryNodeHibernationBatch, 'name hibernated', 'name woken by a page'];

const inEveryMixedBatch = [
  ...withEarlyCommitsOnServer,
  ...disasterSteps.map(({ name }) => name),
  'volume rolled back',
  'database rolled back',
  'group recovered in a browser',
  'resumption with a reachable browser',
  'database of a machine reopened',
  'timer fired on time',
  'timer fired without a visitor',
  'name hibernated',
  'sign-in',
  'table complete',
];

const inEveryPeopleBatch = [
  ...withEarlyCommits,
  ...habits.map(({ name }) => name),
  'visit as a guest',
  'resting leader crashes',
  'resting leader freezes',
  'resting leader loses the network',
  'resting leader reloads',
  'failover checked',
  'reload beside a silent voter checked',
  'sign-out checked',
  'sign-out refused with ONLY_COPY',
  'write after a reunion',
];

const inEveryReceiptBatch = [
  ...circleSteps.map(({ name }) => name),
  ...['leader', 'follower', 'reader', 'secondary tab'].flatMap((kind) => [`stopped ${kind}`, `resumed ${kind}`]),
  'write in a secondary tab',
  'due command',
  'upgrade',
  'group opened in onOpen',
  'group recovered in a browser',
  'protected result',
  'result lost: race',
  'result lost: backend',
  'result lost: rolled back',
  'copy of a lost result',
  'notice of a lost result',
];

const inEveryAdoptionBatch = [
  ...withEarlyCommits,
  'hosted after a brief visit',
  'page open during the deployment',
  'status asks for a voter',
  'status asks for an owner',
  'second group detached',
];

const inEveryReleaseBatch = [
  ...releaseSteps.map(({ name }) => name),
  ...situations.map(({ name }) => name),
  'removal',
  'revocation',
  'outsider refused',
  'write of a learner',
  'status under a halted leader',
  'halt for a missing release',
  'halt for a newer version',
  'write beside a halted tab',
  'due command',
  'outbox restored',
  'second tab',
];

const inEveryPersonalLinkBatch = [
  ...clubSteps.map(({ name }) => name),
  'replaced link refused',
  "removed user's link refused",
  'return while no owner is online',
  'link in two tabs',
  'link opened twice',
  'fault during a return',
  'crash during a return',
  'crash during a replacement',
  'crash during a recovery',
  'recovery from a removed user',
  'recovery from a released member',
  'released leader',
  'unsealed command',
  'group sealed after unsealed commands',
  'seal rolled back',
  'histories merged',
  'group recovered',
];

/** Outcomes of about one run in 100 to 200, which a smaller batch often lacks by chance. */
const rareOutcomes = ['group recovered'];

export function totalCounts(results: readonly RunResult[]): ReadonlyMap<string, number> {
  const totals = new Map<string, number>();
  for (const [name, count] of results.flatMap(({ counts }) => Object.entries(counts))) {
    totals.set(name, (totals.get(name) ?? 0) + count);
  }
  return totals;
}

/** Says how many acknowledged writes were allowed to be lost, and why. */
export function describeExemptions(results: readonly RunResult[]): string {
  const totals = totalCounts(results);
  const total = (name: string): number => totals.get(name) ?? 0;
  const acknowledged = total('write acknowledged') + total('backend write acknowledged');
  const exempted = excuses.reduce((sum, excuse) => sum + total(`write exempted: ${excuse}`), 0);
  const share = ((100 * exempted) / Math.max(1, acknowledged)).toFixed(1);
  const reasons = excuses.map((excuse) => `${excuse}: ${total(`write exempted: ${excuse}`)}`).join(', ');
  return `${exempted} of ${acknowledged} acknowledged writes (${share} %) were exempted from durability (${reasons})`;
}

/** Says how many groups of the plan `people` could not write at their reunion, which is no violation. */
export function describeWaitingGroups(results: readonly RunResult[]): string | null {
  const groups = results.filter(({ seed }) => seed >= firstPeopleSeed && seed < firstReceiptSeed);
  if (groups.length === 0) return null;
  const waiting = groups.filter(({ counts }) => 'group needs a voter that is gone' in counts);
  const summary = `${waiting.length} of ${groups.length} groups end waiting for an absent voter`;
  return waiting.length === 0 ? summary : `${summary}, such as seed ${Math.min(...waiting.map(({ seed }) => seed))}`;
}

/** What should have happened and did not, as sentences. */
export function coverageGaps(results: readonly RunResult[]): readonly string[] {
  const totals = totalCounts(results);
  const passed = results.filter(({ violation }) => violation === null);
  const count = (first: number, end: number): number => passed.filter(({ seed }) => seed >= first && seed < end).length;
  const expected = [
    ...(count(firstBackendSeed, firstAccountSeed) >= seedsForBackendCoverage ? inEveryBackendBatch : []),
    ...(count(firstAccountSeed, firstClusterSeed) >= seedsForRangeCoverage ? inEveryAccountBatch : []),
    ...(count(firstClusterSeed, firstHibernationSeed) >= seedsForRangeCoverage ? inEveryClusterBatch : []),
    ...(count(0, firstAccountSeed) >= seedsForCoverage ? inEveryBatch : []),
    ...(count(0, firstAccountSeed) >= seedsForRareOutcomes ? rareOutcomes : []),
    ...(count(firstHibernationSeed, firstNodeHibernationSeed) >= 14 ? inEveryHibernationBatch : []),
    ...(count(firstNodeHibernationSeed, firstMixedSeed) >= 14 ? inEveryNodeHibernationBatch : []),
    ...(count(firstMixedSeed, firstPeopleSeed) >= seedsForBackendCoverage ? inEveryMixedBatch : []),
    ...(count(firstPeopleSeed, firstReceiptSeed) >= seedsForCoverage ? inEveryPeopleBatch : []),
    ...(count(firstReceiptSeed, firstAdoptionSeed) >= seedsForCoverage ? inEveryReceiptBatch : []),
    ...(count(firstAdoptionSeed, firstReleaseSeed) >= seedsForBackendCoverage ? inEveryAdoptionBatch : []),
    ...(count(firstReleaseSeed, firstPersonalLinkSeed) >= seedsForBackendCoverage ? inEveryReleaseBatch : []),
    ...(count(firstPersonalLinkSeed, Infinity) >= seedsForCoverage ? inEveryPersonalLinkBatch : []),
  ];
  return [
    ...passed.flatMap(({ seed, counts }) =>
      inEveryRun.filter((name) => !(name in counts)).map((name) => `seed ${seed} has no "${name}"`),
    ),
    ...expected.filter((name) => !totals.has(name)).map((name) => `no run has "${name}"`),
  ];
}
