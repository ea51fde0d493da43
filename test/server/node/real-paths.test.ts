/** The comparison behind the guards of `public/` and `dist/`, on whichever kind of disk the test runs. */
import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isInFolder, isSameFolder } from '../../../src/server/node/real-paths.ts';
import { hasSymlinks } from '../../platform.ts';
import { temporaryFolder } from '../hosting/fixture.ts';

/** Creates a project with `public`, and returns a function that resolves its paths. */
function project(): (path: string) => string {
  const root = temporaryFolder();
  mkdirSync(join(root, 'public'));
  return (path) => join(root, path);
}

test('compares whole segments', () => {
  const at = project();
  const inside = ['public', 'public/a/b', 'public/..a'];
  const paths = [...inside, '.', 'public-backup', 'a/public', '../public'];
  expect(paths.filter((path) => isInFolder(at('public'), at(path)))).toEqual(inside);
  expect(paths.filter((path) => isSameFolder(at('public'), at(path)))).toEqual(['public']);
});

test('ignores case if the disk does, also for a folder that does not exist yet', () => {
  const at = project();
  const ignoresCase = existsSync(at('PUBLIC'));
  expect(isInFolder(at('public'), at('Public/backup'))).toBe(ignoresCase);
  expect(isSameFolder(at('dist'), at('DIST'))).toBe(ignoresCase);
});

test('ignores case if the disk cannot be probed', () => {
  const empty = temporaryFolder();
  expect(isInFolder(join(empty, 'public'), join(empty, 'Public/backup'))).toBe(true);
});

test.runIf(hasSymlinks)('recognizes links into the folder and out of it', () => {
  const at = project();
  symlinkSync(at('public'), at('in'));
  symlinkSync(temporaryFolder(), at('public/out'));
  expect(isInFolder(at('public'), at('in/backup'))).toBe(true);
  expect(isInFolder(at('public'), at('public/out/backup'))).toBe(true);
});
