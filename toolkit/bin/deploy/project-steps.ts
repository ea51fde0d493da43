/** Chooses the commands with which `flotilla deploy` checks and builds the project in the current directory. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { writeLines } from '../../../signaling-server/operations/output.ts';
import type { Variables } from '../../../src/vite/releases/build-kind.ts';
import { findPackage } from '../../../src/vite/releases/packages.ts';
import { Refusal } from '../../../src/vite/releases/refusal.ts';
import { readJson } from '../../../src/vite/releases/saved-files.ts';
import {
  parseWranglerArguments,
  readConfigFile,
  readWranglerConfig,
  type WranglerArguments,
  wranglerFiles,
} from '../../../src/vite/releases/wrangler-config.ts';
import { environmentOf } from './wrangler-target.ts';

export type Step = readonly [command: string, ...args: string[]];

type Manifest = Partial<Record<'scripts' | 'dependencies' | 'devDependencies', Readonly<Record<string, string>>>>;

/** Returns a step that runs a command of an installed package, and never downloads one. */
export const installed = (...words: readonly string[]): Step => ['npx', '--no', '--', ...words];

function readManifest(): Manifest {
  if (!existsSync('package.json'))
    throw new Refusal("There is no package.json here. Run this in the project's folder.");
  return readJson('package.json') as Manifest;
}

/** Returns the package that understands the project's components, and its command. */
function typeChecker(): { readonly name: string; readonly step: Step } {
  const { dependencies, devDependencies } = readManifest();
  const packages = { ...dependencies, ...devDependencies };
  // The tsconfig.json of Vite's templates has only references, and checks no file by itself.
  if ('svelte' in packages) {
    const file = existsSync('tsconfig.app.json') ? './tsconfig.app.json' : './tsconfig.json';
    return { name: 'svelte-check', step: installed('svelte-check', '--tsconfig', file) };
  }
  const mode = 'references' in readConfigFile('tsconfig.json') ? '--build' : '--noEmit';
  if ('vue' in packages) return { name: 'vue-tsc', step: installed('vue-tsc', mode) };
  return { name: 'typescript', step: installed('tsc', mode) };
}

/** Returns the check of the types, or says why there is none. */
export function typeCheckSteps(): Step[] {
  const checker = existsSync('tsconfig.json') ? typeChecker() : null;
  if (checker !== null && findPackage(checker.name, process.cwd()) !== null) return [checker.step];
  const reason = checker === null ? 'there is no tsconfig.json' : `${checker.name} is not installed`;
  writeLines(process.stdout, `Not checked: the project's types, because ${reason}.`);
  return [];
}

function requireWranglerConfig({ config, cwd = '.' }: WranglerArguments): void {
  const names = config ? [config] : wranglerFiles;
  if (names.some((name) => existsSync(name) || existsSync(resolve(cwd, name)))) return;
  throw new Refusal(
    `Nothing was deployed, because there is no ${names[0]} here.`,
    'Copy wrangler.json and worker.js from node_modules/flotilla/examples/board, and set your own "name".',
    'For another host than Cloudflare, run `npx flotilla release` before you build.',
  );
}

function wranglerBuilds(args: WranglerArguments, variables: Variables): boolean {
  const config = readWranglerConfig(args.cwd, args.config);
  // Cloudflare's Vite plugin redirects Wrangler to a configuration that the build generates.
  if (!args.config && existsSync(resolve(args.cwd ?? '.', '.wrangler/deploy/config.json'))) return false;
  // An environment's `build` replaces the usual one. If only the environment has a command, it may omit the pages.
  const build = config.env?.[environmentOf(args, variables) ?? '']?.build ?? config.build;
  return Boolean(config.build?.command) && Boolean(build?.command);
}

/**
 * Returns the build, unless Wrangler is configured to run one. Without either, it would publish an earlier build.
 * @throws Refusal if Wrangler has no configuration
 */
export function buildSteps(args: readonly string[], variables: Variables): Step[] {
  const { scripts } = readManifest();
  const parsed = parseWranglerArguments(args);
  requireWranglerConfig(parsed);
  if (wranglerBuilds(parsed, variables)) return [];
  return [scripts?.build === undefined ? installed('vite', 'build') : ['npm', 'run', 'build']];
}
