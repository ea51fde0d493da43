/** Publishes the package to a registry on loopback, and follows the manual from `npx flotilla create` to an update. */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { x } from 'tinyexec';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { packInto } from '../../scripts/shared/packed-package.ts';
import { version } from '../../signaling-server/version.ts';
import { type LocalRegistry, startRegistry } from './local-registry.ts';

const timeout = 900_000;
const laterVersion = '99.0.0';
const laterFix = '// a later fix';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-registry-')));
const at = (path: string): string => join(root, path);
const read = (path: string): string => readFileSync(at(path), 'utf8');
const dependencyOf = (project: string): unknown =>
  (JSON.parse(read(`${project}/package.json`)) as { dependencies: { flotilla: string } }).dependencies.flotilla;

let registry: LocalRegistry;
let tarball = '';

/** Runs a command line as a user would: without the variables of this test run, and with a cache of its own. */
async function run(folder: string, line: string, settings: Readonly<Record<string, string>> = {}): Promise<string> {
  const ours = Object.keys(process.env).filter((name) => /^(CI$|GITHUB_|NODE_ENV$|VITEST|npm_)/i.test(name));
  const env = {
    ...Object.fromEntries(ours.map((name) => [name, undefined])),
    XDG_CACHE_HOME: at('cache'),
    XDG_DATA_HOME: at('data'),
    npm_config_cache: at('cache/npm'),
    npm_config_audit: 'false',
    npm_config_omit_lockfile_registry_resolved: 'false',
    ...settings,
  };
  mkdirSync(at(folder), { recursive: true });
  const options = { nodePath: false, nodeOptions: { cwd: at(folder), env } };
  const { exitCode, stdout, stderr } = await x('sh', ['-ec', line], options);
  if (exitCode !== 0) throw new Error(`${line} has failed:\n${stdout}${stderr}`);
  return stdout;
}

const onRegistry = () => ({ npm_config_registry: registry.url });
const withoutOrigins = () => ({ ...onRegistry(), npm_config_omit_lockfile_registry_resolved: 'true' });

/** Packs a copy of the package that has one more line of code, and returns the tarball's path. */
async function packEdited(folder: string, editedVersion: string): Promise<string> {
  await run(folder, `tar -xzf '${tarball}' --strip-components 1`);
  appendFileSync(at(`${folder}/dist/lib/src/index.js`), `\n${laterFix}\n`);
  const manifest = { ...(JSON.parse(read(`${folder}/package.json`)) as object), scripts: {}, version: editedVersion };
  writeFileSync(at(`${folder}/package.json`), JSON.stringify(manifest));
  return at(`${folder}/${(await run(folder, 'npm pack --silent')).trim()}`);
}

/** Returns the first shell block below a heading. */
function commandsIn(markdown: string, heading: string): string {
  const [, section = ''] = markdown.split(`# ${heading}\n`);
  return /```sh\n(.*?)```/s.exec(section)?.[1] ?? expect.fail(`"${heading}" has no commands`);
}

async function expectToBuildItsFirstRelease(project: string): Promise<void> {
  expect(await run(project, 'npx flotilla release')).toContain('is released as 1001-');
  expect(readdirSync(at(`${project}/releases`)).filter((name) => /^\d/.test(name))).toHaveLength(1);
  await run(project, 'npm run build');
  expect(read(`${project}/dist/licenses.txt`)).toContain('simple-peer');
}

beforeAll(async () => {
  tarball = await packInto(root);
  registry = await startRegistry(at('registry'));
  await registry.publish(tarball, 'next');
  await registry.publish(await packEdited('later', laterVersion), 'latest');
}, timeout);

afterAll(async () => {
  await registry.stop();
  rmSync(root, { recursive: true, force: true });
}, timeout);

test('a project from npx installs that version, and is updated without a new release', { timeout }, async () => {
  const output = await run('.', `npx --yes --registry ${registry.url} flotilla@next create app --template react`);
  expect(output).toContain(`installs its packages from ${registry.url}`);
  expect(dependencyOf('app')).toBe(version);
  expect(existsSync(at('app/vendor'))).toBe(false);

  // From here on, only the project names the registry.
  expect((await run('app', 'npm config get registry')).trim()).toBe(registry.url);
  await run('app', 'npm install && npx flotilla release');
  await expectToBuildItsFirstRelease('app');

  await run('app', commandsIn(read('app/README.md'), 'Update Flotilla'));
  expect(dependencyOf('app')).toBe(laterVersion);
  expect(read('app/node_modules/flotilla/dist/lib/src/index.js')).toContain(laterFix);
  await expectToBuildItsFirstRelease('app');
});

test('a vendored project moves to the registry, and keeps its release', { timeout }, async () => {
  // The hard case: the copy has the registry's version, but other contents.
  const copy = await packEdited('edited', version);
  await run('.', `npx --yes --package '${copy}' flotilla create moved --template vue`, onRegistry());
  expect(dependencyOf('moved')).toBe(`file:vendor/flotilla-${version}.tgz`);
  writeFileSync(at('moved/.npmrc'), `registry=${registry.url}\n`);
  await run('moved', 'npm install && npx flotilla release');

  const commands = commandsIn(readFileSync('docs/upgrading.md', 'utf8'), 'Move a project to a registry');
  await run('moved', commands);
  rmSync(at('moved/vendor'), { recursive: true });
  expect(dependencyOf('moved')).toBe(version);
  expect(read('moved/node_modules/flotilla/dist/lib/src/index.js')).not.toContain(laterFix);
  // This is what another computer does.
  await run('moved', 'npm ci');
  await expectToBuildItsFirstRelease('moved');
});

describe('the evidence of real installers', { timeout }, () => {
  const create = 'create created --example quiz';
  const vendored = `file:vendor/flotilla-${version}.tgz`;

  test.each([
    ['npm 12', `npx --yes npm@12.2.3 install flotilla@next && node_modules/.bin/flotilla ${create}`],
    // Later versions of pnpm keep no record of the registry.
    ['pnpm 10', `npx --yes pnpm@10.34.11 dlx flotilla@next ${create}`],
  ])('%s names the registry', async (folder, line) => {
    await run(folder, `echo {} > package.json && ${line}`, onRegistry());
    expect(dependencyOf(`${folder}/created`)).toBe(version);
    expect(read(`${folder}/created/.npmrc`)).toContain(`registry=${registry.url}\n`);
  });

  test('pnpm names a tarball', async () => {
    const line = `echo {} > package.json && npx --yes pnpm@12.32.0 add '${tarball}'`;
    await run('pnpm-tarball', `${line} && node_modules/.bin/flotilla ${create}`, onRegistry());
    expect(dependencyOf('pnpm-tarball/created')).toBe(vendored);
  });

  test('the registry confirms a package whose origin npm has omitted', async () => {
    const line = `echo {} > package.json && npm install flotilla@next && npx flotilla ${create}`;
    await run('omitted', line, withoutOrigins());
    expect(read('omitted/node_modules/.package-lock.json')).not.toContain('"resolved"');
    expect(dependencyOf('omitted/created')).toBe(version);
  });

  test('the registry does not confirm another tarball of the same version', async () => {
    const install = `echo {} > package.json && npm install '${await packEdited('other', version)}'`;
    const hideOrigin = `npm pkg set dependencies.flotilla=${version} && npm install`;
    await run('hidden', `${install} && ${hideOrigin} && npx flotilla ${create}`, withoutOrigins());
    expect(read('hidden/node_modules/.package-lock.json')).not.toContain('"resolved"');
    expect(dependencyOf('hidden/created')).toBe(vendored);
  });
});
