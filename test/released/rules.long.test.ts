/** The logs and snapshots of 1.0.0-rc.2 replay to the states that it has shown. README.md describes the groups. */
import { openAsBlob } from 'node:fs';
import { join } from 'node:path';
import { build } from 'vite';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine, type MachineDefinition, Table } from '../../src/index.ts';
import { lock, lockOf } from '../../src/machines/index.ts';
import { importStore, LevelDatabase, openNodeHost } from '../../src/node/index.ts';
import { releases } from '../../src/vite/index.ts';
import { at } from '../../scripts/shared/pages.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { ProjectFolder } from '../vite/releases/project-folder.ts';
import { extract, madeBy } from './archives.ts';
import {
  asJson,
  type BookingCommand,
  bookingRules,
  type Bookings,
  nameRules,
  recordedZone,
  stampRules,
} from './bookings.ts';

type BookingMachine = MachineDefinition<Bookings, BookingCommand, null>;

const states = (madeBy('fbf8df9a') as { readonly rules: Readonly<Record<string, unknown>> }).rules;
const bookings = (options = {}): BookingMachine => defineMachine({ ...bookingRules(Table), ...options });
const friday = { op: 'book', note: 'Today', at: '2030-06-14T20:00-07:00' } as const;

beforeEach(() => {
  vi.stubEnv('TZ', recordedZone);
  onTestFinished(() => void vi.unstubAllEnvs());
});

function unpack(path: string): string {
  const folder = temporaryFolder();
  extract('fbf8df9a', 'rules.br', folder);
  return join(folder, path);
}

/** Opens the only group of a database, once it has applied its log. */
async function open<State, Command, Result>(directory: string, machine: MachineDefinition<State, Command, Result>) {
  const database = await LevelDatabase.open(directory);
  const host = await openNodeHost({ database });
  async function close(): Promise<void> {
    host.close();
    await database.close();
  }
  onTestFinished(close);
  const [record = expect.fail('no group')] = await host.groups();
  const group = await host.open(machine, record);
  await group.barrier();
  expect(group.status().member.halted).toBeNull();
  return { group, close };
}

/** Compares a stored group with its recorded state, writes to it, and compares the result with a further replay. */
async function continued<State, Command, Result>(
  name: string,
  machine: MachineDefinition<State, Command, Result>,
  command: Command,
): Promise<State> {
  const directory = unpack(name);
  const { group, close } = await open(directory, machine);
  expect(asJson(group.state)).toEqual(states[name] ?? expect.fail(name));
  expect(group.status().member.replayDifference).toBeUndefined();
  await group.upgrade();
  await group.propose(command);
  const written = asJson(group.state);
  await close();
  const { state } = (await open(directory, machine)).group;
  expect(asJson(state)).toEqual(written);
  return state;
}

/** Builds the recorded project, which has two frozen releases, with today's plugin and library. */
async function buildReleases(): Promise<BookingMachine> {
  const project = new ProjectFolder();
  extract('fbf8df9a', 'rules.br', project.root);
  const root = project.at('project');
  await build({
    root,
    configFile: false,
    logLevel: 'silent',
    plugins: [releases('src/rules.ts')],
    build: {
      lib: { entry: 'src/main.js', formats: ['es'], fileName: 'main' },
      rolldownOptions: { external: ['flotilla'] },
    },
  });
  project.edit('project/dist/main.js', /from "flotilla"/g, `from ${JSON.stringify(at('src/index.ts'))}`);
  return ((await import(join(root, 'dist/main.js'))) as { readonly machine: BookingMachine }).machine;
}

describe.each(['log', 'snapshot'])('from a %s', (kind) => {
  test.each([
    ['bookings', () => Promise.resolve(bookings())],
    ['releases', buildReleases],
  ])('the %s keep their days, lots, bytes and copies', async (name, machineOf) => {
    const state = await continued(`${name}/${kind}`, await machineOf(), friday);
    expect(state.bookings.slice(3)).toMatchObject([{ note: 'Today', day: 5, hour: 20 }]);
  });

  test('an export of the bookings has the same state', async () => {
    const directory = temporaryFolder();
    const database = await LevelDatabase.open(directory);
    await importStore(database, await openAsBlob(unpack(`bookings/${kind}.flotilla`)), 'group');
    await database.close();
    expect(asJson((await open(directory, bookings())).group.state)).toEqual(states[`bookings/${kind}`]);
  });

  // Otherwise the comparisons above would prove nothing about the way in which stored commands run.
  test.each([
    ['pinned', { pinned: true }, { reminder: {} }],
    [
      'in UTC',
      { pinned: true, utc: true },
      { bookings: expect.arrayContaining([expect.objectContaining({ note: 'Saturday in winter' })]) as unknown },
    ],
  ])('the bookings would have another state if they ran %s', async (_, options, difference) => {
    const { group } = await open(unpack(`bookings/${kind}`), bookings(options));
    expect(asJson(group.state)).toEqual(expect.objectContaining(difference));
  });

  test('a command that reads the clock gets the present time, and its group goes on', async () => {
    const [first] = states[`stamps/${kind}`] as readonly unknown[];
    const start = Date.now();
    const { group } = await open(unpack(`stamps/${kind}`), defineMachine(stampRules));
    await group.propose('today');
    const now: unknown = expect.toSatisfy((time: number) => time >= start);
    expect(group.state).toEqual([
      kind === 'log' ? ['first', now] : first,
      ['second', now],
      ['today', expect.any(Number)],
    ]);
  });

  test('a lock keeps its holder, its token and its waiters', async () => {
    const state = await continued(`lock/${kind}`, lock(), { op: 'release', name: 'export', token: 3 });
    expect(lockOf(state, 'export')).toMatchObject({ owner: 'dee', token: 4, queue: [{ ttlMs: 30_000 }] });
  });
});

test.each(['log', 'snapshot', 'not upgraded', 'created'])(
  'version 2 without `previous` keeps its names: %s',
  async (kind) => {
    const name = `names/${kind}`;
    const state = await continued(name, defineMachine({ ...nameRules, version: 2 }), 'Eve');
    expect(state).toEqual([...(states[name] as readonly string[]), 'EVE']);
  },
);
