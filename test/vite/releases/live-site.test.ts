/** What counts as a deployment, where its live site is, and which answers of that site let it pass. */
import type { RequestListener } from 'node:http';
import { expect, test } from 'vitest';
import { releases } from '../../../src/vite/releases/plugin.ts';
import { buildKind, type Variables } from '../../../src/vite/releases/build-kind.ts';
import { checkSite, liveSites, releaseListOf, type SiteConfig } from '../../../src/vite/releases/live-site.ts';
import { listUrl } from '../../../src/vite/releases/release-list.ts';
import { siteIn, targetOf } from '../../../toolkit/bin/deploy/wrangler-target.ts';
import { startSite } from './loopback-site.ts';
import { inUtf16, ProjectFolder } from './project-folder.ts';

const own = '1001-aaaaaaaaaa';
const other = '1002-bbbbbbbbbb';
const newerList = JSON.stringify({ releases: [own, other] });
const released = (): ProjectFolder => new ProjectFolder({ [`releases/${own}/release.json`]: '{}' });

function configOf({ root }: ProjectFolder, site?: string): SiteConfig {
  const plugins = [releases('a.ts', { site }), releases('b.ts', { folder: 'second' })];
  return { root, plugins, logger: { warn: () => undefined } };
}

const check = async (listener: RequestListener, env: Variables = {}, project = released()): Promise<void> =>
  checkSite(configOf(project), env, await startSite(listener));

const answer =
  (status: number, body = ''): RequestListener =>
  (_, response) =>
    response.writeHead(status).end(body);

const redirect =
  (location: string, body: string): RequestListener =>
  (request, response) =>
    response.writeHead(request.url === location ? 200 : 302, { location }).end(body);

test.each<[Variables, string]>([
  [{ CI: 'true' }, 'local'],
  [{ WORKERS_CI: '1' }, 'production'],
  [{ WORKERS_CI: '1', WORKERS_CI_BRANCH: 'main' }, 'production'],
  [{ WORKERS_CI: '1', WORKERS_CI_BRANCH: 'main', FLOTILLA_PRODUCTION_BRANCH: 'live' }, 'preview'],
  [{ CF_PAGES: '1', CF_PAGES_BRANCH: 'live', FLOTILLA_PRODUCTION_BRANCH: 'live' }, 'production'],
  [{ NETLIFY: 'true', CONTEXT: 'production' }, 'production'],
  [{ NETLIFY: 'true', CONTEXT: 'deploy-preview' }, 'preview'],
  [{ NETLIFY: 'true', CONTEXT: 'branch-deploy', FLOTILLA_BUILD: 'production' }, 'production'],
  [{ VERCEL: '1', VERCEL_ENV: 'preview' }, 'preview'],
  [{ VERCEL: '1', VERCEL_ENV: 'development' }, 'local'],
  [{ RENDER: 'true', IS_PULL_REQUEST: 'false' }, 'production'],
  [{ RENDER: 'true', IS_PULL_REQUEST: 'true' }, 'preview'],
  [{ AWS_BRANCH: 'main', AWS_PULL_REQUEST_ID: '7' }, 'preview'],
])('a build with %j is %s', (env, kind) => {
  expect(buildKind(env)).toBe(kind);
});

test('refuses to guess what a build is for, and options that would check nothing', () => {
  expect(() => buildKind({ CF_PAGES: '1', CF_PAGES_BRANCH: 'live' })).toThrow('FLOTILLA_PRODUCTION_BRANCH');
  expect(() => buildKind({ FLOTILLA_BUILD: 'prod' })).toThrow('not "prod"');
  expect(() => releases('a.ts', { strict: false as never })).toThrow(/remove the option.*ALLOW_UNREACHABLE_SITE/);
  expect(releases('a.ts', { strict: true })).toMatchObject({ api: { file: 'a.ts' } });
  expect(() => releases('a.ts', { site: 'a.example' })).toThrow('a URL');
});

test.each([
  ['has no list', answer(404)],
  ['answers with its page', answer(200, '\n<!doctype html>')],
  ['redirects to its page', redirect('/', '<html>')],
  ['has the same release in another folder', answer(200, JSON.stringify({ old: [own] }))],
])('a site passes if it %s', async (_, listener) => {
  await expect(check(listener)).resolves.toBeUndefined();
});

test.each<[string, RequestListener]>([
  ['drops the connection', (request) => request.socket.destroy()],
  ['fails', answer(503, '<html>')],
  ['denies access', answer(403, '<html>')],
  ['redirects to a sign-in', redirect('/login', '<html>')],
  ['sends half a list', answer(200, newerList.slice(0, 20))],
  ['sends other JSON', answer(200, '{ "error": "busy" }')],
])('a site that %s needs the override', async (_, listener) => {
  await expect(check(listener)).rejects.toThrow(/could not be read.*FLOTILLA_ALLOW_UNREACHABLE_SITE=1/s);
  await expect(check(listener, { FLOTILLA_ALLOW_UNREACHABLE_SITE: '1' })).resolves.toBeUndefined();
});

test.each<[string, RequestListener]>([
  ['a redirect', redirect('/moved', newerList)],
  ['a stale cache', ({ url }, response) => response.end(url?.includes('?') ? newerList : '{}')],
  ['a server without queries', ({ url }, response) => response.end(url?.includes('?') ? '<html>' : newerList)],
  ['a machine that the checkout lacks', answer(200, JSON.stringify({ third: [other] }))],
])('finds a missing release behind %s, and passes only if that one is abandoned', async (_, listener) => {
  const others = { FLOTILLA_ALLOW_UNREACHABLE_SITE: '1', FLOTILLA_ABANDON_RELEASES: own };
  await expect(check(listener, others)).rejects.toThrow(new RegExp(`lacks.*${other}.*git pull`, 's'));
  await expect(check(listener, { FLOTILLA_ABANDON_RELEASES: other })).resolves.toBeUndefined();
});

test('lists the releases of all machines, and counts those that Git can restore', async () => {
  const project = released();
  project.write({ [`second/${other}/release.json`]: '{}' });
  expect(releaseListOf(configOf(project))).toBe(`{"releases":["${own}"],"second":["${other}"]}`);
  project.commit();
  project.remove('second');
  await expect(check(answer(200, newerList), {}, project)).resolves.toBeUndefined();
});

test("prefers a target's own site, then the option, the host's, and the record, also from another branch", () => {
  const project = released();
  project.commit();
  expect(liveSites(configOf(project), {})).toEqual([]);
  project.write({ 'flotilla-sites.json': '{ "default": "https://d.example", "--env test": "https://a.example" }' });
  project.commit();
  project.git('switch', '--detach', 'HEAD~');
  const host = { VERCEL: '1', VERCEL_PROJECT_PRODUCTION_URL: 'c.example' };
  expect(liveSites(configOf(project, 'https://b.example'), host, '--env test')).toEqual(['https://a.example']);
  expect(liveSites(configOf(project, 'https://b.example'), host)).toEqual(['https://b.example']);
  expect(liveSites(configOf(project), host)).toEqual(['https://c.example']);
  expect(liveSites(configOf(project), {}, '--name new')).toEqual(['https://d.example']);
  project.write({ 'flotilla-sites.json': '<<<<<<< HEAD' });
  expect(() => liveSites(configOf(project), {})).toThrow('flotilla-sites.json is invalid');
});

test("looks for the list below the site's path, or else below Vite's base", () => {
  expect(listUrl('https://a.example', '/app/').pathname).toBe('/app/flotilla-releases.json');
  expect(listUrl('https://a.example/app', '/app/').pathname).toBe('/app/flotilla-releases.json');
  expect(listUrl('https://a.example', './').pathname).toBe('/flotilla-releases.json');
});

test("reads Wrangler's target from its arguments, and the site from its output", () => {
  expect(targetOf(['--minify'], {})).toBe('default');
  expect(targetOf(['--name=x', '-e', 'test'], { CLOUDFLARE_ENV: 'other' })).toBe('--env test --name x');
  expect(targetOf(['-c=./a.json'], { CLOUDFLARE_ENV: 'test' })).toBe('--config a.json --env test');
  const siteOf = (...targets: string[]): unknown => siteIn(`{}\n${JSON.stringify({ type: 'deploy', targets })}\n`);
  expect(siteOf('https://board.ann.example', 'a.example/*')).toBe('https://board.ann.example');
  expect(siteOf('*.b.example/*', 'a.example (custom domain)')).toBe('https://a.example');
  expect(siteOf('schedule: 0 * * * *', 'Producer for jobs')).toBeUndefined();
});

test.each<Variables>([{ NETLIFY: 'true' }, { VERCEL: '1' }, { CF_PAGES: '1', CF_PAGES_BRANCH: 'master' }])(
  'a build with only %j is checked as a deployment',
  (env) => {
    expect(buildKind(env)).toBe('production');
  },
);

test('an empty folder is no release, and a list with other ids is no list', async () => {
  const project = released();
  project.write({ [`releases/${other}/.DS_Store`]: '' });
  await expect(check(answer(200, newerList), {}, project)).rejects.toThrow('lacks');
  await expect(check(answer(200, '{ "errors": ["busy"] }'))).rejects.toThrow('could not be read');
});

test.each([
  ['with a byte order mark', (text: string) => `\uFEFF${text}`],
  ['in UTF-16', inUtf16],
])('reads a record %s, also from Git', (_, save) => {
  const project = released();
  project.write({ 'flotilla-sites.json': save('{ "default": "https://a.example" }') });
  expect(liveSites(configOf(project), {})).toEqual(['https://a.example']);
  project.commit();
  project.remove('flotilla-sites.json');
  expect(liveSites(configOf(project), {})).toEqual(['https://a.example']);
});

test('checks the configured site instead of an outdated record, and refuses a record without URLs', () => {
  const project = released();
  project.write({ 'flotilla-sites.json': '{ "default": "https://old.example" }' });
  expect(liveSites(configOf(project, 'https://new.example'), {})).toEqual(['https://new.example']);
  for (const record of ['["https://a.example"]', '{ "default": null }', 'null', '']) {
    project.write({ 'flotilla-sites.json': record });
    expect(() => liveSites(configOf(project), {})).toThrow('is invalid');
  }
});
