/**
 * The oldest usable version of each optional peer dependency, of this package and of `flotilla`. Both declare their
 * peers as `*`, because npm enforces any other range even in a project that never uses the feature. The version is
 * checked here instead, when the feature is used.
 */

const oldestVersions = {
  // Has the same version numbers as `playwright`.
  '@playwright/test': '1.60.0',
  '@redis/client': '5.0.0',
  'classic-level': '2.0.0',
  'node-datachannel': '0.33.4',
  // Earlier versions garble the protocol messages that `runStatement` sends before a statement.
  pg: '8.2.0',
  // Adds the `streamWrite` hook, which escapes the log's lines.
  pino: '9.6.0',
  // Adds the `noDefaults` option, without which a page can be neither hidden nor frozen.
  playwright: '1.60.0',
  'prom-client': '14.0.0',
  'proxy-addr': '2.0.0',
} as const;

export type OptionalPeer = keyof typeof oldestVersions;

/** Returns the version that an import would load; null if it is unknown, for example in a bundle. */
function installedVersion(name: string): string | null {
  try {
    // Not imported, so that bundlers do not try to trace these files.
    const { createRequire } = process.getBuiltinModule('node:module');
    const { existsSync, readFileSync } = process.getBuiltinModule('node:fs');
    // The `exports` of some packages hide `package.json` from `require`.
    const files = createRequire(import.meta.url)
      .resolve.paths(name)
      ?.map((folder) => `${folder}/${name}/package.json`);
    const file = files?.find((path) => existsSync(path));
    return file === undefined ? null : (JSON.parse(readFileSync(file, 'utf8')) as { version: string }).version;
  } catch {
    return null;
  }
}

/**
 * Returns an error message if the installed version of a package is too old, and otherwise null. A prerelease counts as
 * its release, and a build such as `0.0.0-experimental-1` is accepted.
 */
export function versionProblem(name: OptionalPeer): string | null {
  const version = installedVersion(name);
  const [release = '0.0.0'] = /^\d+\.\d+\.\d+/.exec(version ?? '') ?? [];
  const oldest = oldestVersions[name];
  if (release === '0.0.0' || release.localeCompare(oldest, 'en', { numeric: true }) >= 0) return null;
  // Most projects get `playwright` through `@playwright/test`, and a second copy would break all their tests.
  const update = name.includes('playwright') ? '-D @playwright/test' : name;
  return `${name} ${oldest} or newer is required, but ${version} is installed: npm install ${update}@latest`;
}

/** @throws Error if the installed version of the package is too old */
export function checkVersion(name: OptionalPeer): void {
  const problem = versionProblem(name);
  if (problem !== null) throw new Error(problem);
}
