/**
 * A module with all files that it runs. Its digest numbers the files instead of naming them, so it is the same for the
 * working files and for their frozen copies, on every system, and after a file has been renamed.
 */
import { isBuiltin } from 'node:module';
import { basename, dirname } from 'node:path';
import { digestOf } from './digest.ts';
import type { PackageRecord } from './packages.ts';
import { isFlotilla, readModule, type SourceModule } from './source-module.ts';

/** What an import refers to. */
export type Target =
  | { readonly kind: 'file'; readonly path: string }
  /** A file of an earlier release, which is not copied again. */
  | { readonly kind: 'released'; readonly path: string }
  | { readonly kind: 'package'; readonly name: string; readonly subpath: string; readonly record: PackageRecord }
  /** Flotilla or Node, which keep their behaviour through updates. */
  | { readonly kind: 'platform' };

export interface Resolver {
  /** @throws Refusal */
  resolve(specifier: string, importer: string): Target | Promise<Target>;
}

export interface ModuleGraph {
  readonly entry: SourceModule;
  /** Includes the entry. */
  readonly modules: readonly SourceModule[];
  readonly packages: readonly Extract<Target, { kind: 'package' }>[];
  readonly digest: string;
}

export function targetOf(resolver: Resolver, specifier: string, importer: string): Target | Promise<Target> {
  const isPlatform = isFlotilla(specifier) || (specifier.startsWith('node:') && isBuiltin(specifier));
  return isPlatform ? { kind: 'platform' } : resolver.resolve(specifier, importer);
}

/** Returns the path of a file in a release, relative to the folder of all releases. */
export const releasedName = (path: string): string => `${basename(dirname(path))}/${basename(path)}`;

/**
 * @param inspect called with each module before its imports are followed
 * @throws Refusal
 */
export async function traceModules(
  path: string,
  resolver: Resolver,
  inspect?: (module: SourceModule) => void,
): Promise<ModuleGraph> {
  const entry = readModule(path);
  const modules = [entry];
  const packages: Extract<Target, { kind: 'package' }>[] = [];
  const numbers = new Map([[path, 0]]);

  function identify(target: Target, specifier: string): string | number {
    switch (target.kind) {
      case 'platform':
        return specifier;
      case 'released':
        return `../${releasedName(target.path)}`;
      case 'package':
        packages.push(target);
        return target.name + target.subpath;
      case 'file': {
        const number = numbers.get(target.path) ?? modules.push(readModule(target.path)) - 1;
        numbers.set(target.path, number);
        return number;
      }
    }
  }

  const hashed: unknown[] = [];
  for (const module of modules) {
    inspect?.(module);
    const links: unknown[] = [];
    for (const { local, imported, specifier } of module.code.links) {
      links.push([local, imported, identify(await targetOf(resolver, specifier, module.path), specifier)]);
    }
    hashed.push([links, module.code.statements]);
  }
  return { entry, modules, packages, digest: digestOf(hashed) };
}
