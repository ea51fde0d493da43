/**
 * Loads the project's Playwright, which is either `@playwright/test` or `playwright`. The former depends on the latter,
 * but Yarn's Plug'n'Play resolves only a package that the project declares. The rest of the kit imports only types.
 */
import { createRequire } from 'node:module';
import { dirname, sep } from 'node:path';
import type * as Playwright from 'playwright/test';
import { RaftError } from '../../src/errors.ts';
import { checkPackageVersion } from '../../src/optional-package.ts';

// With a top-level `await import()`, the tests of a CommonJS project could not load the kit.
const load = createRequire(import.meta.url);

/** In order of preference. */
const packages = [
  { name: '@playwright/test', entry: '@playwright/test' },
  { name: 'playwright', entry: 'playwright/test' },
] as const;

function loadPlaywright(): typeof Playwright {
  const installed = packages.flatMap(({ name, entry }) => {
    try {
      return { name, file: load.resolve(entry) };
    } catch {
      return [];
    }
  });
  // Playwright throws if a second version is loaded, so the package of the running test runner comes first.
  const loaded = Object.keys(load.cache);
  const chosen =
    installed.find(({ file }) => loaded.some((path) => path.startsWith(dirname(file) + sep))) ?? installed[0];
  if (chosen === undefined) {
    throw new RaftError('NOT_SUPPORTED', 'flotilla/playwright requires Playwright: npm install -D @playwright/test');
  }
  checkPackageVersion(chosen.name);
  return load(chosen.file) as typeof Playwright;
}

export const playwright: typeof Playwright = loadPlaywright();
