/**
 * `npm run simulate`: deterministic simulation of whole groups with fault injection. Runs many seeds on all cores,
 * replays one seed with its timeline, or checks that the checkers catch known bugs (mutants).
 */
import { Option } from '@commander-js/extra-typings';
import { mutants as knownMutants } from '../toolkit/simulation/mutants/all.ts';
import { command, nonEmpty, parseSeed, usageError, wholeNumber } from './shared/command-line.ts';
import { examineMutants } from './simulate/examination.ts';
import { runMany } from './simulate/many.ts';
import { replay } from './simulate/replay.ts';

const description = `Runs whole groups from seeds, each of at least 5,000 events, and checks them (docs/internals/simulation.md).
Fails when an invariant is broken, when too little happened in a run, or when a kind of fault never happened in many seeds.`;

const given = command('npm run simulate --', description)
  .option('--seeds <n>', 'how many seeds', wholeNumber(1, 10_000_000), 100)
  .option('--from <seed>', 'the first of them (default: drawn, and printed)', parseSeed)
  .option('--members <n>', 'founding members of each group (default: drawn from the seed)', wholeNumber(1, 9))
  .option(
    '--hours <n>',
    'a day instead of faults: for so many hours, hundreds of users come and go',
    wholeNumber(1, 24),
  )
  .addOption(new Option('--slow-links', 'links of 64 kbit/s and more, and some large commands').conflicts('hours'))
  .addOption(
    new Option('--mixed-timing', 'members with different heartbeat intervals and election timeouts').conflicts([
      'slowLinks',
      'hours',
    ]),
  )
  .option('--without-offers', 'no member asks for commit offers (default: the seed decides which do)')
  .option('--workers <n>', 'threads (default: one for each core)', wholeNumber(1, 256))
  .option('--out <file>', 'also writes the JSON object of many seeds to a file', nonEmpty)
  .option('--json', 'one JSON object for each result, and nothing else on standard output')
  .optionsGroup('One run:')
  .option('--seed <seed>', 'one run; prints its hash, which is always the same for the same seed and code', parseSeed)
  .option('--shrink', 'reduces a failing run to the faults that it needs, and prints its story')
  .option('--trace <file>', 'writes every event of the run, as JSON lines', nonEmpty)
  .option('--history <file>', 'writes the operations of the clients and their results, as JSON lines', nonEmpty)
  .optionsGroup('Known bugs:')
  .addOption(
    new Option(
      '--mutant <name>',
      'puts a known bug back: in the run of --seed, or to see how many seeds it takes to catch it',
    ).choices(knownMutants.map(({ name }) => name)),
  )
  .option('--mutants', 'the same for every known bug, from three ranges of seeds; fails when one survives 200 seeds')
  .parse()
  .opts();

async function main(): Promise<boolean> {
  const {
    seeds,
    from = null,
    members = null,
    hours = null,
    slowLinks = false,
    mixedTiming = false,
    withoutOffers = false,
    workers = null,
    seed = null,
    shrink = false,
    trace = null,
    history = null,
    mutant = null,
    mutants = false,
    out = null,
    json: asJson = false,
  } = given;
  if (seed !== null)
    return replay({
      seed,
      members,
      hours,
      slowLinks,
      mixedTiming,
      withoutOffers,
      mutant,
      shrink,
      trace,
      history,
      asJson,
    });
  if (shrink || trace !== null || history !== null) usageError('--shrink, --trace and --history need --seed');
  if (mutants || mutant !== null) return examineMutants({ name: mutant, from, workers, asJson });
  return runMany({ seeds, from, members, hours, slowLinks, mixedTiming, withoutOffers, workers, asJson, out });
}

process.exitCode = (await main()) ? 0 : 1;
