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
  /** What each module imports, by specifier. */
  readonly targets: ReadonlyMap<SourceModule, ReadonlyMap<string, Target>>;
  readonly digest: string;
}

export function targetOf(resolver: Resolver, specifier: string, importer: string): Target | Promise<Target> {
  const isPlatform = isFlotilla(specifier) || (specifier.startsWith('node:') && isBuiltin(specifier));
  return isPlatform ? { kind: 'platform' } : resolver.resolve(specifier, importer);
}

/** Returns the path of a file in a release, relative to the folder of all releases. */
export const releasedName = (path: string): string => `${basename(dirname(path))}/${basename(path)}`;

/** @throws Refusal */
export async function traceModules(
  path: string,
  resolver: Resolver,
  read: (path: string) => SourceModule = readModule,
): Promise<ModuleGraph> {
  const entry = read(path);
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
        const number = numbers.get(target.path) ?? modules.push(read(target.path)) - 1;
        numbers.set(target.path, number);
        return number;
      }
    }
  }

  const targets = new Map<SourceModule, Map<string, Target>>();
  const hashed: unknown[] = [];
  for (const module of modules) {
    const resolved = new Map<string, Target>();
    targets.set(module, resolved);
    const links: unknown[] = [];
    for (const { local, imported, specifier } of module.code.links) {
      const target = await targetOf(resolver, specifier, module.path);
      resolved.set(specifier, target);
      links.push([local, imported, identify(target, specifier)]);
    }
    hashed.push([links, module.code.statements]);
  }
  return { entry, modules, packages, targets, digest: digestOf(hashed) };
}
