/**
 * `npm run soak`: searches for bugs that the fixed seeds of `.ci/run` miss. Each kind of round is a function of a
 * seed, and throws on failure.
 */
import { Argument } from '@commander-js/extra-typings';
import { mutants } from '../toolkit/simulation/mutants/all.ts';
import { command, drawSeed, maxSeed, nonEmpty, parseSeed, wholeNumber } from './shared/command-line.ts';
import { killMembers } from './soak/crash/members.ts';
import { killStore } from './soak/crash/store.ts';
import { fuzzSignalingServer } from './soak/fuzz/signaling.ts';
import { fuzzDecoders } from './soak/fuzz/targets.ts';
import { playPostgres } from './soak/postgres/postgres.ts';
import { playServer } from './soak/server/server.ts';
import { playChaos, playScenarios, playTurnovers } from './soak/tabs.ts';
import { playWeeks } from './soak/year.ts';
import { runStep, type Step } from './steps.ts';

interface Options {
  readonly minutes: number;
  readonly only?: string;
  readonly weeks: number;
  readonly groups: number;
  readonly json: boolean;
}

/** Kinds of rounds, by name. */
const kinds: Readonly<Record<string, (seed: number, options: Options) => Promise<void>>> = {
  store: killStore,
  members: killMembers,
  fuzz: fuzzDecoders,
  signaling: fuzzSignalingServer,
  chaos: playChaos,
  turnover: playTurnovers,
  year: playWeeks,
  server: playServer,
  postgres: playPostgres,
  scenarios: (seed, { only = '' }) => playScenarios(seed, only),
};

const description = `Plays one round of what the name says:

  store      kills a process that writes into a LevelDB store, eight times; the store has to hold what it acknowledged
  members    the same for members in Node, one of three or all; no command may be lost, and no vote given twice
  fuzz       hostile bytes for all decoders, for a handshake, and for a live group with a hostile reader: 10 s
  signaling  hostile clients at a signaling server, while honest ones measure its service: 40 s
  chaos      random faults on a group in real tabs; what its clients were told has to be linearizable: a minute
  turnover   real tabs that open and close at random, down to one, while a client writes: a minute
  year       a group for a year of virtual time: new laptops, restored disks, a new build every week: two minutes
  server     visitors of a server's groups, while it is killed, its disk is full, and connections die: two minutes
  postgres   three servers on PostgreSQL, through deploys, kills, freezes and database restarts, in one run: two minutes
  scenarios  each fault during each activity, in three real tabs, and a table of what happened: half an hour

Without a name: one round of each but the last, and of these, with new seeds:

  npm run simulate, with 50 seeds and with a known bug that it has to catch; the random ones of the unit tests`;

const program = command('npm run soak --', description)
  .addArgument(new Argument('[name]').choices(Object.keys(kinds)))
  .option('--minutes <n>', 'goes on with new seeds until so much time is over, or a round fails', wholeNumber(0), 0)
  .option('--seed <seed>', 'of the first round, the next one has one more (default: drawn, and printed)', parseSeed)
  .option('--only <text>', 'the scenarios with this text in their names', nonEmpty)
  .option('--weeks <n>', 'how long the year is', wholeNumber(), 52)
  .option('--groups <n>', 'how many groups the server has', wholeNumber(), 500)
  .option('--json', 'prints what happened in the year, or at the servers, as one JSON object, and nothing else', false)
  .parse();
const [name = null] = program.processedArgs;
const given = program.opts();
const { minutes, seed: first = drawSeed(), json: asJson } = given;

/** The property-based unit tests that take their seed from `FC_SEED`, and benefit from more cases. */
const randomTests = [
  'test/core/quorum.test.ts',
  'test/encoding',
  'test/group/histories',
  'test/features/rooms',
  'test/toolkit/linearizability',
  'test/transport/wire',
];

/** One round of everything, each in a process of its own. */
async function playAll(seed: number): Promise<void> {
  const npm = (title: string, script: string, options: string): Step => ({
    name: title,
    command: ['npm', 'run', '--silent', script, '--', ...options.split(' ')],
    environment: { FC_SEED: String(seed), CASES: 'all' },
    summary: () => `seed ${seed}`,
  });
  const steps = [
    npm('simulation', 'simulate', `--seeds 50 --from ${seed}`),
    npm('a known bug', 'simulate', `--mutant ${mutants[seed % mutants.length]?.name ?? ''} --from ${seed}`),
    npm('random unit tests', 'unit', randomTests.join(' ')),
    ...Object.keys(kinds)
      .filter((kind) => kind !== 'scenarios')
      .map((kind) => npm(kind, 'soak', `${kind} --seed ${seed}`)),
  ];
  const lines: string[] = [];
  for (const step of steps) lines.push(await runStep(step));
  console.log(`\n${lines.join('\n')}`);
  if (process.exitCode !== undefined) throw new Error('a part of the round has failed');
}

const play = name === null ? playAll : kinds[name];
const end = performance.now() + 60_000 * minutes;
let seed = first;
try {
  do {
    if (!asJson) console.log(`seed ${seed}`);
    await play?.(seed, given);
    seed = (seed + 1) % maxSeed;
  } while (performance.now() < end);
} catch (error) {
  console.error(error);
  console.error(`failed with --seed ${seed}`);
  process.exitCode = 1;
}
// Open connections may keep the Node process alive.
process.exit();
