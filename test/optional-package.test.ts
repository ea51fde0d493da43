/** Tests that optional peer dependencies never block an install, and that their version is checked on use. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import type * as OptionalPackage from '../src/optional-package.ts';

interface Manifest {
  readonly peerDependencies: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta: Readonly<Record<string, unknown>>;
}

// The check finds packages relative to its own file, so a copy of it runs in a project with made-up versions.
const project = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-peers-')));
afterAll(() => rmSync(project, { recursive: true }));
for (const file of [
  'src/optional-package.ts',
  'src/errors.ts',
  'src/copies.ts',
  'signaling-server/optional-peers.ts',
]) {
  cpSync(file, join(project, file));
}
const copy = join(project, 'src/optional-package.ts');
const { optionalPackage, requirePackages } = (await import(/* @vite-ignore */ copy)) as typeof OptionalPackage;

function install(name: string, version: string): void {
  mkdirSync(join(project, 'node_modules', name), { recursive: true });
  writeFileSync(join(project, 'node_modules', name, 'package.json'), JSON.stringify({ version, exports: {} }));
}

const load = (): Promise<string> => Promise.resolve('loaded');

// Of all ranges, only `*` makes npm accept every prerelease.
test.each(['package.json', 'signaling-server/package.json'])('every peer in %s is optional and is `*`', (file) => {
  const { peerDependencies, peerDependenciesMeta } = JSON.parse(readFileSync(file, 'utf8')) as Manifest;
  for (const [name, range] of Object.entries(peerDependencies)) {
    expect([name, range, peerDependenciesMeta[name]]).toEqual([name, '*', { optional: true }]);
  }
});

test.each(['8.2.0', '8.10.0', '10.0.0', '9.0.0-beta.1', '0.0.0-experimental-1'])('accepts pg %s', async (version) => {
  install('pg', version);
  expect(await optionalPackage('pg', load)).toBe('loaded');
});

test.each(['7.18.2', '8.1.0'])('refuses pg %s, and names both versions', async (version) => {
  install('pg', version);
  const message = `pg 8.2.0 or newer is required, but ${version} is installed: npm install pg@latest`;
  await expect(optionalPackage('pg', load)).rejects.toMatchObject({ code: 'NOT_SUPPORTED', message });
  await expect(requirePackages('a server', { pg: load })).rejects.toMatchObject({ code: 'NOT_SUPPORTED', message });
});

test('accepts a package whose version is unknown, as in a bundle', async () => {
  expect(await optionalPackage('proxy-addr', load)).toBe('loaded');
});
