/** Installs, checks, tests and deploys each template of `flotilla create`, from the packed package. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CreatedProject, createProject } from './created-project.ts';
import { expect, test } from './fixtures.ts';
import { offlineWrangler } from './wrangler-dev.ts';

const templates = {
  react: { view: 'View.tsx', checker: 'tsc' },
  vue: { view: 'View.vue', checker: 'vue-tsc' },
  svelte: { view: 'View.svelte', checker: 'svelte-check' },
};
type Template = keyof typeof templates;

const read = ({ folder }: CreatedProject, path: string): string => readFileSync(join(folder, path), 'utf8');

async function withProject(options: readonly string[], use: (project: CreatedProject) => Promise<void>): Promise<void> {
  test.setTimeout(900_000);
  const project = await test.step('create and install', () => createProject(...options));
  // This stands for a developer's computer: in CI, no release is made.
  Object.assign(project.env, offlineWrangler, { XDG_CONFIG_HOME: join(project.folder, '.wrangler/home'), CI: 'false' });
  try {
    await use(project);
  } finally {
    project.remove();
  }
}

async function expectToPassAndDryRun(project: CreatedProject, template: Template): Promise<void> {
  const dryRun = ['run', 'deploy', '--', '--dry-run', '--outdir', '.wrangler/upload'];
  // Wrangler runs the project's build, which checks the types.
  const deployed = await test.step('dry run', () => project.run('npm', ...dryRun));
  expect(deployed).toContain(`> ${templates[template].checker}`);
  expect(read(project, '.wrangler/upload/worker.js')).toContain('SignalingObject');
  expect(read(project, 'dist/index.html')).toContain('/assets/');
  expect(existsSync(join(project.folder, 'releases'))).toBe(false);

  // Both runners must have run something: Vitest first, then Playwright.
  const tested = await test.step('npm test', () => project.run('npm', 'test'));
  expect(tested).toMatch(/^\s*Tests\s+\d+ passed \(\d+\)$/m);
  expect(tested).toMatch(/^\s*\d+ passed \([\d.]+m?s?\)$/m);
  expect(tested).not.toMatch(/\d+ skipped/);
}

/** Runs the project's own commands. In place of Wrangler it only builds, so nothing is published. */
const npx = `#!/bin/sh
if [ "$1" = --no ]; then shift 2; exec "$@"; fi
exec npm run build
`;

/** Runs `flotilla deploy` without `--dry-run`. */
function deployLocally(project: CreatedProject): Promise<string> {
  const bin = join(project.folder, '../bin');
  mkdirSync(bin, { recursive: true });
  writeFileSync(join(bin, 'npx'), npx, { mode: 0o755 });
  const path = [bin, join(project.folder, 'node_modules/.bin'), project.env.PATH].join(':');
  const command = [process.execPath, 'node_modules/flotilla/dist/lib/src/node/cli.js', 'deploy'];
  return project.run('env', '-u', 'npm_lifecycle_event', `PATH=${path}`, ...command);
}

async function expectToReleaseOnlyWhatCompiles(project: CreatedProject, template: Template): Promise<void> {
  const view = `src/${templates[template].view}`;
  const correct = read(project, view);
  const releases = join(project.folder, 'releases');
  // This command is in the markup, which only the framework's own checker reads.
  writeFileSync(join(project.folder, view), correct.replace("op: 'remove'", "op: 'misspelled'"));
  await expect(deployLocally(project)).rejects.toThrow(/misspelled.* is not assignable/);
  expect(existsSync(releases)).toBe(false);

  writeFileSync(join(project.folder, view), correct);
  await deployLocally(project);
  const [id = 'no release'] = readdirSync(releases).filter((name) => /^\d+-/.test(name));
  expect(read(project, 'dist/flotilla-releases.json')).toContain(id);
}

// The gate runs Vue, because the starter and `npm run check` cover much of the React template.
test('the vue template installs, compiles, deploys as a dry run, and passes its tests', async () => {
  await withProject(['--template', 'vue'], (project) => expectToPassAndDryRun(project, 'vue'));
});

for (const [template, ...options] of [['react'], ['svelte'], ['vue', '--hosted']] as const) {
  const name = [template, ...options].join(' ');
  test(`--template ${name} does the same, and is released only if its view compiles @long`, async () => {
    await withProject(['--template', template, ...options], async (project) => {
      expect(read(project, 'worker.js')).toContain(options.length > 0 ? 'hostingWorker()' : 'signalingWorker()');
      await expectToPassAndDryRun(project, template);
      await test.step('release', () => expectToReleaseOnlyWhatCompiles(project, template));
    });
  });
}
