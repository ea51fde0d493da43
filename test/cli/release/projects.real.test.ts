/** `flotilla release` in projects that differ from the starter. Some of these tests need the npm registry. */
import { readdirSync, renameSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { expect, test, vi } from 'vitest';
import { npmIn } from '../../released/released-project.ts';
import { ProjectFolder } from '../../vite/releases/project-folder.ts';
import { BoardGroup, boardSource, configSource, idOf, ToolProject, usePackedPackage } from './tool-project.ts';

vi.setConfig({ testTimeout: 600_000 });
usePackedPackage();

const importingLimit = (specifier: string): string =>
  boardSource.replace('export const limit = 3;', `import { limit } from '${specifier}';`);

/** Installs packages from the registry in a folder of their own. */
async function download(...specs: readonly string[]): Promise<ProjectFolder> {
  const folder = new ProjectFolder({ 'package.json': '{}' });
  await npmIn(folder.root, 'install', '--prefer-offline', '--no-audit', '--no-fund', '--legacy-peer-deps', ...specs);
  return folder;
}

/** Reaches its limit through an alias of Vite, one of a plugin, an import without an extension, and a JSON file. */
const aliased = {
  'vite.config.js': configSource.replace(
    'plugins: [',
    "resolve: { alias: { '@': process.cwd() + '/src' } }, plugins: [{ name: 'tilde', resolveId: (id) => id === '~limit' ? process.cwd() + '/src/limit/index.ts' : null }, ",
  ),
  'src/board.ts': importingLimit('@/shared'),
  'src/shared.ts': "export { limit } from '~limit';",
  'src/limit/index.ts': "import data from './data.json'; export const limit: number = data.limit;",
  'src/limit/data.json': '{ "limit": 3 }',
};

test.each(['8.4.0', 'latest'])('Vite %s gives the same fingerprint, through aliases and JSON', async (version) => {
  const project = new ToolProject(aliased);
  const early = await project.build();
  project.link('vite', (await download(`vite@${version}`)).at('node_modules/vite'));
  expect(idOf(await project.build())).toBe(idOf(early));
  const first = await project.deploy();
  expect(idOf(first)).toBe(idOf(early));

  const group = await BoardGroup.open(first, 'abc');
  project.write({ 'src/limit/data.json': '{ "limit": 1 }' });
  expect(await project.refusedBuild()).toContain('have changed');
  expect(await group.visit(await project.deploy())).toBe('/abc');
  await expect(group.add('d', 'doing')).rejects.toThrow('full');
});

test('a Web Worker, and code beside the machine, get the released machine too', async () => {
  const project = new ToolProject({
    'src/board.ts': `${boardSource}export const options = { machine };`,
    'src/worker.js': "import { machine } from './board.ts'; postMessage(machine.name);",
    'src/main.js': `import { options } from './board.ts'; export const { machine } = options;
      export const start = () => new Worker(new URL('./worker.js', import.meta.url), { type: 'module' });`,
  });
  const machine = await project.deploy();
  expect(project.ids()).toEqual([idOf(machine)]);
  const [worker] = readdirSync(project.at('dist/1/assets'));
  expect(project.read(`dist/1/assets/${worker}`)).toContain(machine.fingerprint);
});

test('a workspace package is frozen, a moved file makes no release, and a shallow clone says what it lacks', async () => {
  const project = new ToolProject(
    {
      'src/board.ts': importingLimit('@team/limits'),
      '../limits/package.json': '{ "name": "@team/limits", "version": "0.0.0", "main": "limits.ts" }',
      '../limits/limits.ts': 'export const limit: number = 3;',
    },
    'app',
  );
  project.link('@team/limits', project.at('../limits'));
  project.git('init', '..');
  const group = await BoardGroup.open(await project.deploy(), 'abc');
  project.commit();
  project.edit('../limits/limits.ts', '3', '1');
  expect(await group.visit(await project.deploy())).toBe('/abc');
  project.commit();

  renameSync(project.at('src/board.ts'), project.at('src/rules.ts'));
  expect(await project.refusedBuild()).toContain('src/board.ts does not exist');
  for (const file of ['vite.config.js', 'src/main.js']) project.edit(file, 'board.ts', 'rules.ts');
  expect(await project.release()).toMatch(/^src\/rules\.ts is released as 1002-\w+\.\n$/);

  project.git('clone', '--depth=1', '--bare', pathToFileURL(project.at('..')).href, '../shallow');
  project.remove('../.git');
  renameSync(project.at('../shallow'), project.at('../.git'));
  project.git('config', 'core.bare', 'false');
  expect(await project.release()).toContain('because this clone is shallow');
});

test('each machine has its own folder', async () => {
  const project = new ToolProject({
    'src/board.ts': `${boardSource}export const tally = counter();\nimport { counter } from 'flotilla/machines';`,
  });
  project.edit('vite.config.js', 'plugins: [', "plugins: [releases('src/board.ts', { export: 'tally' }), ");
  expect(await project.refusal()).toContain('Two machines share a folder');
  project.edit('vite.config.js', "'tally'", "'tally', folder: 'tally-releases'");
  project.write({ 'src/main.js': "export { machine } from './board.ts';" });
  expect(project.ids('releases')).toEqual([]);
  const machine = await project.deploy();
  expect(project.ids('releases')).toEqual([idOf(machine)]);
  expect(project.ids('tally-releases')).toEqual([expect.not.stringContaining(idOf(machine))]);
});

test("a folder of the same name keeps the developer's own index", async () => {
  const project = new ToolProject({ 'releases/index.ts': 'export const notes = [];' });
  await project.build();
  expect(await project.refusal()).toContain('releases/index.ts is not a generated file');
  expect(project.snapshot('releases')).toEqual({ 'releases/index.ts': 'export const notes = [];' });
});

const listSource = `import { defineMachine, developmentMode } from 'flotilla';
import { v1 } from './v1.js';
export const board = developmentMode(defineMachine({
  ...v1, version: 2, previous: defineMachine(v1),
  migrate: ({ columns }) => ({ columns: { ...columns, todo: [{ id: 'm' }] } }),
}));
`;
const javaScriptFiles = {
  'vite.config.js': configSource
    .replace("releases('src/board.ts')", 'flotilla()')
    .replace('{ releases }', '{ flotilla }'),
  'src/board.js': listSource,
  'src/v1.js': `export const v1 = { name: 'board', initial: { columns: { todo: [], doing: [] } },
    apply: ({ columns }, { id, to }) => ({ state: { columns: { ...columns, [to]: [...columns[to], { id }] } } }) };`,
  'src/main.js': "export { board as machine } from './board.js';",
};

test('a JavaScript project with a handwritten chain adopts the tool, and its backend checks without Vite', async () => {
  const project = new ToolProject(javaScriptFiles);
  const deployed = await project.build();
  expect(deployed).toMatchObject({ version: 2 });
  const group = await BoardGroup.open(deployed, 'abc');
  expect(await project.refusal()).toContain('--adopt');

  const edits = await project.release('--adopt', 'src/board.js');
  expect(edits).toContain('Not checked, because the rules are JavaScript');
  expect(await project.refusedBuild()).toContain('This build would ignore releases');
  project.applyEdits(edits);
  expect(project.read('package.json')).toContain('"flotilla release && vite build"');
  // Until the rules change, the pages run what they ran before.
  expect((await project.deploy()).fingerprint).toBeUndefined();

  project.edit('src/v1.js', 'doing: [] }', 'doing: [], review: [] }');
  expect(await project.refusal('--adopt')).toContain('only one machine can be adopted');
  expect(await project.refusal()).toMatch(/from-2-\w+\.js:\n {2}- state\.columns\.review/);
  project.finishStub('return { columns: { ...state.columns, review: [] } };');
  expect(await project.release()).toContain('Not checked');
  const released = await project.build();
  expect(await group.visit(released)).toBe('/abc/');

  for (const path of ['src', 'node_modules/vite', 'node_modules/typescript']) project.remove(path);
  project.env.NODE_ENV = 'development';
  project.write({ 'server.js': "import { board } from './releases/index.js'; console.log(board.fingerprint);" });
  expect((await project.node('server.js')).output).toBe(`${released.fingerprint}\n`);
  await project.release('--check-folder', 'releases');
  project.edit(`releases/${idOf(released)}/v1.js`, 'review', 'later');
  expect(await project.refusal('--check-folder', 'releases')).toContain('was edited');
});

test('a forgotten adoption halts the old groups, and a late one joins them', async () => {
  const project = new ToolProject({ 'vite.config.js': configSource.replace("releases('src/board.ts')", '') });
  const old = await BoardGroup.open(await project.build(), 'abc');
  project.write({ 'vite.config.js': configSource });
  project.setLimit(1);
  const forgetful = await project.deploy();
  const young = await BoardGroup.open(forgetful, 'x');
  expect(await old.visit(forgetful)).toBe('UPGRADE_REQUIRED');

  project.setLimit(3);
  expect(await project.release('--adopt')).toContain('Now restore your current source');
  project.setLimit(1);
  const joined = await project.deploy();
  expect([await old.visit(joined), await young.visit(joined)]).toEqual(['/abc', '/x']);
});

let firstId: string | undefined;

test.each([
  ['npm', ['npm'], ['install', '-E']],
  ['pnpm', ['npm', 'exec', '--yes', '--', 'pnpm@12.32.0'], ['add', '-E']],
])('%s follows the advice after an update of a package, and of its dependency', async (name, [, ...manager], add) => {
  // The advice is for a developer's computer. In CI, pnpm refuses to change its lockfile.
  vi.stubEnv('CI', 'false');
  // The packages are installed above the project, where they leave its links alone.
  const source = importingLimit('./limit.js');
  const project = new ToolProject({
    '../package.json': '{}',
    'src/board.ts': source,
    'src/limit.js': "import ms from 'humanize-ms'; export const limit = ms('3ms');",
  });
  const install = (...args: readonly string[]): Promise<string> => npmIn(project.at('..'), ...manager, ...args);
  const override = (line: string): void => {
    if (name === 'pnpm') {
      project.write({ '../pnpm-workspace.yaml': line });
      return;
    }
    const manifest = JSON.parse(project.read('../package.json')) as object;
    project.write({ '../package.json': JSON.stringify({ ...manifest, ...(JSON.parse(`{${line}}`) as object) }) });
  };
  const addOverrides = async (): Promise<void> => {
    const [, file, line = ''] = /add this to (\S+),.*\n +(.*)/.exec(await project.refusedBuild()) ?? [];
    expect(file).toBe(name === 'npm' ? 'package.json' : 'pnpm-workspace.yaml');
    override(line);
    await install('install');
  };
  const pin = (ms: string): void => override(`"overrides": { "ms": "${ms}" }`);
  pin('2.1.2');
  await install(...add, 'humanize-ms@1.2.0');
  const first = await project.deploy();
  expect(idOf(first), 'the same with each package manager').toBe((firstId ??= idOf(first)));

  pin('2.1.3');
  await install('update');
  await addOverrides();
  expect(idOf(await project.build())).toBe(idOf(first));

  await install(...add, 'humanize-ms@1.2.1');
  const [, command = ''] = /beside the new one: \w+ (.*)/.exec(await project.refusal()) ?? [];
  await install(...command.split(' '));
  // npm's overrides follow the name under which a package is installed.
  if (name === 'npm') await addOverrides();
  const group = await BoardGroup.open(first, 'abc');
  const second = await project.deploy();
  expect(second.version).toBe(1002);
  expect(project.read(`releases/${idOf(first)}/limit.js`)).toContain("'humanize-ms-1.2.0'");
  expect(await group.visit(second)).toBe('/abc');
});
