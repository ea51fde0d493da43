/** The steps of `flotilla deploy`, in the current directory. Each step is a process of its own. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeLines } from '../../../signaling-server/operations/output.ts';
import type { Variables } from '../../../src/vite/releases/build-kind.ts';
import { Refusal } from '../../../src/vite/releases/refusal.ts';
import { strictSettingsIn } from '../../../src/vite/releases/settings.ts';
import { buildSteps, installed, type Step, typeCheckSteps } from './project-steps.ts';
import { StrictDeployment } from './strict-deployment.ts';
import { refuseSwallowedOptions } from './swallowed-options.ts';
import { chooseWrangler } from './wrangler-version.ts';

/** A copy, because loading Vite's configuration sets `NODE_ENV`, which the steps must not inherit. */
const env = { ...process.env };

const release = (...options: readonly string[]): Step => installed('flotilla', 'release', ...options);

/** Runs steps until one fails, and returns its exit status, or 0. */
function run(steps: readonly Step[], variables: Variables = {}, stdio: 'inherit' | 'ignore' = 'inherit'): number {
  // On Windows, npm and npx are .cmd files that only a shell can start.
  const shell = process.platform === 'win32';
  for (const [command, ...args] of steps) {
    const words = shell ? args.map((arg) => `"${arg.replaceAll('"', '""')}"`) : args;
    const { status, error } = spawnSync(command, words, { stdio, shell, env: { ...env, ...variables } });
    if (error) throw new Error(`Could not start ${command}. Check that npm is installed.`, { cause: error });
    if (status !== 0) return status ?? 1;
  }
  return 0;
}

async function hasReleases(): Promise<boolean> {
  const { ViteProject } = await import('../release/vite-project.ts');
  const project = await ViteProject.open(undefined);
  try {
    return project.machines(undefined, {}).some(({ folder }) => existsSync(folder));
  } finally {
    await project.close();
  }
}

/** Returns null if no machine has the option `strict`. */
async function strictDeployment(args: readonly string[]): Promise<StrictDeployment | null> {
  const { ViteProject } = await import('../release/vite-project.ts');
  // If the project does not load, the step `flotilla release` fails and says why.
  const project = await ViteProject.open(undefined).catch(() => null);
  await project?.close();
  if (project === null || strictSettingsIn(project.config).length === 0) return null;
  return new StrictDeployment(project.config, args, env);
}

async function dryRun(publishing: readonly Step[]): Promise<number> {
  const status = run([release('--dry-run')]);
  if (status !== 0) return status;
  const canBuild = run([release('--check')], {}, 'ignore') === 0 || !(await hasReleases());
  if (canBuild) return run(publishing, { FLOTILLA_BUILD: 'local' });
  const reason = 'changed rules are built only after their release';
  writeLines(process.stdout, `This dry run ends without Wrangler, because ${reason}.`);
  return 0;
}

async function runSteps(args: readonly string[]): Promise<number> {
  const isDryRun = args.some((arg, i) => /^--dry-?run(=true)?$/i.test(arg) && args[i + 1] !== 'false');
  const isHelp = args.some((arg) => /^(-h|-v|--help|--version)$/.test(arg));
  refuseSwallowedOptions();
  const wrangler: Step = ['npx', '--yes', chooseWrangler(isDryRun), 'deploy', ...args];
  if (isHelp) return run([wrangler]);

  const publishing = [...buildSteps(args), wrangler];
  if (isDryRun) return dryRun(publishing);

  // A release is permanent, so neither a stale checkout nor code that does not compile must become one.
  const strict = await strictDeployment(args);
  await strict?.check();
  const released = run([...typeCheckSteps(), release()], strict?.isUnattended ? { CI: 'true' } : {});
  if (released !== 0) return released;

  const published = strict === null ? run(publishing) : strict.publish((variables) => run(publishing, variables));
  if (published !== 0) return published;
  return run([release('--check')]); // repeats the reminder to commit, below Wrangler's output
}

/** Deploys the project with these arguments for Wrangler, and returns the exit status. */
export async function deploy(args: readonly string[]): Promise<number> {
  try {
    // pnpm and Yarn also pass on the `--` that npm needs, and Wrangler reads no options after it.
    return await runSteps(args.filter((arg) => arg !== '--'));
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    writeLines(process.stderr, ...error.message.split('\n'));
    return 1;
  }
}
