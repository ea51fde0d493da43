/** `npm run simulate:server`: the real server and real hosts in virtual time, checked against six invariants. */
import { Option } from '@commander-js/extra-typings';
import {
  coverageGaps,
  describeExemptions,
  describeWaitingGroups,
  totalCounts,
} from '../test/server-simulation/coverage.ts';
import { serverMutants } from '../test/server-simulation/mutants/mutants.ts';
import type { RunResult } from '../test/server-simulation/report.ts';
import { command, drawSeed, parseSeed, usageError, wholeNumber } from './shared/command-line.ts';
import { progress } from './shared/figures.ts';
import { runSeeds, seedsFrom } from './simulate-server/pool.ts';
import { firstSeedOf, planNames } from './simulate-server/seed-plans.ts';

const description = `Runs the server and browsers in virtual time, with faults and the operator's procedures (docs/internals/server-simulation.md).
Fails when an invariant is violated, or when the runs did not exercise what they should.

A plan is a range of seeds, which decides the features of the runs:

  serve             \`flotilla serve\` at its root address
  backend           namespaces and a backend
  accounts          a backend with accounts
  cluster           several server processes
  hibernation       hibernation as at the edge
  node-hibernation  hibernation as in Node
  mixed             a mix of all features and faults
  people            phones, visitors and sign-outs, with only a signaling server
  receipts          members whose rules differ, with tabs, readers, upgrades, recoveries and a backend
  adoption          a signaling server that starts to host an existing group
  releases          deployments of edits, forks and rollbacks of a machine with fingerprints
  personal-links    lost browsers and personal links, beside recoveries and released members`;

const given = command('npm run simulate:server --', description)
  .option('--seeds <n>', 'how many seeds', wholeNumber(1, 10_000_000), 100)
  .addOption(
    new Option('--plan <name>', 'runs the first seeds of a plan').choices(planNames).conflicts(['from', 'seed']),
  )
  .option('--skip <n>', 'leaves out so many seeds at the start of the plan', parseSeed)
  .option(
    '--from <seed>',
    'the first seed (default without --plan: a random one of the plan serve, which is printed)',
    parseSeed,
  )
  .option('--workers <n>', 'threads (default: one for each core)', wholeNumber(1, 256))
  .option('--counts', 'prints how often each step and outcome occurred')
  .option(
    '--seed <seed>',
    'one run; prints its story and its hash, which is the same for the same seed and code',
    parseSeed,
  )
  .addOption(new Option('--mutant <name>', 'puts a known bug back').choices(serverMutants.map(({ name }) => name)))
  .parse()
  .opts();
const mutant = serverMutants.find(({ name }) => name === given.mutant) ?? null;

if (given.plan === undefined && given.skip !== undefined) usageError('--skip needs --plan');

function firstSeed(): number {
  const { plan, skip, seeds, from } = given;
  if (plan === undefined) return from ?? drawSeed();
  return firstSeedOf(plan, skip ?? 0, seeds) ?? usageError(`the plan ${plan} does not have that many seeds`);
}

async function replay(seed: number): Promise<boolean> {
  const results = await runSeeds([seed], { mutant });
  for (const { story, events, hash } of results) console.log(`${story.join('\n')}\n${events} events, hash ${hash}`);
  return results.every(({ violation }) => violation === null);
}

async function runBatch(first: number): Promise<boolean> {
  const seeds = seedsFrom(first, given.seeds);
  console.log(`seeds ${first} to ${first + given.seeds - 1}`);
  let finished = 0;
  const done = ({ seed, violation }: RunResult): 'continue' => {
    progress('');
    const [summary] = violation?.message.split('\n') ?? [];
    if (violation !== null) console.log(`seed ${seed} violates ${violation.invariant}: ${summary}`);
    progress(`${++finished} of ${seeds.length}`);
    return 'continue';
  };
  const results = await runSeeds(seeds, { mutant, workers: given.workers ?? null, done });
  progress('');
  if (given.counts) console.table(Object.fromEntries([...totalCounts(results)].sort(([a], [b]) => a.localeCompare(b))));
  const gaps = coverageGaps(results);
  for (const gap of gaps) console.log(`too little happened: ${gap}`);
  const failed = results.filter(({ violation }) => violation !== null).length;
  const events = results.reduce((sum, result) => sum + result.events, 0);
  const seconds = Math.round(process.cpuUsage().user / 1e6);
  console.log(`${results.length} runs, ${events} events, ${seconds} s of processor time, ${failed} with a violation`);
  console.log(describeExemptions(results));
  const waiting = describeWaitingGroups(results);
  if (waiting !== null) console.log(waiting);
  if (failed > 0) console.log('To read the story of a run: npm run simulate:server -- --seed SEED');
  return failed + gaps.length === 0;
}

process.exitCode = (await (given.seed === undefined ? runBatch(firstSeed()) : replay(given.seed))) ? 0 : 1;
