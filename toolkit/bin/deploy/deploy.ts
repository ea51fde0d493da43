/** The steps of `flotilla deploy`, in the current directory. Each step is a process of its own. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeLines } from '../../../signaling-server/operations/output.ts';
import type { Variables } from '../../../src/vite/releases/build-kind.ts';
import { notChecked } from '../../../src/vite/releases/live-site.ts';
import { Refusal } from '../../../src/vite/releases/refusal.ts';
import { settingsIn } from '../../../src/vite/releases/settings.ts';
import { withoutCompilerOutput } from './compiler-output.ts';
import { buildSteps, installed, type Step, typeCheckSteps } from './project-steps.ts';
import { GuardedDeployment } from './guarded-deployment.ts';
import { refuseSwallowedOptions } from './swallowed-options.ts';

/** Downloaded on demand, because only a deployment needs it. */
const wrangler: Step = ['npx', '--yes', 'wrangler@4'];

const release = (...options: readonly string[]): Step => installed('flotilla', 'release', ...options);

/** Runs steps until one fails, and returns its exit status, or 0. */
function run(steps: readonly Step[], env: Variables, stdio: 'inherit' | 'ignore' = 'inherit'): number {
  // On Windows, npm and npx are .cmd files that only a shell can start.
  const shell = process.platform === 'win32';
  for (const [command, ...args] of steps) {
    const words = shell ? args.map((arg) => `"${arg.replaceAll('"', '""')}"`) : args;
    const { status, error } = spawnSync(command, words, { stdio, shell, env });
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

/** Returns null if the project lacks the plugin `releases`. */
async function guardedDeployment(args: readonly string[], env: Variables): Promise<GuardedDeployment | null> {
  const { ViteProject } = await import('../release/vite-project.ts');
  // If the project does not load, the step `flotilla release` fails and says why.
  const project = await ViteProject.open(undefined).catch(() => null);
  await project?.close();
  if (project !== null && settingsIn(project.config).length > 0)
    return new GuardedDeployment(project.config, args, env);
  const reason = project === null ? 'the project did not load' : 'the project lacks the plugin `releases`';
  writeLines(process.stdout, `${notChecked}, because ${reason}.`);
  return null;
}

async function dryRun(publishing: readonly Step[], env: Variables): Promise<number> {
  const status = run([release('--dry-run')], env);
  if (status !== 0) return status;
  const canBuild = run([release('--check')], env, 'ignore') === 0 || !(await hasReleases());
  if (canBuild) return run(publishing, { ...env, FLOTILLA_BUILD: 'local' });
  const reason = 'changed rules are built only after their release';
  writeLines(process.stdout, `This dry run ends without Wrangler, because ${reason}.`);
  return 0;
}

/** As in Wrangler, the last spelling of the option counts. */
function asksForDryRun(args: readonly string[]): boolean {
  const last = args.findLastIndex((arg) => /^--(no-)?dry-?run(=|$)/i.test(arg));
  return /^--dry-?run(=true)?$/i.test(args[last] ?? '') && args[last + 1] !== 'false';
}

async function runSteps(args: readonly string[], env: Variables): Promise<number> {
  refuseSwallowedOptions();
  if (args.includes('-h') || args.includes('--help')) return run([[...wrangler, 'deploy', '--help']], env);
  // `wrangler deploy --version` would deploy.
  if (args.includes('-v') || args.includes('--version')) return run([[...wrangler, '--version']], env);

  if (existsSync('vite.config.js') && existsSync('vite.config.ts')) {
    writeLines(
      process.stdout,
      'Vite ignores vite.config.ts beside vite.config.js. If the latter is generated, delete it.',
    );
  }
  const publishing: Step[] = [...buildSteps(args, env), [...wrangler, 'deploy', ...args]];
  if (asksForDryRun(args)) return dryRun(publishing, env);

  // A release is permanent, so neither a stale checkout nor code that does not compile must become one.
  const guard = await guardedDeployment(args, env);
  await guard?.check();
  const compiled = withoutCompilerOutput(() => run(typeCheckSteps(), env));
  if (compiled !== 0) return compiled;
  const released = run([release()], guard?.isUnattended ? { ...env, CI: 'true' } : env);
  if (released !== 0) return released;

  const publish = (variables?: Variables): number => run(publishing, { ...env, ...variables });
  const published = guard === null ? publish() : guard.publish(publish);
  if (published !== 0) return published;
  return run([release('--check')], env); // repeats the reminder to commit, below Wrangler's output
}

/** Deploys the project with these arguments for Wrangler, and returns the exit status. */
export async function deploy(args: readonly string[], variables: Variables = process.env): Promise<number> {
  // A copy, because loading Vite's configuration sets `NODE_ENV`, which the steps must not inherit.
  const env = { ...variables };
  try {
    // pnpm and Yarn also pass on the `--` that npm needs, and Wrangler reads no options after it.
    return await runSteps(
      args.filter((arg) => arg !== '--'),
      env,
    );
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    writeLines(process.stderr, ...error.message.split('\n'));
    return 1;
  }
}
