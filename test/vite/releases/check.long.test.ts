/** What a production build accepts and refuses, once a project has a release. */
import { mkdirSync, readdirSync, renameSync, symlinkSync } from 'node:fs';
import { format } from 'oxfmt';
import { describe, expect, test } from 'vitest';
import { outdatedImports } from '../../../src/vite/releases/check.ts';
import { commitState } from '../../../src/vite/releases/git.ts';
import { readHistory } from '../../../src/vite/releases/history.ts';
import { renameImports } from '../../../toolkit/bin/release/folder-writes.ts';
import { FrozenProject } from './frozen-project.ts';
import { inUtf16 } from './project-folder.ts';

const files = {
  'src/rules.ts': `import { most } from 'limits';\nimport { least } from './least.ts';\nexport const machine = [least, most];\n`,
  'src/least.ts': 'export const least = 1;\n',
};

async function released(subfolder?: string): Promise<{ project: FrozenProject; id: string }> {
  const project = new FrozenProject(files, subfolder);
  project.install('limits', { version: '1.0.0', dependencies: { '@scope/inner': '*' } }, 'export const most = 3;\n');
  project.install('@scope/inner', { version: '2.0.0' }, '');
  return { project, id: await project.freeze() };
}

async function releaseAgain(project: FrozenProject, parent: string, least = 2): Promise<string> {
  project.write({ 'src/least.ts': `export const least = ${least};\n` });
  return project.freeze({ version: 1002, parents: [parent] });
}

test('a project without releases has none, and its first one gets the id of its earlier builds', async () => {
  const project = new FrozenProject({
    'src/rules.ts': 'export const machine = 0;',
    'releases/notes.md': '1-0123456789',
  });
  expect(await project.check()).toBeUndefined();
  const id = await project.firstId();
  expect(await project.freeze()).toBe(id);
  expect(await project.check()).toBe(id);
});

test('refuses an edit of an imported file, and an unfinished release', async () => {
  const { project, id } = await released();
  project.edit('src/least.ts', '1', '2');
  await expect(project.check()).rejects.toThrow(
    `src/rules.ts have changed since the release ${id}.\nRun \`npx flotilla release\``,
  );
  project.write({ ...files, [`releases/next/from-${id}.ts`]: '' });
  await expect(project.check()).rejects.toThrow('belongs to a release that is not finished');
});

test('copies files with one name, also in another case, and a package.json, under names of their own', async () => {
  const names = ['a/limit.ts', 'b/Limit.ts', 'c/limit.ts', 'package.json'];
  const project = new FrozenProject({
    'src/rules.ts': `${names.map((name) => `import '../${name}';`).join('')} export const machine = 0;`,
    ...Object.fromEntries(names.map((name, i) => [name, String(i)])),
  });
  const id = await project.freeze();
  const frozen = ['Limit-2.ts', 'limit-3.ts', 'limit.ts', 'package-2.json', 'release.json', 'rules.ts'];
  expect(readdirSync(project.at(`releases/${id}`)).sort()).toEqual(frozen);
  expect(await project.check()).toBe(id);
});

describe('the folder of a release', () => {
  test('may be formatted, saved on Windows, and get files of a file manager', async () => {
    const { project, id } = await released();
    for (const [path, text] of Object.entries(project.snapshot('releases'))) {
      const { code } = await format(path, text, { printWidth: 20, semi: false, sortImports: {} });
      project.write({ [path]: `\uFEFF${code.replaceAll('\n', '\r\n')}` });
    }
    project.write({ [`releases/${id}/.DS_Store`]: '', [`releases/${id} copy/rules.ts`]: '' });
    expect(await project.check()).toBe(id);
  });

  test.each([
    ['least.ts', '= 1', '= 2'],
    ['least.ts', 'export', '<<<<<<< HEAD\nexport'],
    ['rules.ts', './least.ts', '../../src/least.ts'],
    ['rules.ts', "'limits'", "'other'"],
    ['release.json', '1001', '1002'],
    ['release.json', '"version": "1.0.0"', '"version": "1.1.0"'],
    ['release.json', '"parents"', '"adopted": true, "parents"'],
    ['release.json', '{', '['],
  ])('is refused after an edit of %s from %j to %j', async (file, from, to) => {
    const { project, id } = await released();
    project.edit(`releases/${id}/${file}`, from, to);
    await expect(project.check()).rejects.toThrow(`${id} was edited`);
  });

  test('names the command that undoes a committed edit', async () => {
    const { project, id } = await released();
    project.commit();
    project.remove(`releases/${id}/least.ts`);
    project.commit();
    const message = await project.check().catch(String);
    const [, source = ''] = /git restore (--source=\w+) -- /.exec(message ?? '') ?? [];
    project.git('restore', source, '--', `releases/${id}`);
    expect(await project.check()).toBe(id);
  });

  test('from a later Flotilla asks for that version', async () => {
    const { project, id } = await released();
    project.edit(`releases/${id}/release.json`, '"format": 1', '"format": 2');
    await expect(project.check()).rejects.toThrow(/^A newer Flotilla/);
  });

  test('is missed through the index and through its successor, without Git', async () => {
    const { project, id } = await released();
    await releaseAgain(project, id);
    project.remove(`releases/${id}`);
    await expect(project.check()).rejects.toThrow(`${id} was deleted`);
    project.remove('releases/index.ts');
    await expect(project.check()).rejects.toThrow(`${id} is missing`);
  });

  test.each(['.', '..'])('is missed after a revert in the repository %s, unless it was never deployed', async (top) => {
    const { project, id } = await released('äpp [1]');
    project.git('init', top);
    project.commit();
    const second = await releaseAgain(project, id);
    project.commit();
    project.write({ [`releases/${second}/.DS_Store`]: '' });
    project.git('revert', '--no-edit', 'HEAD');
    await expect(project.check()).rejects.toThrow(`${second} was deleted`);
    project.write({ 'releases/never-deployed.txt': `\uFEFF${second}\r\n` });
    expect(await project.check()).toBe(id);
    project.write({ 'releases/never-deployed.txt': inUtf16(second) });
    expect(await project.check()).toBe(id);
  });

  test('is missed after a revert of the only release, and after a merge that has dropped it', async () => {
    const { project, id } = await released();
    project.commit();
    project.git('switch', '--create', 'other');
    const second = await releaseAgain(project, id);
    project.commit();
    project.git('switch', 'main');
    expect(await project.check()).toBe(id);
    project.git('merge', '--strategy=ours', '--no-edit', 'other');
    await expect(project.check()).rejects.toThrow(`${second} was deleted`);
    project.remove('releases');
    await expect(project.check()).rejects.toThrow('was deleted');
  });

  test('is reported until it is committed, also if Git ignores it', async () => {
    const { project } = await released();
    const state = (): string => commitState(project.at('releases'));
    expect(state()).toBe('no repository');
    project.git('init');
    expect(state()).toBe('uncommitted');
    project.write({ '.gitignore': 'releases\n' });
    expect(state()).toBe('ignored');
    project.write({ '.gitignore': '.DS_Store\n', 'releases/.DS_Store': '' });
    project.commit();
    expect(state()).toBe('committed');
  });
});

test('refuses an index that differs from the folders, and two releases without a successor', async () => {
  const { project, id } = await released();
  await releaseAgain(project, id);
  const index = project.read('releases/index.ts');
  for (const text of [index.replace(', 1002,', ', 1003,'), `<<<<<<< HEAD\n${index}`]) {
    project.write({ 'releases/index.ts': text });
    await expect(project.check()).rejects.toThrow('does not match its releases');
  }
  await releaseAgain(project, id, 3);
  await expect(project.check()).rejects.toThrow(/^No release joins 1002-\w+ and 1002-\w+ yet/);
});

describe('a package', () => {
  test('that is updated needs its old version under an alias, and a new release', async () => {
    const { project, id } = await released();
    renameSync(project.at('node_modules/limits'), project.at('old'));
    await expect(project.check()).rejects.toThrow('not installed. Run: npm install -E limits@1.0.0');
    project.install('limits', { version: '1.1.0' }, 'export const most = 2;\n');
    await expect(project.check()).rejects.toThrow('npm install -E limits-1.0.0@npm:limits@1.0.0');
    project.write({ 'pnpm-lock.yaml': '' });
    await expect(project.check()).rejects.toThrow('pnpm add -E limits-1.0.0@npm:limits@1.0.0');

    renameSync(project.at('old'), project.at('node_modules/limits-1.0.0'));
    await expect(project.check()).rejects.toThrow('must now import limits-1.0.0');
    for (const release of (await readHistory(project.at('releases'))).releases) {
      await renameImports(release, outdatedImports(release, project.working().installed));
    }
    expect(project.read(`releases/${id}/rules.ts`)).toContain("from 'limits-1.0.0'");
    await expect(project.check()).rejects.toThrow('have changed');
    const second = await project.freeze({ version: 1002, parents: [id] });
    expect(await project.check()).toBe(second);
  });

  test('is refused if one of its dependencies is updated, or if it is patched', async () => {
    const { project } = await released();
    project.install('@scope/inner', { version: '2.0.1' }, '');
    await expect(project.check()).rejects.toThrow('"overrides":{"limits":{"@scope/inner":"2.0.0"}}');
    project.install('@scope/inner', { version: '2.0.0' }, 'patched');
    await expect(project.check()).rejects.toThrow('the installed files of @scope/inner@2.0.0 differ');
  });

  test.each(['limits', /^lim/])('is refused if the alias %s replaces it, even only in a release', async (find) => {
    const { project, id } = await released();
    project.aliases = [{ find }];
    await expect(project.firstId()).rejects.toThrow('src/rules.ts imports the package limits, which an alias');
    project.write({ 'src/rules.ts': 'export const machine = 0;' });
    const second = await project.freeze({ version: 1002, parents: [id] });
    await expect(project.check()).rejects.toThrow(`${id} imports the package limits, which an alias`);
    project.aliases = [{ find: 'lim' }];
    expect(await project.check()).toBe(second);
  });

  test('may be laid out as pnpm does, and differ in what depends on the system', async () => {
    const { project, id } = await released();
    const store = project.at('node_modules/.pnpm/limits@1.0.0/node_modules');
    mkdirSync(store, { recursive: true });
    for (const name of ['limits', '@scope']) renameSync(project.at(`node_modules/${name}`), `${store}/${name}`);
    symlinkSync(`${store}/limits`, project.at('node_modules/limits'), 'junction');
    const optional = { optionalDependencies: { native: '*' }, peerDependencies: { typescript: '*' } };
    const manifest = { version: '1.0.0', dependencies: { '@scope/inner': '*', native: '*' }, ...optional };
    project.install('limits', manifest, 'export const most = 3;\r\n');
    for (const name of ['native', 'typescript']) project.install(name, { version: '1.0.0' }, '');
    expect(await project.check()).toBe(id);
  });
});
