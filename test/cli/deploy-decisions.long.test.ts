/** What `flotilla deploy` checks, runs and records. Its `npx` only logs each step, and publishes nothing. */
import { chmodSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Variables } from '../../src/vite/releases/build-kind.ts';
import { pluginName } from '../../src/vite/releases/settings.ts';
import { deploy } from '../../toolkit/bin/deploy/deploy.ts';
import { buildSteps } from '../../toolkit/bin/deploy/project-steps.ts';
import { targetOf } from '../../toolkit/bin/deploy/wrangler-target.ts';
import { startSite } from '../vite/releases/loopback-site.ts';
import { type Files, inUtf16, ProjectFolder } from '../vite/releases/project-folder.ts';

const modules = resolve('node_modules');
const record = 'flotilla-sites.json';
const build = '"build": { "command": "make" }';
const npx = `#!/bin/sh
echo $* $FLOTILLA_BUILD $FLOTILLA_DEPLOY_TARGET \${CI:+CI=$CI} >> steps
if [ "$3" = tsc ]; then shift 3; exec "${process.execPath}" "${modules}/typescript7/bin/tsc" "$@" > /dev/null; fi
[ -z "$WRANGLER_OUTPUT_FILE_PATH" ] || printf '{"type":"deploy","targets":["%s"]}\\n' "$SITE" >> "$WRANGLER_OUTPUT_FILE_PATH"
case "$*" in *"\${FAILING:-nothing}") exit \${STATUS:-3};; esac
`;

/** Creates a project, and makes it the current directory of a Node that is new enough. */
function enterProject(files: Files = {}, hasPlugin = true): ProjectFolder {
  const plugins = hasPlugin
    ? [{ name: pluginName, api: { file: 'rules.js', export: 'machine', folder: 'releases' } }]
    : [];
  const project = new ProjectFolder({
    'package.json': '{ "type": "module" }',
    'vite.config.ts': `export default ${JSON.stringify({ plugins })};`,
    'wrangler.jsonc': `{ "name": "app", ${build} }`,
    steps: '',
    npx,
    ...files,
  });
  chmodSync(project.at('npx'), 0o755);
  mkdirSync(project.at('node_modules'));
  for (const name of ['vite', 'typescript']) symlinkSync(resolve(modules, name), project.at(`node_modules/${name}`));
  const { node } = process.versions;
  project.enter();
  Object.defineProperty(process.versions, 'node', { value: '24.0.0' });
  vi.stubEnv('npm_lifecycle_event', undefined);
  onTestFinished(() => {
    Object.defineProperty(process.versions, 'node', { value: node });
    vi.unstubAllEnvs();
  });
  return project;
}

async function run(project: ProjectFolder, args: readonly string[] = [], variables: Variables = {}) {
  project.write({ steps: '' });
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write').mockReturnValue(true));
  try {
    const status = await deploy(args, { PATH: project.root, ...variables });
    const output = spies.flatMap(({ mock }) => mock.calls.map(([text]) => String(text))).join('');
    const log = project.read('steps').replaceAll(/^(--no --|--yes) /gm, '');
    return { status, output, steps: log.split('\n').slice(0, -1) };
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

const siteWith = (...releases: string[]): Promise<string> =>
  startSite((_, response) => response.end(JSON.stringify({ releases })));
const refused = (text: string): object => ({ status: 1, steps: [], output: expect.stringContaining(text) as unknown });

test('records staging beside the live site, and checks each against its own releases', async () => {
  const live = await siteWith('1002-bbbbbbbbbb');
  const staging = await siteWith();
  const project = enterProject();
  const first = await run(project, ['--env', 'staging'], { SITE: staging });
  expect(first.output).toContain('no deployment is recorded yet');
  expect(first.steps[1]).toBe('wrangler@4 deploy --env staging production --env staging');
  await run(project, [], { SITE: live });
  project.write({ '.env': 'CLOUDFLARE_ENV=staging' });
  expect(await run(project, [], { SITE: staging })).toMatchObject({ status: 0 });
  expect(JSON.parse(project.read(record))).toEqual({ default: live, '--env staging': staging });
  project.remove('.env');
  expect(await run(project)).toMatchObject(refused(`lacks releases that ${live} has`));
});

test('a clone from before the first deployment fetches the record', async () => {
  const origin = new ProjectFolder({ [record]: JSON.stringify({ default: await siteWith('1002-bbbbbbbbbb') }) });
  origin.commit();
  const project = enterProject();
  project.commit();
  project.git('remote', 'add', 'origin', origin.root);
  expect(await run(project)).toMatchObject(refused('lacks releases'));
});

test.each([404, 410, 200])('a recorded site that answers with a page and %i needs the override', async (status) => {
  const site = await startSite((_, response) => response.writeHead(status).end('<html>'));
  const project = enterProject({ [record]: JSON.stringify({ default: site }) });
  expect(await run(project)).toMatchObject(refused('If the site has moved'));
  const overridden = await run(project, [], { FLOTILLA_ALLOW_UNREACHABLE_SITE: '1' });
  expect(overridden.status).toBe(0);
  expect(overridden.output).toContain('Not checked: whether the live site');
});

test('says that nothing was checked on a new site', async () => {
  const URL = await startSite((_, response) => response.writeHead(404).end());
  const { status, output } = await run(enterProject(), [], { NETLIFY: 'true', URL });
  expect(status).toBe(0);
  expect(output).toMatch(/Not checked.*has no list/);
});

test('says that nothing was checked without the plugin', async () => {
  expect((await run(enterProject({}, false))).output).toMatch(/Not checked.*lacks the plugin/);
});

test.each<Variables>([{ CI: '1' }, { RENDER: 'true' }, { FLOTILLA_BUILD: 'production' }])(
  'makes no release and no record that would be lost with %j',
  async (variables) => {
    const project = enterProject();
    const { steps } = await run(project, [], { ...variables, SITE: await siteWith() });
    expect(steps[0]).toMatch(/^flotilla release .*CI=true$/);
    expect(project.has(record)).toBe(false);
  },
);

test('publishes no preview and no refused release, and records no failed deployment', async () => {
  const project = enterProject();
  expect(await run(project, [], { FLOTILLA_BUILD: 'preview' })).toMatchObject(refused('npx wrangler preview'));
  expect(await run(project, [], { FAILING: 'release' })).toMatchObject({ status: 3, steps: ['flotilla release'] });
  expect(await run(project, [], { FAILING: 'deploy', SITE: await siteWith() })).toMatchObject({ status: 3 });
  expect(project.has(record)).toBe(false);
});

// A refusal exits with 1, and wrong usage with 2.
describe.each([1, 2])('a step that exits with %i', (status) => {
  test.each<[string, boolean, Variables]>([
    ['on a laptop', true, {}],
    ['in CI', true, { CI: '1' }],
    ['without the plugin', false, {}],
  ])('ends the deployment %s', async (_, hasPlugin, variables) => {
    const project = enterProject({ 'wrangler.jsonc': '{ "name": "app" }' }, hasPlugin);
    const all = { ...variables, STATUS: String(status), SITE: await siteWith() };
    for (const [place, step] of ['release', 'build', 'deploy'].entries()) {
      const result = await run(project, [], { ...all, FAILING: step });
      expect([result.status, result.steps.length, project.has(record)], step).toEqual([status, place + 1, false]);
    }
  });

  test('ends a dry run', async () => {
    const result = await run(enterProject(), ['--dry-run'], { FAILING: 'release --dry-run', STATUS: String(status) });
    expect(result).toMatchObject({ status, steps: ['flotilla release --dry-run'] });
  });
});

test('skips the checks only if Wrangler will publish nothing', async () => {
  const project = enterProject();
  expect((await run(project, ['--', '--dry-run'])).steps.at(-1)).toBe('wrangler@4 deploy --dry-run local');
  expect((await run(project, ['-v'])).steps).toEqual(['wrangler@4 --version']);
  for (const end of ['false', '--no-dry-run', '--dry-run=false'])
    expect((await run(project, ['--dry-run', end])).steps[1], end).toMatch(/production default$/);
  vi.stubEnv('npm_config_dry_run', 'true');
  expect(await run(project)).toMatchObject(refused('kept an option'));
});

test.each([
  ['1', true],
  ['"text"', false],
])('checks referenced projects, and leaves no output, if a number is %s', async (value, isValid) => {
  const compilerOptions = { composite: true, types: [], lib: ['es5'] };
  const project = enterProject({
    'tsconfig.json': '{ "files": [], "references" /* one */ : [{ "path": "tsconfig.node.json" }] }',
    'tsconfig.node.json': JSON.stringify({ compilerOptions, files: ['vite.config.ts', 'port.ts'] }),
    'port.ts': `export const port: number = ${value};`,
    'own.ts': '',
    'own.js': '',
  });
  const before = readdirSync(project.root);
  expect((await run(project)).steps.includes('flotilla release')).toBe(isValid);
  expect(readdirSync(project.root)).toEqual(before);
});

test.each<[Files, string[], number]>([
  [{ 'wrangler.jsonc': `{ "name": "app", // ${build}\n}` }, [], 1],
  [{ 'wrangler.jsonc': `{ "vars": { ${build} } }` }, [], 1],
  [{ 'wrangler.jsonc': `\uFEFF{ "route": "a/*", "env": {}, ${build}, }` }, ['-e', 'a'], 0],
  [{ 'wrangler.jsonc': `{ ${build}, "env": { "a": { "build": {} } } }`, '.env': 'CLOUDFLARE_ENV=a' }, [], 1],
  [{ 'a.toml': 'build.command = "make"' }, ['-c', 'a.toml'], 0],
  [{ 'a.toml': '[build]\ncommand = ""' }, ['-c', 'a.toml'], 1],
  [{ 'worker/wrangler.json': '{}' }, ['--cwd', 'worker'], 1],
  [{ '.wrangler/deploy/config.json': '{}' }, [], 1],
])('with %j and %j, adds %i builds', (files, args, count) => {
  enterProject(files);
  expect(buildSteps(args, {})).toHaveLength(count);
});

test('releases nothing if Wrangler could not read its configuration', async () => {
  expect(await run(enterProject({ 'wrangler.jsonc': '{\n"name" }' }))).toMatchObject(refused('in line 2'));
});

test('reads a package.json with a byte order mark', () => {
  enterProject({ 'package.json': '\uFEFF{ "scripts": { "build": "make" } }\r\n', 'wrangler.jsonc': '{}' });
  expect(buildSteps([], {})).toEqual([['npm', 'run', 'build']]);
});

test('names a package.json that is invalid', async () => {
  expect(await run(enterProject({ 'package.json': '{ "type": }' }))).toMatchObject(refused('package.json is invalid'));
});

test('refuses a .env in UTF-16 only if it selects the environment, which Wrangler would miss', async () => {
  const project = enterProject();
  project.write({ '.env': inUtf16('OTHER=a') });
  expect(targetOf([], {})).toBe('default');
  project.write({ '.env': inUtf16('CLOUDFLARE_ENV=a') });
  expect(targetOf([], { CLOUDFLARE_ENV: 'b' })).toBe('--env b');
  expect(await run(project)).toMatchObject(refused('Save .env as UTF-8'));
});

test.each<[Files, string[], Variables, string]>([
  [{ '.env.local': '\uFEFFexport CLOUDFLARE_ENV="b" # mine\r\n' }, [], {}, '--env b'],
  [{ '.env': 'STAGE: b\nCLOUDFLARE_ENV=${STAGE}' }, [], {}, '--env b'],
  [{}, [], { CLOUDFLARE_ENV: 'b' }, '--env b'],
  [{}, ['--env='], {}, 'default'],
  [{ x: '', y: 'CLOUDFLARE_ENV=b' }, ['--env-file', 'x', 'y'], {}, '--env b'],
  [{ 'worker/.env/python': '' }, ['--cwd=worker'], {}, '--cwd worker'],
  [{}, ['--name', 'other'], { WRANGLER_CI_OVERRIDE_NAME: 'app' }, 'default'],
])('beside a .env that selects a, the target of %j, %j and %j is %s', (files, args, variables, target) => {
  enterProject({ '.env': 'CLOUDFLARE_ENV=a', ...files });
  expect(targetOf(args, variables)).toBe(target);
});
