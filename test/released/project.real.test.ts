import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { version } from '../../signaling-server/version.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { npmIn, unpackProject, updateProject } from './released-project.ts';

test("a project of fece9267 type-checks, builds and passes its unit tests with today's package", async () => {
  const folder = temporaryFolder();
  unpackProject(folder);
  await updateProject(folder);
  const installed = readFileSync(join(folder, 'node_modules/flotilla/package.json'), 'utf8');
  expect(JSON.parse(installed)).toMatchObject({ version });

  expect(await npmIn(folder, 'run', 'build')).toContain('tsc && vite build');
  expect(existsSync(join(folder, 'dist/index.html'))).toBe(true);
  expect(await npmIn(folder, 'exec', '--no', '--', 'vitest', 'run')).toMatch(/^\s*Tests\s+\d+ passed \(\d+\)$/m);
}, 600_000);
