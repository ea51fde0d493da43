/** Creates a project as a user would: with `flotilla create` from the packed package, outside the repository. */
import { execFile } from 'node:child_process';
import { mkdtempSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { installPackedPackage } from '../scripts/shared/packed-package.ts';

export interface CreatedProject {
  /** The project's folder, whose path contains a space. */
  readonly folder: string;
  /** The environment for commands in the project: with `CHROMIUM_PATH`, and without the variables of our test run. */
  readonly env: NodeJS.ProcessEnv;
  /** Runs a command in the project and returns its standard output. If it fails, the error contains all its output. */
  run(command: string, ...args: readonly string[]): Promise<string>;
  remove(): void;
}

function userEnvironment(): NodeJS.ProcessEnv {
  // The project's runners must not mistake themselves for workers of ours.
  const ours = /^(PW_|PWTEST_|PLAYWRIGHT_|TEST_|VITEST|FORCE_COLOR|NODE_ENV$)/;
  const inherited = Object.entries(process.env).filter(([name]) => !ours.test(name));
  // `npm run` puts our tools on the path, where they would hide a dependency that the project lacks.
  const PATH = process.env.PATH?.replaceAll(/[^:]*node_modules\/\.bin:/g, '');
  return { ...Object.fromEntries(inherited), PATH, NO_COLOR: '1', CHROMIUM_PATH: ensureChromium('full') };
}

/**
 * Creates a project, deletes the package that created it, and moves the project.
 * @param options more arguments for `flotilla create`. Without any, the project is the starter.
 */
export async function createUninstalledProject(...options: readonly string[]): Promise<CreatedProject> {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-created-')));
  const folder = join(root, 'moved board');
  const env = userEnvironment();
  const remove = (): void => rmSync(root, { recursive: true, force: true });
  const runIn = (cwd: string, command: string, args: readonly string[]): Promise<string> =>
    new Promise((resolve, reject) => {
      execFile(command, args, { cwd, env, maxBuffer: Infinity }, (error, stdout) => {
        if (error === null) resolve(stdout);
        else reject(new Error(`${error.message}\n${stdout}`));
      });
    });
  try {
    const creator = join(root, 'creator');
    await installPackedPackage(creator, []);
    const cli = 'node_modules/flotilla/dist/lib/src/node/cli.js';
    await runIn(creator, process.execPath, [cli, 'create', 'My Board', ...options]);
    renameSync(join(creator, 'My Board'), folder);
    rmSync(creator, { recursive: true });
  } catch (error) {
    remove();
    throw error;
  }
  return { folder, env, run: (command, ...args) => runIn(folder, command, args), remove };
}

/** Like `createUninstalledProject`, and then installs the project with npm. */
export async function createProject(...options: readonly string[]): Promise<CreatedProject> {
  const project = await createUninstalledProject(...options);
  try {
    await project.run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund');
  } catch (error) {
    project.remove();
    throw error;
  }
  return project;
}
