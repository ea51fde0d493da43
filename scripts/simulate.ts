/**
 * `npm run simulate`: deterministic simulation of whole groups with fault injection. Runs many seeds on all cores,
 * replays one seed with its timeline, or checks that the checkers catch known bugs (mutants).
 */
import { mutants as knownMutants } from '../toolkit/simulation/mutants/all.ts';
import {
  commandLine,
  flagOption,
  maxSeed,
  textOption,
  usageError,
  wholeNumber,
  wordOption,
} from './shared/command-line.ts';
import { examineMutants } from './simulate/examination.ts';
import { runMany } from './simulate/many.ts';
import { replay } from './simulate/replay.ts';

const help = `Usage: npm run simulate -- [--seeds N] [--from SEED] [--members N | --hours N] [--slow-links | --mixed-timing] [--without-offers] [--workers N] [--out FILE] [--json]
       npm run simulate -- --seed SEED [--members N | --hours N] [--slow-links | --mixed-timing] [--without-offers] [--mutant NAME] [--shrink] [--trace FILE] [--history FILE] [--json]
       npm run simulate -- --mutants | --mutant NAME [--from SEED] [--workers N] [--json]

Runs whole groups from seeds, each of at least 5,000 events, and checks them (docs/internals/simulation.md). Fails when an invariant
is broken, when too little happened in a run, or when a kind of fault never happened in many seeds.

  --seeds N         how many seeds (default 100)
  --from SEED       the first of them (default: drawn, and printed)
  --members N       founding members of each group (default: drawn from the seed)
  --hours N         a day instead of faults: for N hours, hundreds of users come and go
  --slow-links      links of 64 kbit/s and more, and some large commands
  --mixed-timing    members with different heartbeat intervals and election timeouts
  --without-offers  no member asks for commit offers (default: the seed decides which do)
  --workers N       threads (default: one for each core)

  --seed SEED       one run; prints its hash, which is always the same for the same seed and code
  --shrink          reduces a failing run to the faults that it needs, and prints its story
  --trace FILE      writes every event of the run, as JSON lines
  --history FILE    writes the operations of the clients and their results, as JSON lines

  --mutant NAME     puts a known bug back: in the run of --seed, or to see how many seeds it takes to catch it
  --mutants         the same for every known bug, from three ranges of seeds; fails when one survives 200 seeds

  --out FILE        also writes the JSON object of many seeds to a file
  --json            one JSON object for each result, and nothing else on standard output`;

const given = commandLine(help, {
  seeds: wholeNumber(100, 1, 10_000_000),
  from: wholeNumber(null, 0, maxSeed),
  members: wholeNumber(null, 1, 9),
  hours: wholeNumber(null, 1, 24),
  'slow-links': flagOption,
  'mixed-timing': flagOption,
  'without-offers': flagOption,
  workers: wholeNumber(null, 1, 256),
  seed: wholeNumber(null, 0, maxSeed),
  shrink: flagOption,
  trace: textOption(null),
  history: textOption(null),
  mutant: wordOption(knownMutants.map(({ name }) => name)),
  mutants: flagOption,
  out: textOption(null),
  json: flagOption,
});

async function main(): Promise<boolean> {
  const {
    seeds,
    from,
    members,
    hours,
    'slow-links': slowLinks,
    'mixed-timing': mixedTiming,
    'without-offers': withoutOffers,
    workers,
    seed,
    shrink,
    trace,
    history,
    mutant,
    mutants,
    out,
    json: asJson,
  } = given;
  if (slowLinks && hours !== null) usageError('--slow-links cannot be combined with --hours');
  if (mixedTiming && (slowLinks || hours !== null))
    usageError('--mixed-timing cannot be combined with --slow-links or --hours');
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
