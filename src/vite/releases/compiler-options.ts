/**
 * The compiler options that decide what a source file does. They are measured, by compiling samples under the file's
 * name: versions of Vite differ in their defaults, and in how they follow `extends`, `references` and `include`.
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isViteSupported, oldestVite } from '../vite-version.ts';
import { findPackage } from './packages.ts';
import { reasonOf, Refusal, shown } from './refusal.ts';

/** Options by their names in `tsconfig.json`. */
export type CompilerOptions = Readonly<Record<string, boolean | string | undefined>>;

/** By the name of a file, the options on which its class fields and decorators depend. */
export type ClassOptions = Readonly<Record<string, CompilerOptions>>;

/** The part of Vite's resolved configuration that takes precedence over a `tsconfig.json`. */
export interface CompilerConfig {
  readonly root: string;
  readonly tsconfig?: string | undefined;
  readonly oxc?: object | false | undefined;
}

type Transform = (code: string, path: string, options: object, map: undefined, config: object) => Promise<Output>;

interface Output {
  readonly code: string;
}

interface Vite {
  readonly version: string;
  readonly transformWithOxc: Transform;
}

/** Returns whether Vite compiles a file. It takes plain JavaScript as it is. */
export const isCompiled = (path: string): boolean => /\.(m?ts|[jt]sx)$/.test(path);

/**
 * Returns the project's own Vite; null if it is not installed.
 * @throws Refusal if it is too old
 */
export async function importVite(from: string): Promise<unknown> {
  const folder = findPackage('vite', from);
  if (folder === null) return null;
  const vite = (await import(/* @vite-ignore */ pathToFileURL(join(folder, 'dist/node/index.js')).href)) as Vite;
  if (isViteSupported(vite.version)) return vite;
  throw new Refusal(
    `Releases need Vite ${oldestVite} or newer, but ${vite.version} is installed. Update it, and try again.`,
  );
}

async function compile(vite: Vite, config: CompilerConfig, path: string, sample: string): Promise<string> {
  const options = { ...config.oxc, tsconfig: config.tsconfig, lang: 'tsx', target: 'esnext', sourcemap: false };
  return (await vite.transformWithOxc(sample, path.replaceAll('\\', '/'), options, undefined, config)).code;
}

function jsxOptionsOf(code: string): CompilerOptions {
  const jsxImportSource = /"([^"]+)\/jsx(-dev)?-runtime"/.exec(code)?.[1];
  if (jsxImportSource !== undefined) return { jsx: 'react-jsx', jsxImportSource };
  const [, jsxFactory, jsxFragmentFactory] = /([\w$.]+)\(([\w$.]+),/.exec(code) ?? [];
  return jsxFactory === undefined ? { jsx: 'preserve' } : { jsx: 'react', jsxFactory, jsxFragmentFactory };
}

/**
 * Returns the options with which the project compiles a file; null without Vite.
 * @throws Refusal if the configuration is invalid
 */
export async function compilerOptionsOf(config: CompilerConfig, path: string): Promise<CompilerOptions | null> {
  const vite = (await importVite(config.root)) as Vite | null;
  if (vite === null) return null;
  const compiled = (sample: string): Promise<string> => compile(vite, config, path, sample);
  const fields = await compiled("import { unused } from 'unusedImport'; export class A { emptyField; }").catch(
    (error: unknown) => {
      throw new Refusal(`Vite cannot compile ${shown(path)}: ${reasonOf(error)}`, 'Correct that, and try again.');
    },
  );
  // Only experimental decorators are allowed on a parameter, so a failure means that they are off.
  const decorators = await compiled('export class A { method(@mark value: string) {} }').catch(() => '');
  return {
    useDefineForClassFields: fields.includes('emptyField'),
    verbatimModuleSyntax: fields.includes('unusedImport'),
    experimentalDecorators: decorators.includes('decorateParam'),
    emitDecoratorMetadata: decorators.includes('design:paramtypes'),
    ...(path.endsWith('x') && jsxOptionsOf(await compiled('export default <></>;'))),
  };
}

/** @throws Refusal if the classes of a release would behave differently than when it was made */
export async function checkClassOptions(
  config: CompilerConfig,
  folder: string,
  classOptions: ClassOptions = {},
): Promise<void> {
  for (const [file, recorded] of Object.entries(classOptions)) {
    const current = (await compilerOptionsOf(config, join(folder, file))) ?? recorded;
    for (const [name, value] of Object.entries(recorded)) {
      if (current[name] === value) continue;
      throw new Refusal(
        `${shown(join(folder, file))} was released with "${name}": ${value}, and would now be compiled differently.`,
        `If ${shown(join(folder, 'tsconfig.json'))} was edited or deleted, restore it.`,
        "Otherwise, Vite's option `tsconfig`, `oxc` or `esbuild` overrides it. Move that setting to your tsconfig.json.",
      );
    }
  }
}
