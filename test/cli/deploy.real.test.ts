/**
 * Runs `flotilla deploy` under real package managers. Nothing is published: its `npx` is a script that prints
 * its arguments.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { pluginName } from '../../src/vite/releases/settings.ts';
import { compileCommand } from '../compiled-command.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { type Files, ProjectFolder } from '../vite/releases/project-folder.ts';

const managers = {
  npm11: ['npm@11.21.3', 'bin/npm-cli.js'],
  npm12: ['npm@12.2.3', 'bin/npm-cli.js'],
  pnpm12: ['pnpm@12.32.0', 'bin/pnpm.mjs'],
  yarn1: ['yarn@1.22.22', 'bin/yarn.js'],
} as const;

const tools = mkdtempSync(join(tmpdir(), 'flotilla-managers-'));
beforeAll(() => {
  const packages = Object.entries(managers).map(([alias, [name]]) => `${alias}@npm:${name}`);
  execFileSync('npm', ['install', '--prefix', tools, '--prefer-offline', '--no-bin-links', '--silent', ...packages]);
}, 300_000);
afterAll(() => rmSync(tools, { recursive: true, force: true }));

const flotilla = resolve(await compileCommand('toolkit/bin/cli.ts'));
const wranglerWithBuild = '{ "build": { "command": "npm run build" } }';

interface Setup {
  /** The content of the user's `.npmrc`. */
  readonly npmrc?: string;
  readonly variables?: Readonly<Record<string, string>>;
}

/** Creates a project, and returns a function that runs a command. That returns Wrangler's arguments, or the refusal. */
function projectWith(manager: keyof typeof managers, { npmrc = '', variables }: Setup = {}): (line: string) => string {
  const cwd = temporaryFolder();
  const cli = join(tools, 'node_modules', manager, managers[manager][1]);
  const scripts = { deploy: 'flotilla deploy', outer: `node "${cli}" run deploy` };
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ type: 'module', scripts }));
  writeFileSync(join(cwd, 'wrangler.json'), wranglerWithBuild);
  const bin = join(cwd, 'node_modules/.bin');
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, 'npx'), '#!/bin/sh\nshift\necho "$*" | sed "s/^-- //; s/^wrangler@4/wrangler/"\n', {
    mode: 0o755,
  });
  writeFileSync(join(bin, 'flotilla'), `#!/bin/sh\necho started\nexec node "${flotilla}" "$@"\n`, {
    mode: 0o755,
  });
  const HOME = temporaryFolder();
  writeFileSync(join(HOME, '.npmrc'), `update-notifier=false\noffline=true\n${npmrc}`);
  const env = { HOME, PATH: `${bin}:${process.env.PATH}`, ...variables };
  return (line) => {
    const options = { cwd, env, encoding: 'utf8' } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, [cli, ...line.split(' ')], options);
    const called = /^wrangler .*/m.exec(stdout)?.[0];
    if (called !== undefined) return called;
    // npm 12 itself refuses an option that it does not know, and starts no script.
    const isRefusedByNpm = manager === 'npm12' && !/^started$/m.test(stdout);
    return status !== 0 && (isRefusedByNpm || stderr.includes('Nothing was deployed')) ? 'refused' : stderr;
  };
}

describe.each(['npm11', 'npm12'] as const)('%s', (npm) => {
  test.each([
    ['that npm knows', ['--dry-run', '--dry-run=false', '--tag v1', '--tag=latest', '--message hello', '--force']],
    ['that npm does not know', ['--name=staging', '--env staging', '--env=', '--minify', '--no-bundle', '--dryrun']],
    ['that npm expands', ['--dry', '-n', '-d', '-e staging', '-c=other.json']],
    ['beside others', ['--dry-run -- --minify', '--silent --minify', '--name silent', '--tag silent']],
  ])('refuses options %s', (_, options) => {
    const run = projectWith(npm);
    for (const option of options) expect(run(`run deploy ${option}`), option).toBe('refused');
    expect(run('run deploy')).toBe('wrangler deploy');
  });

  test('refuses options before the script, and those of an outer script', () => {
    const run = projectWith(npm);
    for (const line of ['-e staging run deploy', 'run-script -n deploy', 'run outer --dry-run', 'run outer --name=x'])
      expect(run(line), line).toBe('refused');
    expect(run('run outer')).toBe('wrangler deploy');
  });

  test('passes on what follows --, and allows the options that select the project or silence npm', () => {
    const run = projectWith(npm);
    expect(run('run deploy -- --dry-run -e staging')).toBe('wrangler deploy --dry-run -e staging');
    expect(run('-s --prefix . run deploy --if-present')).toBe('wrangler deploy');
  });

  test('runs without a script, and refuses the options that `npm exec` keeps', () => {
    const run = projectWith(npm);
    expect(run('exec --no -- flotilla deploy -e staging')).toBe('wrangler deploy -e staging');
    expect(run('exec flotilla deploy -e staging')).toBe('refused');
  });

  test('deploys whatever the settings are, and still refuses the same ones as options', () => {
    const npmrc = 'save-exact=true\r\ntag=next\r\nname = Ann\r\nshamefully-hoist=true\r\nuser-agent=mine\r\n';
    const run = projectWith(npm, { npmrc, variables: { NPM_CONFIG_CACHE: temporaryFolder(), npm_config_python: 'p' } });
    expect(run('run deploy')).toBe('wrangler deploy');
    for (const option of ['--tag=next', '--name=Ann']) expect(run(`run deploy ${option}`), option).toBe('refused');
  });

  test("reads its own log while another project's deployment is running", () => {
    const logs = temporaryFolder();
    writeFileSync(join(logs, '9999-01-01T00_00_00_000Z-debug-0.log'), '6 verbose argv "run" "deploy"\n');
    expect(projectWith(npm, { npmrc: `logs-dir=${logs}` })('run deploy -e staging')).toBe('refused');
  });

  test('without a log, deploys and refuses the common options', () => {
    const run = projectWith(npm, { npmrc: 'logs-max=0' });
    expect(run('run deploy')).toBe('wrangler deploy');
    for (const option of ['--dry', '--name staging', '--env=staging'])
      expect(run(`run deploy ${option}`), option).toBe('refused');
  });
});

test.each(['pnpm12', 'yarn1'] as const)('%s passes options on, with or without --', (manager) => {
  const run = projectWith(manager, { npmrc: 'save-exact=true' });
  expect(run('run deploy')).toBe('wrangler deploy');
  for (const dashes of ['', '-- ']) expect(run(`run deploy ${dashes}--dry-run`)).toBe('wrangler deploy --dry-run');
});

test('refuses an option that Yarn 1 drops before the script', () => {
  expect(projectWith('yarn1')('run --dry-run deploy')).toBe('refused');
});

interface Project {
  /** The end of the command that fails. */
  readonly failing?: string;
  readonly files?: Files;
  readonly without?: string;
  readonly packages?: readonly string[];
}

/** Runs the command without a package manager, and returns the steps that it has started. */
function deploy(args: readonly string[], { failing = 'nothing', files, without, packages = ['typescript'] }: Project) {
  const program = `#!/bin/sh\necho "$*$NODE_ENV" >> steps\ncase "$*" in *"${failing}") exit 3;; esac\n`;
  const devDependencies = Object.fromEntries(packages.map((name) => [name, '*']));
  const plugin = { name: pluginName, api: { file: 'rules.js', export: 'machine', folder: 'frozen' } };
  const project = new ProjectFolder({
    'package.json': JSON.stringify({ type: 'module', devDependencies }),
    'tsconfig.json': '{}',
    'wrangler.json': wranglerWithBuild,
    'vite.config.js': `export default ${JSON.stringify({ plugins: [plugin] })};`,
    'frozen/index.js': '',
    npm: program,
    npx: program,
    steps: '',
    ...files,
  });
  for (const name of ['npm', 'npx']) chmodSync(project.at(name), 0o755);
  for (const name of packages) project.install(name, {}, '');
  symlinkSync(resolve('node_modules/vite'), project.at('node_modules/vite'));
  if (without !== undefined) project.remove(without);
  const options = { cwd: project.root, env: { PATH: project.root }, encoding: 'utf8' } as const;
  const ended = spawnSync(process.execPath, [flotilla, 'deploy', ...args], options);
  const steps =
    project
      .read('steps')
      .replaceAll(/^(--no --|--yes) /gm, '')
      .match(/.+/g) ?? [];
  return { ...ended, steps };
}

const stepsOf = (args: readonly string[], project: Project = {}): string[] => deploy(args, project).steps;

test('a deployment compiles and releases first, and stops if either fails', () => {
  expect(stepsOf([])).toEqual(['tsc --noEmit', 'flotilla release', 'wrangler@4 deploy', 'flotilla release --check']);
  expect(deploy([], { failing: '--noEmit' })).toMatchObject({ status: 3, steps: ['tsc --noEmit'] });
  expect(stepsOf([], { failing: 'release' })).toEqual(['tsc --noEmit', 'flotilla release']);
});

test('a dry run and --help release nothing, and changed rules do not reach Wrangler', () => {
  const dryRun = ['flotilla release --dry-run', 'flotilla release --check', 'wrangler@4 deploy --dry-run'];
  expect(stepsOf(['--dry-run'])).toEqual(dryRun);
  expect(stepsOf(['--dry-run'], { failing: '--check' })).toEqual(dryRun.slice(0, 2));
  expect(stepsOf(['--dry-run'], { failing: '--check', without: 'frozen' })).toEqual(dryRun);
  expect(stepsOf(['--help'])).toEqual([]);
  expect(stepsOf(['--', '--help'])).toEqual(['wrangler@4 deploy --help']);
});

test.each([
  ['tsc --build', ['typescript', 'react']],
  ['vue-tsc --build', ['typescript', 'vue', 'vue-tsc']],
  ['svelte-check --tsconfig ./tsconfig.app.json', ['typescript', 'svelte', 'svelte-check']],
])("a deployment of one of Vite's templates starts with %s", (step, packages) => {
  const files = { 'tsconfig.json': '{ "files": [], "references": [] }', 'tsconfig.app.json': '{}' };
  expect(stepsOf([], { files, packages })[0]).toBe(step);
});

test.each<[string, Project]>([
  ['there is no tsconfig.json', { without: 'tsconfig.json' }],
  ['vue-tsc is not installed', { packages: ['typescript', 'vue'] }],
])('a deployment says that it skips the types if %s', (reason, project) => {
  const { stdout, steps } = deploy([], project);
  expect(stdout).toContain(`Not checked: the project's types, because ${reason}.`);
  expect(steps).toEqual(['flotilla release', 'wrangler@4 deploy', 'flotilla release --check']);
});

test('a deployment builds after the release, unless Wrangler does', () => {
  const afterRelease = (files: Files, ...args: string[]): unknown => stepsOf(args, { files })[2];
  expect(afterRelease({ 'wrangler.json': `// ${wranglerWithBuild}\n{}` })).toBe('vite build');
  const scripts = '{ "type": "module", "scripts": { "build": "vite build" } }';
  expect(afterRelease({ 'a.toml': '', 'package.json': scripts }, '-c', 'a.toml')).toBe('run build');
  expect(afterRelease({ 'a.toml': '[build]\ncommand = "make"' }, '--config=a.toml')).toMatch(/^wrangler/);
});

test('a deployment releases nothing without a configuration of Wrangler', () => {
  expect(deploy([], { without: 'wrangler.json' })).toMatchObject({ status: 1, steps: [] });
});
