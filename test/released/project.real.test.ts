/** The projects that releases have generated work unchanged with today's package. */
import { createServer } from 'node:http';
import { expect, onTestFinished, test, vi } from 'vitest';
import { version } from '../../signaling-server/version.ts';
import { portOf } from '../server/mounted.ts';
import { ProjectFolder } from '../vite/releases/project-folder.ts';
import { npmIn, unpackProject, updateProject } from './released-project.ts';

vi.setConfig({ testTimeout: 600_000 });

async function expectUpdateWorks(project: ProjectFolder, typeCheck = 'tsc'): Promise<void> {
  const { root } = project;
  await updateProject(root);
  expect(JSON.parse(project.read('node_modules/flotilla/package.json'))).toMatchObject({ version });

  expect(await npmIn(root, 'run', 'build')).toContain(`${typeCheck} && vite build`);
  expect(project.has('dist/index.html')).toBe(true);
  expect(await npmIn(root, 'exec', '--no', '--', 'vitest', 'run')).toMatch(/^\s*Tests\s+\d+ passed \(\d+\)$/m);
}

test("a project of fece9267 type-checks, builds and passes its unit tests with today's package", async () => {
  const project = new ProjectFolder();
  unpackProject(project.root);
  await expectUpdateWorks(project);
});

test("a project of f9bebdbc works with today's package, and keeps its two releases and their fingerprints", async () => {
  vi.stubEnv('CI', 'false');
  const project = new ProjectFolder();
  unpackProject(project.root, 'f9bebdbc');
  const frozen = project.snapshot('releases');
  await expectUpdateWorks(project);
  const scripts = Object.values(project.snapshot('dist/assets')).join();
  for (const fingerprint of ['50610946c5', '0dc4ed10b3']) expect(scripts.includes(fingerprint), fingerprint).toBe(true);

  const release = (): Promise<string> => npmIn(project.root, 'exec', '--no', '--', 'flotilla', 'release');
  await release();
  expect(project.snapshot('releases')).toEqual(frozen);

  project.edit('src/board.ts', 'limit: 3', 'limit: 5');
  await release();
  expect(project.ids()).toEqual(['1001-50610946c5', '1002-0dc4ed10b3', expect.stringMatching(/^1003-/)]);
});

test("a template of 0f70c17e works with today's package, and keeps the releases of its live site", async () => {
  vi.stubEnv('CI', 'false');
  const project = new ProjectFolder();
  unpackProject(project.root, '0f70c17e');
  const frozen = project.snapshot('releases');
  const published = project.read('dist/flotilla-releases.json');
  const site = createServer((_, response) => response.end(published)).listen(0, '127.0.0.1');
  onTestFinished(() => void site.close());
  project.edit('flotilla-sites.json', '12001', String(await portOf(site)));

  await expectUpdateWorks(project, 'npm run check');
  expect(project.read('dist/flotilla-releases.json')).toBe(published);
  await npmIn(project.root, 'exec', '--no', '--', 'flotilla', 'release');
  expect(project.snapshot('releases')).toEqual(frozen);

  vi.stubEnv('FLOTILLA_BUILD', 'production');
  const build = (): Promise<string> => npmIn(project.root, 'exec', '--no', '--', 'vite', 'build');
  await build();
  // A stale checkout has neither the second release nor the index that names it.
  project.remove('releases/1002-45972e3641');
  project.remove('releases/index.ts');
  project.edit('src/rules.ts', 'maxSeats = 8', 'maxSeats = 6');
  await npmIn(project.root, 'exec', '--no', '--', 'flotilla', 'release');
  await expect(build()).rejects.toHaveProperty('cause.stderr', expect.stringMatching(/lacks .*: 1002-45972e3641/));
});

test.each(['03f91977', 'fbf8df9a'] as const)(
  "a template of %s works with today's package, and needs no new release",
  async (release) => {
    vi.stubEnv('CI', 'false');
    const project = new ProjectFolder();
    unpackProject(project.root, release);
    const frozen = project.snapshot('releases');
    const published = project.read('dist/flotilla-releases.json');
    project.remove('dist');

    await expectUpdateWorks(project, 'npm run check');
    expect(project.read('dist/flotilla-releases.json')).toBe(published);
    await npmIn(project.root, 'exec', '--no', '--', 'flotilla', 'release');
    expect(project.snapshot('releases')).toEqual(frozen);
  },
);
