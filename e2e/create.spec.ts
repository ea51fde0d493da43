/** Follows the commands that `flotilla create` prints, in a starter that has been moved away from its creator. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createProject } from './created-project.ts';
import { expect, test } from './fixtures.ts';

test('the starter installs from its own copy of the package, builds, and passes its tests', async () => {
  test.setTimeout(600_000);
  const project = await createProject();
  try {
    const lock = JSON.parse(readFileSync(join(project.folder, 'package-lock.json'), 'utf8')) as {
      readonly packages: Readonly<Record<string, { readonly resolved?: string }>>;
    };
    expect(lock.packages['node_modules/flotilla']?.resolved).toMatch(/^file:vendor\/flotilla-[^/]+\.tgz$/);

    await project.run('npm', 'run', 'build');
    expect(existsSync(join(project.folder, 'dist/index.html'))).toBe(true);

    // Both runners must have run something: Vitest first, then Playwright.
    const output = await project.run('npm', 'test');
    expect(output).toMatch(/^\s*Tests\s+\d+ passed \(\d+\)$/m);
    expect(output).toMatch(/^\s*\d+ passed \([\d.]+m?s?\)$/m);
    expect(output).not.toMatch(/\d+ skipped/);
  } finally {
    project.remove();
  }
});
