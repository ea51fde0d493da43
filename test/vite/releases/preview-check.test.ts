/** Which builds of a preview are refused, because they would replace the live site. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { build } from 'vite';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Variables } from '../../../src/vite/releases/build-kind.ts';
import { releases } from '../../../src/vite/releases/plugin.ts';
import { checkPreview } from '../../../src/vite/releases/preview-check.ts';
import { Refusal } from '../../../src/vite/releases/refusal.ts';
import { ProjectFolder } from './project-folder.ts';

function outcome(env: Variables, line: string | null, site?: string): string {
  let result = 'passes';
  const plugins = [releases('a.ts', { site })];
  const config = { root: process.cwd(), plugins, logger: { warn: () => void (result = 'warns') } };
  try {
    checkPreview(config, env, () => line?.split(' ') ?? null);
  } catch (error) {
    if (error instanceof Refusal) return 'is refused';
    throw error;
  }
  return result;
}

const job = { WRANGLER_COMMAND: 'deploy' };
const connected = (name: string): Variables => ({ ...job, WORKERS_CI: '1', WRANGLER_CI_OVERRIDE_NAME: name });

test.each<[string | null, Variables, string, string?]>([
  ['deploy', connected('app'), 'is refused'],
  ['deploy', connected('renamed'), 'is refused'],
  ['deploy --name app-preview', connected('app'), 'is refused'],
  ['-e staging deploy', connected('app'), 'is refused'],
  [null, connected('app'), 'is refused'],
  ['preview --name deploy', connected('app'), 'passes'],
  [null, { ...connected('app'), WRANGLER_COMMAND: 'versions upload' }, 'passes'],
  ['deploy -e staging', connected('app-staging'), 'warns'],
  ['deploy', connected('second'), 'passes', 'https://app.ann.workers.dev'],
  ['deploy --name shop', job, 'is refused', 'https://shop.ann.workers.dev'],
  ['deploy', job, 'is refused'],
  ['deploy --name app-7', job, 'warns'],
  ['deploy', { ...job, CLOUDFLARE_ENV: 'staging' }, 'warns'],
  [null, job, 'warns'],
])('a preview for the command line %j with %j %s', (line, env, expected, site) => {
  new ProjectFolder({ 'wrangler.json': '{ "name": "app" }' }).enter();
  expect(outcome(env, line, site)).toBe(expected);
});

test('takes the environment `production` for the live site', () => {
  new ProjectFolder({ 'wrangler.toml': 'name = "app"\n[env.production]' }).enter();
  expect(outcome(job, 'deploy -e production')).toBe('is refused');
  expect(outcome(job, 'deploy')).toBe('warns');
});

test('builds master as a preview of main only if main exists, or on request', () => {
  const project = new ProjectFolder();
  project.enter();
  const env = { CF_PAGES: '1', CF_PAGES_BRANCH: 'master', FLOTILLA_PRODUCTION_BRANCH: 'main' };
  expect(outcome(env, null)).toBe('is refused');
  expect(outcome({ ...env, FLOTILLA_BUILD: 'preview' }, null)).toBe('passes');
  expect(outcome({ ...env, CF_PAGES_BRANCH: 'feature' }, null)).toBe('passes');
  project.commit();
  expect(outcome(env, null)).toBe('passes');
});

test('the plugin refuses such a build', async () => {
  const { root } = new ProjectFolder({ 'index.html': '', 'a.ts': '' });
  for (const [name, value] of Object.entries({ ...connected('app'), FLOTILLA_BUILD: 'preview' }))
    vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  const plugins = [releases('a.ts')];
  await expect(build({ root, plugins, configFile: false, logLevel: 'silent' })).rejects.toThrow('as the live site');
});

test.skipIf(process.platform === 'win32')("a build finds Wrangler's arguments through a shell", () => {
  const module = JSON.stringify(resolve('src/vite/releases/wrangler-process.ts'));
  const project = new ProjectFolder({
    'build.mjs': `console.log((await import(${module})).callingWranglerArguments().join());`,
    'wrangler-dist/cli.js': "require('child_process').execSync(process.env.BUILD, { stdio: 'inherit' });",
  });
  const env = { ...process.env, BUILD: `node "${project.at('build.mjs')}" && true` };
  const args = [project.at('wrangler-dist/cli.js'), 'preview', '--name=a'];
  expect(execFileSync(process.execPath, args, { env, encoding: 'utf8' })).toBe('preview,--name=a\n');
});

test.each(['templates/shared', ...['board', 'seats', 'signaling-worker'].map((name) => `examples/${name}`)])(
  '%s binds its Durable Objects in previews, which inherit none',
  (folder) => {
    const config = JSON.parse(readFileSync(`${folder}/wrangler.json`, 'utf8')) as Record<string, unknown>;
    expect(config.previews).toEqual({ durable_objects: config.durable_objects });
  },
);
