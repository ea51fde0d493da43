/** Follows the commands that `flotilla create` prints, in a starter that has been moved away from its creator. */
import { createHash } from 'node:crypto';
import { appendFileSync, cpSync, existsSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CreatedProject, createProject, createUninstalledProject } from './created-project.ts';
import { expect, test } from './fixtures.ts';

const read = ({ folder }: CreatedProject, path: string): Buffer => readFileSync(join(folder, path));

type Manager = readonly [string, ...string[]];

async function expectToBuild(project: CreatedProject, manager: Manager): Promise<void> {
  await project.run(...manager, 'run', 'build');
  expect(existsSync(join(project.folder, 'dist/index.html'))).toBe(true);
  expect(existsSync(join(project.folder, 'releases'))).toBe(false);
  const notices = read(project, 'dist/licenses.txt').toString();
  expect(notices).toMatch(/^## flotilla .*Apache License.*^simple-peer \(MIT\).*^## react /ms);
}

async function expectToPass(project: CreatedProject, manager: Manager): Promise<void> {
  const built = read(project, 'dist/index.html').toString();
  // Both runners must have run something: Vitest first, then Playwright.
  const output = await project.run(...manager, 'test');
  expect(output).toMatch(/^\s*Tests\s+\d+ passed \(\d+\)$/m);
  expect(output).toMatch(/^\s*\d+ passed \([\d.]+m?s?\)$/m);
  expect(output).not.toMatch(/\d+ skipped/);
  expect(read(project, 'dist/index.html').toString()).toBe(built);
}

/** After a release, the tests still run an edited reducer, which a build refuses. */
async function expectToPassAfterRelease(project: CreatedProject, manager: Manager): Promise<void> {
  project.env.CI = 'false';
  await project.run('npx', '--no', '--', 'flotilla', 'release');
  const rules = read(project, 'src/board.ts').toString();
  writeFileSync(join(project.folder, 'src/board.ts'), rules.replace('Untitled board', 'Unnamed board'));
  await expect(project.run(...manager, 'run', 'build')).rejects.toThrow('have changed since the release');
  await expectToPass(project, manager);
  writeFileSync(join(project.folder, 'src/board.ts'), rules);
}

/** Runs the README's commands for an update, from a changed copy of the installed package with the same version. */
async function expectToUpdate(project: CreatedProject, lockFile: string, install: string): Promise<void> {
  const clone = join(project.folder, '../flotilla');
  cpSync(realpathSync(join(project.folder, 'node_modules/flotilla')), clone, { recursive: true });
  appendFileSync(join(clone, 'dist/lib/src/index.js'), '\n// a later fix\n');

  const [commands = ''] = /^npm pack [^`]*/m.exec(read(project, 'README.md').toString()) ?? [];
  await project.run('sh', '-ec', commands.replace('npm install', `${install} --prefer-offline`));
  expect(read(project, 'node_modules/flotilla/dist/lib/src/index.js').toString()).toContain('// a later fix');
  // With the old hash, the project would not install on another computer.
  const [tarball = ''] = /vendor\/\S+\.tgz/.exec(commands) ?? [];
  const hash = createHash('sha512').update(read(project, tarball)).digest('base64');
  expect(read(project, lockFile).toString()).toContain(`sha512-${hash}`);
  expect(await project.run('npx', '--no', '--', 'flotilla', 'release')).toContain('is released as 1001-');
}

test('the starter installs from its own copy of the package, builds, and passes its tests @long', async () => {
  test.setTimeout(600_000);
  const project = await createProject();
  try {
    const lock = JSON.parse(read(project, 'package-lock.json').toString()) as {
      readonly packages: Readonly<Record<string, { readonly resolved?: string }>>;
    };
    expect(lock.packages['node_modules/flotilla']?.resolved).toMatch(/^file:vendor\/flotilla-[^/]+\.tgz$/);
    await expectToBuild(project, ['npm']);
    await expectToPass(project, ['npm']);
  } finally {
    project.remove();
  }
});

test('the starter passes its tests after a release, and updates its copy of the package @long', async () => {
  test.setTimeout(600_000);
  const project = await createProject();
  try {
    await expectToBuild(project, ['npm']);
    await expectToPassAfterRelease(project, ['npm']);
    await expectToUpdate(project, 'package-lock.json', 'npm install');
  } finally {
    project.remove();
  }
});

test('the starter with --hosted does the same with pnpm @long', async () => {
  test.setTimeout(600_000);
  const project = await createUninstalledProject('--hosted');
  const pnpm = ['npx', '--yes', 'pnpm@12.32.0'] as const;
  try {
    expect(read(project, 'worker.js').toString()).toContain('hostingWorker()');
    await project.run(...pnpm, 'install', '--prefer-offline');
    await expectToBuild(project, pnpm);
    await expectToPassAfterRelease(project, pnpm);
    await expectToUpdate(project, 'pnpm-lock.yaml', `${pnpm.join(' ')} add`);
  } finally {
    project.remove();
  }
});
