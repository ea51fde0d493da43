/** The project that release 0.7.0 generated adopts `flotilla release`, and keeps the boards that it has stored. */
import { execFileSync } from 'node:child_process';
import { chmodSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { assert, expect, test, vi } from 'vitest';
import type * as NodeEntry from '../../src/node/index.ts';
import type { BoardMachine } from '../cli/release/tool-project.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { ProjectFolder } from '../vite/releases/project-folder.ts';
import { extract } from './archives.ts';
import { npmIn, unpackProject, updateProject } from './released-project.ts';

const importFile = (path: string): Promise<unknown> => import(pathToFileURL(path).href);
const run = (project: ProjectFolder, ...args: readonly string[]): Promise<string> =>
  npmIn(project.root, 'exec', '--no', '--', ...args);
const add = (id: string, more = {}): object => ({ op: 'add', id, text: id, to: 'doing', before: null, ...more });

/** Builds the project's machine for Node, with the same plugins as its page. */
async function build(project: ProjectFolder): Promise<BoardMachine> {
  await run(project, 'vite', 'build', '--ssr', 'src/board.ts', '--outDir', '.wrangler/edited');
  return ((await importFile(project.at('.wrangler/edited/board.js'))) as { machine: BoardMachine }).machine;
}

/** Runs `npm run deploy` with a Wrangler that only builds. */
function deploy(project: ProjectFolder): void {
  const env = { ...process.env, NODE_ENV: undefined };
  execFileSync('npm', ['run', 'deploy'], { cwd: project.root, env, stdio: 'pipe' });
}

function installStandIns(project: ProjectFolder): void {
  const wrangler = "#!/usr/bin/env node\nrequire('child_process').execSync('npm run build');";
  project.install('wrangler', { version: '4.999.0', type: 'commonjs', bin: { wrangler: 'index.js' } }, wrangler);
  chmodSync(project.at('node_modules/wrangler/index.js'), 0o755);
  symlinkSync('../wrangler/index.js', project.at('node_modules/.bin/wrangler'));
}

test('a project of fece9267 follows the printed edits, deploys an edit, and keeps its boards', async () => {
  vi.stubEnv('CI', 'false');
  const project = new ProjectFolder();
  unpackProject(project.root);
  await updateProject(project.root);

  const stored = temporaryFolder();
  extract('fece9267', 'board.br', stored);

  const edits = await run(project, 'flotilla', 'release', '--adopt', 'src/board.ts');
  project.applyEdits(edits);
  const [, pin = ''] = /^ {3}npm (install .*)/m.exec(edits) ?? [];
  await npmIn(project.root, ...pin.split(' '), '--prefer-offline', '--no-audit', '--no-fund');
  expect(project.read('package.json')).toMatch(/"zod": "\d/);
  expect(project.read('playwright.config.ts')).toContain('vite build --mode test --outDir');
  installStandIns(project);
  deploy(project);
  expect(project.ids()).toHaveLength(1);

  project.edit('src/board.ts', 'limit: 3', 'limit: 1');
  project.edit('src/board.ts', "z.literal('add'),", "z.literal('add'), colour: z.string().optional(),");
  deploy(project);
  expect(project.ids()).toHaveLength(2);

  const machine = await build(project);
  symlinkSync(resolve('node_modules/node-datachannel'), project.at('node_modules/node-datachannel'));
  const today = (await importFile(project.at('node_modules/flotilla/dist/lib/src/node/index.js'))) as typeof NodeEntry;
  const database = await today.LevelDatabase.open(stored);
  const host = await today.openNodeHost({ database, iceServers: [] });
  try {
    const [record] = await host.groups();
    assert(record);
    const group = await host.open(machine, record);
    await group.upgrade();
    await expect(group.propose(add('swim'))).rejects.toThrow('it holds 1 cards');
    await group.propose(add('sail', { to: 'todo', colour: 'red' }));
    const { columns } = (await group.read()).value;
    expect(columns).toMatchObject({ todo: [{ id: 'sail' }], doing: [{ id: 'pack' }, { id: 'cook' }, { id: 'read' }] });
  } finally {
    host.close();
    await database.close();
  }
}, 900_000);
