/** The projects that `flotilla create` of a release generated, for tests of what their owners do today. */
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { at } from '../../scripts/shared/pages.ts';
import { extract, type Release } from './archives.ts';

/** Writes the project's files. `package.json` names the release's tarball in `vendor/`, which is not among them. */
export function unpackProject(folder: string, release: Release = 'fece9267'): void {
  extract(release, 'project.br', folder);
}

/** Runs npm outside our test run and without our tools, and returns its standard output. */
export async function npmIn(folder: string, ...args: readonly string[]): Promise<string> {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(VITEST|FORCE_COLOR|NODE_ENV$)/.test(name));
  const PATH = process.env.PATH?.replaceAll(/[^:]*node_modules\/\.bin:/g, '');
  const env = { ...Object.fromEntries(inherited), PATH, NO_COLOR: '1' };
  try {
    return (await promisify(execFile)('npm', args, { cwd: folder, env, maxBuffer: Infinity })).stdout;
  } catch (cause) {
    // The compiler and Vitest report on the standard output, which the error's message omits.
    throw new Error(`npm ${args.join(' ')} failed:\n${(cause as { readonly stdout?: string }).stdout}`, { cause });
  }
}

/** Updates an unpacked project to today's package as `docs/upgrading.md` says. Needs the npm registry. */
export async function updateProject(folder: string): Promise<void> {
  const vendor = join(folder, 'vendor');
  mkdirSync(vendor, { recursive: true });
  const tarball = await npmIn(at(''), 'pack', '--silent', '--pack-destination', vendor);
  await npmIn(folder, 'install', '--prefer-offline', '--no-audit', '--no-fund', `./vendor/${tarball.trim()}`);
}
