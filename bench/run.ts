/** `npm run bench -- NAME`: runs a benchmark, usually next to a baseline that is measured in the same run. */
import {
  commandLine,
  flagOption,
  nameArgument,
  textOption,
  usageError,
  wholeNumber,
  wholeNumbers,
} from '../scripts/shared/command-line.ts';
import { print } from '../scripts/shared/figures.ts';
import { benchmarks } from './benchmarks.ts';
import { watch } from './watchdog.ts';

/** The exit status if this machine lacks something that the benchmark needs. */
const unavailable = 3;

const titles = Object.keys(benchmarks);
const wordsAt = (position: number): string[] => [
  ...new Set(titles.flatMap((title) => title.split(' ')[position] ?? [])),
];

const help = `Usage: npm run bench -- NAME [CASE] [OPTIONS]

${Object.entries(benchmarks)
  .map(([title, { about }]) => `  ${title.padEnd(20)} ${about}`)
  .join('\n')}

Without a case, board, failover, first-load and wan run all of their cases. wan needs root.

  --rounds N      Number of repetitions. Each benchmark has its own default
  --rooms N       Rooms in server-load, idle-rooms, capacity and failover overload (default: 100), or hosting (50)
  --sizes N,N     Browsers in traffic (default: 3,10,30,60,200), many-pages (10,30) or hosting-crowd (200,500),
                  cards in board (50,500,5000), or megabytes in traces (50)
  --seconds N     Duration of each phase of page-cpu (default: 60)
  --quiet N       Seconds without a command before page-cpu measures idle pages (default: 70)
  --against FILE  Another release to measure too: its dist/flotilla.js for page-cpu, or its tarball for first-load
  --builds DIR    A folder outside the repository in which first-load keeps its builds for later runs
  --smallest      Use the smallest sizes and durations. This only checks that the benchmark works
  --timeout N     Fail if a step takes N seconds longer than planned (default: 120)
  --json          Print one line of JSON for each figure, and nothing else, on standard output
  --list          Print the names of all benchmarks

The exit status is 1 if the benchmark fails, 2 for an invalid option, and ${unavailable} if this machine cannot run it.`;

const given = commandLine(help, {
  name: nameArgument(wordsAt(0)),
  only: nameArgument(wordsAt(1)),
  rounds: wholeNumber(null),
  rooms: wholeNumber(null),
  sizes: wholeNumbers(2),
  seconds: wholeNumber(null),
  quiet: wholeNumber(null, 0),
  against: textOption(null),
  builds: textOption(null),
  smallest: flagOption,
  timeout: wholeNumber(120, 1, 86_400),
  json: flagOption,
  list: flagOption,
});
const { name, only, smallest: isSmallest } = given;

if (given.list) {
  console.log(titles.join('\n'));
  process.exit();
}
if (name === null) usageError('Name a benchmark.');
const selected = Object.entries(benchmarks).filter(([title]) =>
  only === null ? title.split(' ')[0] === name : title === `${name} ${only}`,
);
if (selected.length === 0) usageError(`${only} is not a case of ${name}.`);

const fewest = isSmallest ? 1 : undefined;
const options = {
  isSmallest,
  rounds: given.rounds ?? fewest,
  rooms: given.rooms ?? fewest,
  seconds: given.seconds ?? fewest,
  sizes: given.sizes ?? undefined,
  against: given.against ?? undefined,
  builds: given.builds ?? undefined,
  quietSeconds: given.quiet ?? undefined,
};

for (const [title, { missing, load }] of selected) {
  const reason = missing?.() ?? null;
  if (reason !== null) {
    console.error(`${title} cannot run on this machine. ${reason}`);
    process.exit(unavailable);
  }
  const measure = await load();
  await watch(
    { name: title, timeoutMs: 1000 * given.timeout, print: (figure) => print(figure, given.json) },
    (report) => measure(report, options),
  );
}
// Open connections would keep the Node process alive.
process.exit();
