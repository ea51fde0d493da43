/** `npm run bench -- NAME`: runs a benchmark, usually next to a baseline that is measured in the same run. */
import { Argument } from '@commander-js/extra-typings';
import { command, nonEmpty, usageError, wholeNumber } from '../scripts/shared/command-line.ts';
import { print } from '../scripts/shared/figures.ts';
import '../scripts/shared/source-paths.ts';
import { benchmarks } from './benchmarks.ts';
import { watch } from './watchdog.ts';

/** The exit status if this machine lacks something that the benchmark needs. */
const unavailable = 3;

const titles = Object.keys(benchmarks);
const wordsAt = (position: number): string[] => [
  ...new Set(titles.flatMap((title) => title.split(' ')[position] ?? [])),
];

const description = `Runs one of these benchmarks:

${Object.entries(benchmarks)
  .map(([title, { about }]) => `  ${title.padEnd(20)} ${about}`)
  .join('\n')}

Without a case, application, board, failover, first-load and wan run all of their cases. wan needs root.
The exit status is 1 if the benchmark fails, 2 for an invalid option, and ${unavailable} if this machine cannot run it.`;

const program = command('npm run bench --', description)
  .addArgument(new Argument('[name]').choices(wordsAt(0)))
  .addArgument(new Argument('[case]').choices(wordsAt(1)))
  .option('--rounds <n>', 'Number of repetitions. Each benchmark has its own default', wholeNumber())
  .option(
    '--rooms <n>',
    'Rooms in server-load, idle-rooms, capacity and failover overload (default: 100), or hosting (50)',
    wholeNumber(),
  )
  .option(
    '--sizes <n,n>',
    'Browsers in traffic (default: 3,10,30,60,200), many-pages (10,30) or hosting-crowd (200,500), ' +
      'cards in board (50,500,5000), or megabytes in traces (50)',
    (text) => text.split(',').map(wholeNumber(2)),
  )
  .option('--seconds <n>', 'Duration of each phase of page-cpu (default: 60)', wholeNumber())
  .option('--quiet <n>', 'Seconds without a command before page-cpu measures idle pages (default: 70)', wholeNumber(0))
  .option(
    '--against <file>',
    'Another release to measure too: its dist/flotilla.js for page-cpu, or its tarball for first-load',
    nonEmpty,
  )
  .option(
    '--builds <dir>',
    'A folder outside the repository in which first-load keeps its builds for later runs',
    nonEmpty,
  )
  .option('--smallest', 'Use the smallest sizes and durations. This only checks that the benchmark works')
  .option('--timeout <n>', 'Fail if a step takes this many seconds longer than planned', wholeNumber(1, 86_400), 120)
  .option('--json', 'Print one line of JSON for each figure, and nothing else, on standard output')
  .option('--list', 'Print the names of all benchmarks')
  .parse();
const [name = null, only = null] = program.processedArgs;
const given = program.opts();
const { smallest: isSmallest = false, json: asJson = false } = given;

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
  sizes: given.sizes,
  against: given.against,
  builds: given.builds,
  quietSeconds: given.quiet,
};

for (const [title, { missing, load }] of selected) {
  const reason = missing?.() ?? null;
  if (reason !== null) {
    console.error(`${title} cannot run on this machine. ${reason}`);
    process.exit(unavailable);
  }
  const measure = await load();
  await watch({ name: title, timeoutMs: 1000 * given.timeout, print: (figure) => print(figure, asJson) }, (report) =>
    measure(report, options),
  );
}
// Open connections would keep the Node process alive.
process.exit();
