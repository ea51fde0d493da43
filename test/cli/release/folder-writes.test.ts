/** What the release tool refuses to write or to delete. */
import { existsSync, readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readText } from '../../../src/vite/releases/saved-files.ts';
import { refuseForeignIndex, removeScratch, writeRelease } from '../../../toolkit/bin/release/folder-writes.ts';
import type { FrozenFiles } from '../../../toolkit/bin/release/frozen-files.ts';
import { FrozenProject } from '../../vite/releases/frozen-project.ts';

const rules = { 'src/rules.ts': 'export const machine = 0;' };

test("refuses to replace a developer's own index, but not a generated one", async () => {
  const project = new FrozenProject(rules);
  await project.freeze();
  refuseForeignIndex(project.at('releases'));
  project.write({ 'releases/index.ts': 'export const mine = 1;' });
  expect(() => refuseForeignIndex(project.at('releases'))).toThrow('is not a generated file');
});

test('deletes only the temporary folders of runs that have ended', () => {
  // No system has a process id this high.
  const ended = String(2 ** 30);
  const kept = [`.scratch-${process.pid}`, `my-notes-${ended}`];
  const files = [...kept, `.scratch-${ended}`].map((name) => [`releases/${name}/file`, ''] as const);
  const project = new FrozenProject({ ...rules, ...Object.fromEntries(files) });
  removeScratch(project.at('releases'));
  expect(readdirSync(project.at('releases')).sort()).toEqual(kept);
});

test('writes no release whose files do not have its id', async () => {
  const project = new FrozenProject(rules);
  const folder = project.at(`releases/${await project.freeze()}`);
  const files = new Map(readdirSync(folder).map((name) => [name, readText(`${folder}/${name}`)]));
  const frozen = { id: '1001-0123456789', files } as Partial<FrozenFiles> as FrozenFiles;
  await expect(writeRelease(project.at('other'), frozen)).rejects.toThrow('Nothing was released');
  expect(existsSync(project.at('other'))).toBe(false);
});
