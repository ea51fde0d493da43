/**
 * Runs the starter's `deploy.js` under real package managers. Nothing is published: its `npx` is a script that prints
 * its arguments.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { temporaryFolder } from '../server/hosting/fixture.ts';

const managers = {
  npm10: ['npm@10.8.2', 'bin/npm-cli.js'],
  npm11: ['npm@11.19.1', 'bin/npm-cli.js'],
  pnpm10: ['pnpm@10.34.11', 'bin/pnpm.cjs'],
  yarn1: ['yarn@1.22.22', 'bin/yarn.js'],
} as const;

const tools = mkdtempSync(join(tmpdir(), 'flotilla-managers-'));
beforeAll(() => {
  const packages = Object.entries(managers).map(([alias, [name]]) => `${alias}@npm:${name}`);
  execFileSync('npm', ['install', '--prefix', tools, '--prefer-offline', '--no-bin-links', '--silent', ...packages]);
}, 300_000);
afterAll(() => rmSync(tools, { recursive: true, force: true }));

const newNode = "Object.defineProperty(process.versions, 'node', { value: '24.0.0' });";

function copyScript(to: string): void {
  for (const name of ['deploy.js', 'deploy']) cpSync(`examples/board/${name}`, join(to, name), { recursive: true });
}

interface Setup {
  /** The content of the user's `.npmrc`. */
  readonly npmrc?: string;
  readonly variables?: Readonly<Record<string, string>>;
}

/** Creates a project, and returns a function that runs a command. That returns Wrangler's arguments, or the refusal. */
function projectWith(manager: keyof typeof managers, { npmrc = '', variables }: Setup = {}): (line: string) => string {
  const cwd = temporaryFolder();
  const cli = join(tools, 'node_modules', manager, managers[manager][1]);
  const scripts = { deploy: 'node --import ./new-node.js deploy.js', outer: `node "${cli}" run deploy` };
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ type: 'module', scripts }));
  writeFileSync(join(cwd, 'new-node.js'), newNode);
  copyScript(cwd);
  const bin = join(cwd, 'node_modules/.bin');
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, 'npx'), '#!/bin/sh\nshift\necho "$*" | sed "s/^-- //; s/^wrangler@4/wrangler/"\n', {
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
    return status !== 0 && stderr.includes('Nothing was deployed') ? 'refused' : stderr;
  };
}

describe.each(['npm10', 'npm11'] as const)('%s', (npm) => {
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

test.each(['pnpm10', 'yarn1'] as const)('%s passes options on, with or without --', (manager) => {
  const run = projectWith(manager, { npmrc: 'save-exact=true' });
  expect(run('run deploy')).toBe('wrangler deploy');
  for (const dashes of ['', '-- ']) expect(run(`run deploy ${dashes}--dry-run`)).toBe('wrangler deploy --dry-run');
});

test('refuses an option that Yarn 1 drops before the script', () => {
  expect(projectWith('yarn1')('run --dry-run deploy')).toBe('refused');
});

/** Runs the script itself, and returns the commands that it has started. */
function stepsOf(args: readonly string[], { failing = 'nothing', hasReleases = true } = {}): string[] {
  const cwd = temporaryFolder();
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(cwd, 'new-node.js'), newNode);
  copyScript(cwd);
  if (hasReleases) mkdirSync(join(cwd, 'releases'));
  const npx = `#!/bin/sh\necho "$*" >> steps\ncase "$*" in *"${failing}") exit 1;; esac\n`;
  writeFileSync(join(cwd, 'npx'), npx, { mode: 0o755 });
  spawnSync(process.execPath, ['--import', './new-node.js', 'deploy.js', ...args], { cwd, env: { PATH: cwd } });
  return readFileSync(join(cwd, 'steps'), 'utf8').match(/(?<=^--no -- |^--yes ).*/gm) ?? [];
}

test('a deployment compiles and releases first, and stops if either fails', () => {
  expect(stepsOf([])).toEqual(['tsc', 'flotilla release', 'wrangler@4 deploy', 'flotilla release --check']);
  expect(stepsOf([], { failing: 'tsc' })).toEqual(['tsc']);
  expect(stepsOf([], { failing: 'release' })).toEqual(['tsc', 'flotilla release']);
});

test('a dry run and --help release nothing, and changed rules do not reach Wrangler', () => {
  const dryRun = ['flotilla release --dry-run', 'flotilla release --check', 'wrangler@4 deploy --dry-run'];
  expect(stepsOf(['--dry-run'])).toEqual(dryRun);
  expect(stepsOf(['--dry-run'], { failing: '--check' })).toEqual(dryRun.slice(0, 2));
  expect(stepsOf(['--dry-run'], { hasReleases: false })).toEqual([dryRun[0], dryRun[2]]);
  expect(stepsOf(['--help'])).toEqual(['wrangler@4 deploy --help']);
});
