/** Which records count as evidence of a registry. `registry.real.test.ts` has real installers write them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';
import { findRegistryVersion } from '../../toolkit/bin/create/registry-version.ts';
import { fullTier } from '../cases.ts';

const version = '1.2.3-rc.1';
const registry = 'https://packages.test/npm/';
const tarballPath = `flotilla/-/flotilla-${version}.tgz`;

type Contents = Readonly<Record<string, object | string>>;

function find(library: string, files: Contents) {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-installed-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const all = { [`${library}/package.json`]: { name: 'flotilla', version }, ...files };
  for (const [path, content] of Object.entries(all)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), typeof content === 'string' ? content : JSON.stringify(content));
  }
  return findRegistryVersion(join(root, library));
}

const npmFiles = (record: object = {}): Contents => ({
  'package.json': { dependencies: { flotilla: `^${version}` } },
  'node_modules/.package-lock.json': {
    packages: { 'node_modules/flotilla': { version, resolved: registry + tarballPath, ...record } },
  },
});

const byNpm = (record: object, files: Contents = {}) =>
  find('node_modules/flotilla', { ...npmFiles(record), ...files });

const byPnpm = (folder: string, settings = `registries:\n  default: ${registry}\n`) =>
  find(`node_modules/.pnpm/${folder}/node_modules/flotilla`, { 'node_modules/.modules.yaml': settings });

test.each([
  ['npm', () => byNpm({})],
  ['npm, without saving', () => byNpm({}, { 'package.json': {} })],
  ['npm, in a manifest with a byte order mark', () => byNpm({}, { 'package.json': '\uFEFF{}\r\n' })],
  ['pnpm', () => byPnpm(`flotilla@${version}`)],
  ['pnpm, with peers', () => byPnpm(`flotilla@${version}_react@19.0.0`)],
  [
    'pnpm, in JSON',
    () => byPnpm(`flotilla@${version}`, JSON.stringify({ registries: { default: registry } }, null, 2)),
  ],
])('finds the registry from which %s has installed the package', async (_, found) => {
  expect(await found()).toEqual({ version, registry });
});

test.each([
  ['a clone', () => find('flotilla', {})],
  ['a copy beside the installed package', () => find('node_modules/copy', npmFiles())],
  ['a global installation', () => find('lib/node_modules/flotilla', {})],
  ['a local tarball', () => byNpm({ resolved: `file:vendor/${tarballPath}` })],
  ['a Git repository', () => byNpm({ resolved: 'git+ssh://git@example.test/flotilla.git#0123abc' })],
  ['a downloaded tarball', () => byNpm({ resolved: `https://example.test/dist/files/flotilla-${version}.tgz` })],
  [
    'a URL in the manifest',
    () => byNpm({}, { 'package.json': { dependencies: { flotilla: registry + tarballPath } } }),
  ],
  ['a path in the manifest', () => byNpm({}, { 'package.json': { devDependencies: { flotilla: 'file:a.tgz' } } })],
  ['a record of another version', () => byNpm({ version: '1.0.0' })],
  ['a record without an origin or a hash', () => byNpm({ resolved: undefined })],
  ['a damaged record', () => byNpm({}, { 'node_modules/.package-lock.json': '{"packa' })],
  ['another name', () => byNpm({}, { 'node_modules/flotilla/package.json': { name: 'fork', version } })],
  ['a registry with credentials', () => byNpm({ resolved: `https://ann:secret@packages.test/${tarballPath}` })],
  ['a registry that would add a setting', () => byNpm({ resolved: `https://a.test/\nca=/${tarballPath}` })],
  ["pnpm's copy of a tarball", () => byPnpm(`flotilla@file+vendor+flotilla-${version}.tgz`)],
  ["pnpm's copy of a longer version", () => byPnpm(`flotilla@${version}0`)],
  ['pnpm without a registry', () => byPnpm(`flotilla@${version}`, 'layoutVersion: 5\n')],
])('has no evidence in %s', async (_, found) => {
  expect(await found()).toBeNull();
});

test('has no evidence if the origin is omitted, and the registry does not answer', fullTier, async () => {
  vi.stubEnv('npm_config_registry', `http://127.0.0.1:${await freePort()}/`);
  expect(await byNpm({ resolved: undefined, integrity: 'sha512-AAAA' })).toBeNull();
});
