/** A Vite project with the packed package, in which tests run `flotilla release` and `vite build`. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, assert, beforeAll, expect } from 'vitest';
import { installPackedPackage } from '../../../scripts/shared/packed-package.ts';
import { at } from '../../../scripts/shared/pages.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import type * as Testing from '../../../toolkit/testing/index.ts';
import { type Files, ProjectFolder } from '../../vite/releases/project-folder.ts';

export interface Board {
  readonly columns: Readonly<Record<string, readonly { readonly id: string }[]>>;
}
export type BoardMachine = MachineDefinition<Board, object, unknown>;

export interface Outcome {
  readonly status: number;
  /** Both streams. */
  readonly output: string;
}

export const boardSource = `import { defineMachine, developmentMode } from 'flotilla';
import { z } from 'zod';

const columnIds = ['todo', 'doing'] as const;
type Board = { columns: Record<(typeof columnIds)[number], { id: string }[]> };
export const limit = 3;
const initial: Board = { columns: { todo: [], doing: [] } };

export const machine = developmentMode(
  defineMachine({
    name: 'board',
    initial,
    command: z.object({ id: z.string(), to: z.enum(columnIds) }),
    apply({ columns }, { id, to }) {
      if (columns[to].length >= limit) throw new Error('full');
      return { state: { columns: { ...columns, [to]: [...columns[to], { id }] } }, result: null };
    },
  }),
);
`;

/** A build is a library, which the tests can import. */
export const configSource = `import { releases } from 'flotilla/vite';

export default {
  plugins: [releases('src/board.ts')],
  build: { lib: { entry: 'src/main.js', formats: ['es'], fileName: 'main' }, rolldownOptions: { external: ['flotilla'] } },
};
`;

let installation = '';

/** Packs the package once for the tests of a file. */
export function usePackedPackage(): void {
  beforeAll(async () => {
    installation = mkdtempSync(join(tmpdir(), 'flotilla-release-'));
    await installPackedPackage(installation, []);
  }, 300_000);
  afterAll(() => rmSync(installation, { recursive: true, force: true }));
}

export const packed = (path: string): string => join(installation, 'node_modules/flotilla', path);

export const importTesting = (): Promise<typeof Testing> =>
  import(pathToFileURL(packed('dist/lib/toolkit/testing/index.js')).href) as Promise<typeof Testing>;

export class ToolProject extends ProjectFolder {
  /** Further variables for all commands. */
  readonly env: Record<string, string> = {};
  #builds = 0;

  constructor(files: Files = {}, subfolder?: string) {
    const defaults = {
      'package.json': '{ "type": "module", "scripts": { "deploy": "vite build" } }\n',
      'vite.config.js': configSource,
      'src/board.ts': boardSource,
      'src/main.js': "export { machine } from './board.ts';\n",
    };
    super({ ...defaults, ...files }, subfolder);
    this.link('flotilla', packed(''));
    for (const name of ['vite', 'zod']) this.link(name, at(`node_modules/${name}`));
    this.link('typescript', at('node_modules/typescript7'));
  }

  /** Installs a package as a link to a folder. */
  link(name: string, folder: string): void {
    const path = this.at(`node_modules/${name}`);
    mkdirSync(dirname(path), { recursive: true });
    rmSync(path, { force: true });
    symlinkSync(folder, path, 'junction');
  }

  node(...args: readonly string[]): Promise<Outcome> {
    const env = { PATH: process.env.PATH, HOME: process.env.HOME, NO_COLOR: '1', ...this.env };
    return new Promise((resolve) => {
      execFile(process.execPath, args, { cwd: this.root, env }, (error, stdout, stderr) => {
        resolve({ status: Number(error?.code ?? 0), output: stdout + stderr });
      });
    });
  }

  tool(...args: readonly string[]): Promise<Outcome> {
    return this.node(packed('dist/lib/src/node/cli.js'), 'release', ...args);
  }

  vite(...args: readonly string[]): Promise<Outcome> {
    return this.node('node_modules/vite/bin/vite.js', 'build', ...args);
  }

  /** Runs the tool, which must succeed, and returns its output. */
  async release(...args: readonly string[]): Promise<string> {
    return outputOf(await this.tool(...args), 0);
  }

  /** Runs the tool, which must refuse, and returns its output. */
  async refusal(...args: readonly string[]): Promise<string> {
    return outputOf(await this.tool(...args), 1);
  }

  async refusedBuild(...args: readonly string[]): Promise<string> {
    return outputOf(await this.vite(...args), 1);
  }

  /** Builds the project, and returns the machine of that build. */
  async build(...args: readonly string[]): Promise<BoardMachine> {
    const outDir = `dist/${++this.#builds}`;
    outputOf(await this.vite('--outDir', outDir, ...args), 0);
    const built = (await import(pathToFileURL(this.at(`${outDir}/main.js`)).href)) as { machine: BoardMachine };
    return built.machine;
  }

  /** Releases and builds, as a deployment does. */
  async deploy(): Promise<BoardMachine> {
    await this.release();
    return this.build();
  }

  /** The path of the only stub. */
  get stub(): string {
    const names = readdirSync(this.at('releases/next'));
    expect(names).toHaveLength(1);
    return `releases/next/${names.join()}`;
  }

  /** Finishes the stub, with a new body for `migrate`. */
  finishStub(body = 'return state;', path: string = this.stub): void {
    this.edit(path, /.*TODO.*\n/, '');
    this.edit(path, 'return state;', body);
  }

  addColumn(): void {
    this.edit('src/board.ts', "'doing']", "'doing', 'review']");
    this.edit('src/board.ts', 'doing: [] }', 'doing: [], review: [] }');
  }

  setLimit(limit: number): void {
    this.edit('src/board.ts', /limit = \d+/, `limit = ${limit}`);
  }
}

export function outputOf({ status, output }: Outcome, expected: number): string {
  expect(status, output).toBe(expected);
  return output;
}

export const idOf = ({ version, fingerprint }: BoardMachine): string => `${version}-${fingerprint}`;

export const withReview = 'return { columns: { ...state.columns, review: [] } };';

type Cluster = Testing.VirtualCluster<Board, object, unknown>;

/** A group of two pages in virtual time. */
export class BoardGroup {
  readonly #cluster: Cluster;

  /** Opens a group with cards in the column `doing`. Each letter is a card. */
  static async open(machine: BoardMachine, letters: string): Promise<BoardGroup> {
    const { openCluster } = await importTesting();
    const group = new BoardGroup(await openCluster({ machine, members: 2 }));
    for (const id of letters) await group.add(id, 'doing');
    return group;
  }

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async add(id: string, to: string): Promise<void> {
    const [first] = this.#cluster.members;
    assert(first);
    await first.propose({ id, to });
  }

  /** Reloads both pages with a build, and upgrades as the starter does. Returns their columns, or why they halt. */
  async visit(machine: BoardMachine): Promise<string> {
    const { members } = this.#cluster;
    for (const member of members) {
      await member.reload({ machine }).catch(() => undefined);
      if (member.isOpen) member.group.upgrade({ timeoutMs: Infinity }).catch(() => undefined);
    }
    await this.#cluster.advance(30_000);
    const views = members.map(({ group }) => {
      const columns = Object.values(group.state.columns).map((cards) => cards.map(({ id }) => id).join(''));
      return group.status().member.halted?.code ?? columns.join('/');
    });
    return [...new Set(views)].join(' and ');
  }
}
