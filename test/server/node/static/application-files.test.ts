/** `--files` never serves data, backups, tokens or TLS keys, however their paths are spelled or linked. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, linkSync, mkdirSync, renameSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join, relative } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { serveFile, openSite } from '../../../../src/server/node/static/application-files.ts';
import { freshDirectory } from '../../../cli/server-process.ts';
import { hasSymlinks, isWindows } from '../../../platform.ts';

const testWithLinks = test.runIf(hasSymlinks);

/** A directory with a site, private files, and a server for it. */
class Project {
  readonly warnings: string[] = [];
  readonly #root = freshDirectory();
  #port = 0;

  constructor() {
    this.write('index.html', 'public');
    for (const name of ['data/000003.log', 'data/index.html', 'tokens', 'tls/key.pem']) this.write(name);
  }

  at(name: string): string {
    return join(this.#root, name);
  }

  write(name: string, content = 'secret'): void {
    mkdirSync(dirname(this.at(name)), { recursive: true });
    writeFileSync(this.at(name), content);
  }

  /** Creates or replaces a symbolic link. */
  link(name: string, target: string): void {
    if (existsSync(this.at(name))) unlinkSync(this.at(name));
    symlinkSync(this.at(target), this.at(name));
  }

  async serve(
    files = '.',
    secrets = ['data', 'backups', 'tokens', 'tls/key.pem'].map((name) => this.at(name)),
  ): Promise<void> {
    const site = await openSite(this.at(files), secrets, (problem) => this.warnings.push(problem));
    const server = createServer((request, response) => void serveFile(site, request.url ?? '', request, response));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    this.#port = (server.address() as AddressInfo).port;
  }

  /** Returns the body, or the status if it is not 200. Unlike `fetch`, it sends the path without normalizing it. */
  async get(path: string): Promise<unknown> {
    const request = get({ host: '127.0.0.1', port: this.#port, path, agent: false });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    const body = await text(response);
    return response.statusCode === 200 ? body : response.statusCode;
  }

  async expectHidden(...paths: readonly string[]): Promise<void> {
    for (const path of paths) expect(await this.get(path), path).toBe(404);
  }
}

test('serves public files, and hides private files under every spelling of their paths', async () => {
  const project = new Project();
  for (const name of ['data.js', 'database/a', 'tokens.css', 'tls/about.txt']) project.write(name, 'public');
  await project.serve();
  for (const path of ['/', '/data.js', '/database/a', '/tokens.css', '/tls/about.txt']) {
    expect(await project.get(path), path).toBe('public');
  }
  await project.expectHidden('/data', '/data/', '/data/000003.log', '/tokens', '/tokens/', '/tls/key.pem');
  await project.expectHidden('//data//000003.log', '/%64ata%2F000003.log', '/DATA/000003.log', '/TOKENS', '/tokens%00');
  await project.expectHidden('/tls/../tokens', '/tls/%2e%2e/tokens', '/./tokens', '/data%5C000003.log');
  expect(project.warnings).toEqual([]);
});

testWithLinks('recognizes private paths that are relative, or that lead through links', async () => {
  const project = new Project();
  project.link('alias', 'data');
  project.write('tls/live/cert.pem');
  project.link('live', 'tls/live');
  await project.serve('.', [
    project.at('alias/'),
    relative('.', project.at('tokens')),
    // Windows removes `..` before it follows a link.
    isWindows ? project.at('tls/key.pem') : `${project.at('live')}/../key.pem`,
  ]);
  await project.expectHidden('/data/000003.log', '/alias/000003.log', '/tokens', '/tls/key.pem');
});

testWithLinks('hides symbolic and hard links to private files, and serves those to public files', async () => {
  const project = new Project();
  await project.serve();
  for (const [i, name] of ['data/000003.log', 'tokens', 'tls/key.pem', 'index.html'].entries()) {
    project.link(`soft${i}`, name);
    linkSync(project.at(name), project.at(`hard${i}`));
    for (const path of [`/soft${i}`, `/hard${i}`]) expect(await project.get(path), path).toBe(i < 3 ? 404 : 'public');
  }
});

testWithLinks('hides a file that a private directory links to', async () => {
  const project = new Project();
  project.write('key.json');
  project.link('data/server-key.json', 'key.json');
  await project.serve();
  await project.expectHidden('/key.json');
});

test('hides backups, partial files and replaced keys that are created after the start', async () => {
  const project = new Project();
  await project.serve();
  for (const name of ['backups/a.flotilla', 'backups/b.flotilla.part', 'backups/deep/c', 'new']) project.write(name);
  renameSync(project.at('new'), project.at('tls/key.pem'));
  linkSync(project.at('backups/deep/c'), project.at('hard'));
  await project.expectHidden('/backups/a.flotilla', '/backups/b.flotilla.part', '/hard', '/tls/key.pem');
});

testWithLinks('hides the old and the new target of a private link that is swapped, and renamed data', async () => {
  const project = new Project();
  project.write('tls/next.pem');
  project.link('current.pem', 'tls/key.pem');
  await project.serve('.', [project.at('current.pem'), project.at('data')]);
  project.link('current.pem', 'tls/next.pem');
  renameSync(project.at('data'), project.at('moved'));
  await project.expectHidden('/tls/key.pem', '/tls/next.pem', '/current.pem', '/moved/000003.log');
});

testWithLinks('hides the data after the link to the site is swapped to it, or to its parent', async () => {
  const project = new Project();
  project.write('release/index.html', 'public');
  project.link('site', 'release');
  await project.serve('site');
  expect(await project.get('/')).toBe('public');
  project.link('site', 'data');
  await project.expectHidden('/', '/000003.log');
  project.link('site', '.');
  await project.expectHidden('/data/000003.log');
});

test.each(['data', 'data/public'])('serves nothing from the root %s, and warns', async (root) => {
  const project = new Project();
  project.write('data/public/index.html');
  await project.serve(root);
  await project.expectHidden('/', '/index.html', '/000003.log');
  expect(project.warnings).toEqual([expect.stringContaining('no file is served')]);
});

test.skipIf(isWindows)('does not wait for a named pipe', async () => {
  const project = new Project();
  execFileSync('mkfifo', [project.at('pipe')]);
  await project.serve();
  await project.expectHidden('/pipe');
});

testWithLinks('does not serve a hidden file under its short name on Windows, which a link imitates', async () => {
  const project = new Project();
  project.write('.env');
  project.write('.git/config');
  project.write('chunk~1.js', 'public');
  project.link('ENV~1', '.env');
  project.link('GIT~1', '.git');
  await project.serve();
  expect(await project.get('/ENV~1')).toBe(404);
  expect(await project.get('/GIT~1/config')).toBe(404);
  expect(await project.get('/chunk~1.js')).toBe('public');
});
