/**
 * Checks that each TypeScript code block in the documentation compiles as its own module with strict types. Blocks that
 * are complete programs are also run, here or in other tests.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Code, deployed, reload } from './group/score-machines.ts';
import { Tabs } from './host/tabs.ts';
import { counter } from 'flotilla/machines';
import { createGroup, joinGroup } from 'flotilla/node';
import type { CustomTransport } from 'flotilla/transport';
import { decodeInvite } from '../src/identity/invite.ts';
import type { MachineDefinition } from '../src/machine/machine.ts';
import { refusalReasons } from '../src/identity/refusals.ts';
import { pathsBelow } from '../scripts/shared/paths-below.ts';

/** Globals that a code block may use without importing them: library functions and application placeholders. */
const context = `
import type * as flotilla from 'flotilla';
import type { Lesson as LabLesson } from '../../demo/lessons/lesson.ts';

type Command = string | { readonly op: string; readonly card?: string; readonly to?: string } | { readonly price: number };

declare global {
  const createGroup: typeof flotilla.createGroup;
  const defineMachine: typeof flotilla.defineMachine;
  const joinGroup: typeof flotilla.joinGroup;
  const listGroups: typeof flotilla.listGroups;
  const openFromUrl: typeof flotilla.openFromUrl;
  const openGroup: typeof flotilla.openGroup;
  const openRoom: typeof flotilla.openRoom;
  const trackSync: typeof flotilla.trackSync;
  const formDraft: typeof flotilla.formDraft;
  const showSyncStatus: typeof flotilla.showSyncStatus;
  const explainFailure: typeof flotilla.explainFailure;
  const hooksFor: typeof import('flotilla/react').hooksFor;
  const useOpenGroup: typeof import('flotilla/react').useOpenGroup;
  const expect: typeof import('vitest').expect;
  type Lesson = LabLesson;

  const machine: flotilla.MachineDefinition<number, Command, unknown>;
  const room: flotilla.RoomOptions<number, Command, unknown>;
  let group: flotilla.Group<number, Command, unknown>;
  const openCluster: typeof import('flotilla/testing').openCluster;
  const openFreshPlace: Parameters<typeof import('flotilla/testing').storageAcceptance>[0];
  const seats: flotilla.MachineDefinition<unknown, unknown, unknown>;
  const commands: readonly unknown[];
  const shoppingList: flotilla.MachineDefinition<readonly string[], string, number>;
  const [chosen, wrong]: flotilla.RoomGroup[];
  const id: flotilla.GroupId;
  const user: flotilla.PersonId;
  const [invite, page, card, to]: string[];
  function show(...values: unknown[]): void;
  function draw(people: readonly { readonly name: string; readonly x: number; readonly y: number }[]): void;
  function fetchPrice(options: { readonly signal: AbortSignal }): Promise<number>;
  function pause(milliseconds: number, options: { readonly signal: AbortSignal }): Promise<void>;
}
`;

/** What the blocks of the guide to the sync status may use, unless they declare it. They share a list of guests. */
const guestList = {
  machine: "import('flotilla').MachineDefinition<readonly Guest[], Guest, string>",
  group: "import('flotilla').Group<readonly Guest[], Guest, string>",
  sync: "import('flotilla').SyncTracker<Guest, string>",
  options: '{ machine: typeof machine }',
  form: 'HTMLFormElement',
  input: 'HTMLInputElement',
  list: 'HTMLElement',
  button: 'HTMLElement',
  element: 'HTMLElement',
  ownVersion: 'string',
  showBeside: '(field: string, message: string) => void',
  showBelowForm: '(message: string) => void',
  GuestList: '(props: { group: unknown }) => null',
  GuestForm: '(props: { submit: (guest: Guest) => unknown }) => null',
};

/** The same for the guide to forms, whose blocks share bookings. */
const bookings = {
  group: 'AppGroup',
  initial: 'Booking',
  edit: '(command: Booking) => Booking',
  form: 'HTMLFormElement',
  dialog: 'HTMLDialogElement',
  useEffect: "typeof import('react').useEffect",
  useSyncExternalStore: "typeof import('react').useSyncExternalStore",
  useForm: "typeof import('react-hook-form').useForm",
};
const bookingTypes = `type Booking = { court: string; note: string };
  type AppGroup = import('flotilla').Group<Record<string, Booking>, Booking & { id: string; op?: string }, null>;`;

function placeholdersOf({ name, code }: Block): string {
  const declare = (constants: Record<string, string>): string =>
    Object.entries(constants)
      .filter(([constant]) => !code.includes(`const ${constant} `))
      .map(([constant, type]) => `declare const ${constant}: ${type};`)
      .join(' ');
  const hasGuests = name.includes('sync-status') || (name.includes('forms.md') && code.includes('guests'));
  if (hasGuests) return `interface Guest { id: string; name: string } ${declare(guestList)}`;
  if (name.includes('forms.md')) return `${bookingTypes} ${declare(bookings)}`;
  if (name.includes('personal-links.md')) return declare({ element: 'HTMLElement' });
  return '';
}

/** The output directory. It is inside the repository, so that the compiler resolves its packages. */
const folder = 'dist/documentation';

interface Block {
  /** The location of the block, as `page:line`. */
  readonly name: string;
  readonly language: string;
  readonly code: string;
}

const pages = ['.', 'docs', 'examples', 'templates']
  .flatMap((directory) =>
    (directory === '.' ? readdirSync(directory) : pathsBelow(directory)).map((name) => `${directory}/${name}`),
  )
  .filter((path) => path.endsWith('.md') && !path.includes('node_modules'))
  // Its blocks form one project, which e2e/auction.spec.ts type-checks and runs.
  .filter((path) => path !== 'docs/server/full-stack.md');

const blocks: readonly Block[] = pages.flatMap((page) => {
  const text = readFileSync(page, 'utf8');
  return [...text.matchAll(/^( *)```(\w*).*\n([\s\S]*?)^ *```$/gm)].map(({ index, 2: language = '', 3: code = '' }) => {
    const line = text.slice(0, index).split('\n').length;
    return { name: `${page}:${line}`, language, code };
  });
});

const fileOf = ({ name, language }: Block): string => `${folder}/${name.replaceAll(/\W+/g, '-')}.${language}`;

/** Returns the path of the runnable copy of a block, which keeps its exports. The compiler skips this dotfile. */
const runnableOf = (block: Block): string => fileOf(block).replace(`${folder}/`, `${folder}/.`);

const compilerOptions = {
  noUncheckedIndexedAccess: false,
  noUnusedLocals: false,
  noUnusedParameters: false,
  useUnknownInCatchVariables: false,
};
const files = {
  'context.d.ts': context,
  // Angular is not a dependency, so its guide is checked only for its use of Flotilla.
  'angular.d.ts': `declare module '@angular/core' {
    export function Injectable(options: { providedIn: 'root' }): (target: unknown, context?: unknown) => void;
    export function inject<T>(token: new () => T): T;
    export function signal<T>(initial: T): { (): T; set(value: T): void };
    export class NgZone { run<T>(action: () => T): T; runOutsideAngular<T>(action: () => T): T }
  }`,
  // The starter is a project of its own, so its chaos test is checked against the types of its helpers.
  'board.ts': `import type { Locator, Page } from 'playwright';
    import type { MachineDefinition } from 'flotilla';
    import type { OpenCluster, OpenedCluster } from 'flotilla/playwright';
    type Board = { columns: { doing: unknown[] } };
    export declare const machine: MachineDefinition<Board, object, object>;
    export declare function openBoard(cluster: OpenCluster): Promise<OpenedCluster<Board, object, object, 3>>;
    export declare function addCard(page: Page, text: string): Promise<void>;
    export declare function doing(page: Page): Locator;`,
  'render.ts': 'export {};',
  'options.ts': 'export declare const options: { machine: typeof machine; signaling: string };',
  'poker.ts': "export * from '../../examples/planning-poker/poker.ts';",
  'shopping-list.ts': "export { list as shoppingList } from '../../examples/shopping-list/list.ts';",
  'tsconfig.json': JSON.stringify({ extends: '../../tsconfig.json', compilerOptions, include: ['.'], exclude: [] }),
};
rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
for (const [name, text] of Object.entries(files)) writeFileSync(`${folder}/${name}`, text);
for (const block of blocks.filter(({ language }) => /^tsx?$/.test(language))) {
  // `export` is stripped, because exported declarations would need explicit type annotations.
  const plain = block.code.replaceAll(/^export (?!default)/gm, '').replace(/^export default {/m, 'void {');
  writeFileSync(fileOf(block), `${placeholdersOf(block)}${plain}\nexport {};\n`);
  writeFileSync(runnableOf(block), block.code);
}

test('every TypeScript code block in the documentation compiles', () => {
  const compiler = ['node_modules/typescript7/bin/tsc', '-p', folder, '--pretty', 'false'];
  const { stdout } = spawnSync(process.execPath, compiler, { encoding: 'utf8' });
  expect(stdout).toBe('');
});

test('JavaScript, HTML and framework code blocks appear only on the pages that browser tests cover', () => {
  const others = blocks.filter(({ language }) => ['js', 'jsx', 'html', 'svelte', 'vue'].includes(language));
  // e2e/example.ts and tutorial.spec.ts run these blocks; docs/teaching/visualizer.md has only an iframe tag. Examples
  // have their own tests.
  const known = [
    './README.md',
    'docs/guides/rooms.md',
    'docs/guides/routing.md',
    'docs/guides/several-lists.md', // run by several-lists.spec.ts
    'docs/guides/tutorial.md',
    'docs/guides/vite.md',
    'docs/guides/vue-and-svelte.md',
    'docs/raft/three-servers.md', // run by three-servers.real.test.ts
    'docs/teaching/visualizer.md',
  ];
  const pages = new Set(
    others.map(({ name }) => name.split(':')[0] ?? '').filter((page) => !page.startsWith('examples/')),
  );
  expect([...pages].toSorted()).toEqual(known);
});

test('the shell in the guide to Vite is that of the templates, which browser tests run', () => {
  const shells = blocks.filter(({ name, language }) => name.includes('vite.md') && language === 'html');
  const page = readFileSync('templates/shared/index.html', 'utf8').replaceAll(/^ +/gm, '');
  expect(shells.map(({ code }) => page.includes(code))).toEqual([true]);
});

/** Imports the code block of `page` that contains `words`. */
const run = async (page: string, words: string): Promise<unknown> => {
  const block = blocks.find(({ name, code }) => name.includes(page) && code.includes(words));
  if (block === undefined) throw new Error(`${page} has no code with ${words}`);
  return import(/* @vite-ignore */ resolve(runnableOf(block)));
};

// This block defines a test, so it is imported at the top level.
await run('testing.md', 'two of five are cut off');

test.each([
  ['linearizability.md', 'const counter: Model'],
  ['state-machines.md', "name: 'seats'"],
  ['large-state.md', 'new Table'],
  ['persistent-machines.md', 'class Tape'],
  ['simulation.md', 'new SimulatedCluster'],
  ['recipes.md', 'const hashOf'],
  ['custom-storage.md', 'const values = new Map'],
  ['custom-transport.md', 'function transportOn'],
])('the code block in %s that contains "%s" runs', async (page, words) => {
  await expect(run(page, words)).resolves.toBeDefined();
});

test('the example of manual versions accepts commands of both versions, before and after the upgrade', async () => {
  const { scoreV1, score } = (await run('manual-versions.md', 'scoreV1')) as Record<'scoreV1' | 'score', Code>;
  const groups = await deployed({ a: scoreV1, b: scoreV1, c: score }, { original: scoreV1, outbox: true });
  const upgrade = groups.group('c').upgrade({ timeoutMs: Infinity });
  expect(await groups.value(groups.group('c').propose({ add: 1 }))).toBe(1);
  expect(await groups.value(groups.group('a').propose(2))).toBe(3);
  groups.refuses = ({ kind, from }) => kind === 'Propose' && from === 'b';
  await groups.error(groups.group('b').propose(4, { timeoutMs: 500 }));
  reload(groups, 'b', score);
  await groups.value(upgrade);
  groups.refuses = () => false;
  expect(await groups.value(groups.group('b').propose({ add: 8 }))).toBe(15);
  expect(groups.group('b').state).toEqual({ points: 15 });
});

test('the counter in the guide to persistent machines resumes from its file, and is rebuilt without it', async () => {
  const { counterIn } = (await run('persistent-machines.md', 'class Counter')) as {
    counterIn: (directory: string) => MachineDefinition<number, Uint8Array, Uint8Array>;
  };
  const directory = `${folder}/counter`;
  mkdirSync(directory);
  const tabs = new Tabs();
  const machine = counterIn(directory);
  let host = tabs.open(0);
  let group = await tabs.opened(host.create(machine, null));
  const { invite } = group;
  for (const expected of [3, 6, 9]) {
    await tabs.outcome(group.propose(new Uint8Array(3)));
    host.close();
    const [file, ...others] = readdirSync(directory);
    expect([file, others]).toEqual([expect.stringMatching(/\.counter$/), []]);
    if (expected === 6) rmSync(`${directory}/${file}`);
    host = tabs.open(0);
    group = await tabs.opened(host.join(machine, decodeInvite(invite)));
    expect(group.state).toBe(expected);
  }
  host.close();
});

test('the broker example connects members through one topic that echoes every message', async () => {
  const { brokerTransport } = (await run('custom-transport.md', 'function brokerTransport')) as {
    brokerTransport: (topic: object) => CustomTransport;
  };
  const listeners: ((message: Uint8Array) => void)[] = [];
  const topic = {
    publish(message: Uint8Array) {
      for (const listener of listeners) setImmediate(listener, message.slice());
    },
    subscribe: (listener: (message: Uint8Array) => void) => listeners.push(listener),
  };
  const options = { machine: counter(), storage: 'memory' } as const;
  const first = await createGroup({ ...options, transport: brokerTransport(topic) });
  onTestFinished(() => first.close());
  const second = await joinGroup({ ...options, transport: brokerTransport(topic), invite: first.invite });
  onTestFinished(() => second.close());
  await second.propose({ add: 2 });
  expect((await first.read()).value).toBe(2);
});

test('the simulator finds the nondeterminism in the raffle example of simulation.md', async () => {
  await expect(run('simulation.md', 'raffle')).rejects.toThrow(
    'reached a different state than the first member that applied it',
  );
});

test('every CLI option and npm script used in a documentation code block exists', () => {
  const known = new Set(
    readFileSync('docs/api.txt', 'utf8')
      .split('\n')
      .map((line) => line.replace(/ [<[].*/, '')),
  );
  const used = blocks.flatMap(({ language, code }) => {
    if (!['sh', 'ini', 'dockerfile', ''].includes(language)) return [];
    const lines = code.replaceAll(/\\\n|"?, "/g, ' ').split('\n');
    return lines.flatMap((line) => {
      const [, command = '', rest = ''] =
        /\b(flotilla(?:-signaling| create| serve| member| inspect)) (.*)/.exec(line) ?? [];
      return [...rest.matchAll(/--[a-z-]+/g)].map(([option]) => `${command} ${option}`);
    });
  });
  expect(used.length).toBeGreaterThan(15);
  expect(used.filter((option) => !known.has(option) && !option.endsWith(' --help'))).toEqual([]);
  const missing = blocks.flatMap(({ name, code }) => {
    // The README of an example also runs the example's own scripts.
    const folders = ['.', /^examples\/[^/]+(?=\/)/.exec(name)?.[0] ?? '.'];
    // A block that creates the starter also runs the starter's scripts.
    if (/flotilla create \S+$/m.test(code)) folders.push('examples/board');
    if (name.startsWith('templates/') || (code.includes(' --template ') && code.includes('flotilla create')))
      folders.push('templates/shared');
    const manifests = folders.map((each) => `${each}/package.json`).filter((path) => existsSync(path));
    const scripts = manifests.flatMap((path) =>
      Object.keys((JSON.parse(readFileSync(path, 'utf8')) as { readonly scripts?: object }).scripts ?? {}),
    );
    return [...code.matchAll(/\bnpm run (\w+)/g)]
      .filter(([, script = '']) => !scripts.includes(script))
      .map(([run]) => run);
  });
  expect(missing).toEqual([]);
});

test('the security page explains every refusal reason', () => {
  const page = readFileSync('docs/guides/security.md', 'utf8');
  expect(refusalReasons.filter((reason) => !page.includes(`| \`${reason}\``))).toEqual([]);
});

test('the WebSocket adapter in the custom transport guide is that of the tested example', () => {
  const { code } = blocks.find((block) => block.code.includes('function addSocket')) ?? {};
  expect(code).toBe(readFileSync('examples/custom-transport/socket-channel.ts', 'utf8'));
});
