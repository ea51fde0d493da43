/**
 * Turns working files into those of a release. All copies lie in one folder and import each other by their full names,
 * so they need no alias or other configuration, in Vite, in another bundler or in Node.
 */
import { basename } from 'node:path';
import { generatedHeader } from '../../../src/vite/releases/index-file.ts';
import { releasedName, type Target, targetOf } from '../../../src/vite/releases/module-graph.ts';
import { Refusal } from '../../../src/vite/releases/refusal.ts';
import {
  idOf,
  recordFile,
  type ReleaseCode,
  releaseFormat,
  type ReleaseRecord,
} from '../../../src/vite/releases/release.ts';
import { readModule, type SourceModule, withSpecifiers } from '../../../src/vite/releases/source-module.ts';
import { isScript, nameOf } from '../../../src/vite/releases/syntax.ts';
import { packagesOf, type WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import { freezeOptions } from './frozen-options.ts';
import { biomeConfig, hasSortableKeys, protectFromHooks } from './hook-protection.ts';

/** A release that has not been written yet. */
export interface Candidate extends ReleaseCode {
  readonly version: number;
  readonly adopted?: true;
  readonly parents: readonly string[];
}

export interface FrozenFiles {
  readonly id: string;
  readonly record: ReleaseRecord;
  /** The text of each file in the folder, by its name. */
  readonly files: ReadonlyMap<string, string>;
}

export const frozenHeader: string = generatedHeader(
  'Frozen by `flotilla release`. Edit the working file, not this copy.',
);

/** Names that tools would take for the configuration of the folder. */
const reservedNames = [recordFile, 'package.json', 'tsconfig.json', 'jsconfig.json', 'biome.json'];

const jsonText = (value: object): string => `${JSON.stringify(value, null, 2)}\n`;

/** Gives each file a name that differs from the others in more than case. */
function nameFiles(paths: Iterable<string>): (path: string) => string {
  const taken = new Set(reservedNames);
  const names = new Map<string, string>();
  for (const path of paths) {
    const wanted = basename(path).replace(/^\./, '_');
    let name = wanted;
    for (let n = 2; taken.has(name.toLowerCase()); n++) name = wanted.replace('.', `-${n}.`);
    taken.add(name.toLowerCase());
    names.set(path, name);
  }
  return (path) => names.get(path) ?? basename(path);
}

interface Linked {
  readonly module: SourceModule;
  /** By specifier. It lacks an import of types that cannot be followed. */
  readonly targets: ReadonlyMap<string, Target>;
}

/**
 * Resolves all imports, and adds the files that supply only types. They are no part of the fingerprint, but the next
 * release compares its types with them.
 */
async function linkModules(working: WorkingRules, running: readonly SourceModule[]): Promise<Map<string, Linked>> {
  const modules = new Map(running.map((module) => [module.path, module]));
  const linked = new Map<string, Linked>();
  for (const [path, module] of modules) {
    const targets = new Map<string, Target>();
    for (const specifier of module.specifiers.map(nameOf)) {
      try {
        const target = await targetOf(working, specifier, path);
        if (target.kind === 'file' && !modules.has(target.path)) modules.set(target.path, readModule(target.path));
        targets.set(specifier, target);
      } catch (error) {
        // What runs has been resolved before. The type check reports a type that this leaves unknown.
        if (!(error instanceof Refusal)) throw error;
      }
    }
    linked.set(path, { module, targets });
  }
  return linked;
}

/** Marks the parents that have the same commands. That leaves the fingerprint as it is. */
export function withSameCommands({ id, record: plain, files }: FrozenFiles, ids: readonly string[]): FrozenFiles {
  const parents = plain.parents.map((it) => (ids.includes(it.id) ? { ...it, sameCommands: true as const } : it));
  const record = { ...plain, parents };
  return { id, record, files: new Map([...files, [recordFile, jsonText(record)]]) };
}

/** @throws Refusal if the folder of the releases cannot import a package */
export async function freezeFiles(working: WorkingRules, candidate: Candidate): Promise<FrozenFiles> {
  const { version, adopted, rules, conversions } = candidate;
  const graphs = [rules, ...conversions.values()];
  const linked = await linkModules(
    working,
    graphs.flatMap(({ modules }) => modules),
  );
  const nameOfFile = nameFiles(linked.keys());
  const packages = packagesOf(...graphs);

  function specifierOf(target: Target | undefined): string | undefined {
    if (target?.kind === 'file') return `./${nameOfFile(target.path)}`;
    if (target?.kind === 'released') return `../${releasedName(target.path)}`;
    if (target?.kind !== 'package' || !(target.name in packages)) return undefined;
    const record = packages[target.name] ?? target.record;
    return working.installed.nameFor(target.name, record, working.folder, 'A release of these rules') + target.subpath;
  }

  const files = new Map<string, string>();
  for (const [path, { module, targets }] of linked) {
    const text = withSpecifiers(module, (specifier) => specifierOf(targets.get(specifier)) ?? specifier);
    files.set(nameOfFile(path), isScript(path) ? frozenHeader + protectFromHooks(text, path) : text);
  }
  if ([...files].some((copy) => hasSortableKeys(...copy))) files.set('biome.json', jsonText(biomeConfig));
  const copies = new Map([...linked].map(([path, { module }]) => [nameOfFile(path), module]));
  const { configs, classOptions } = await freezeOptions(working, copies);
  for (const [name, config] of configs) files.set(name, jsonText(config));

  const parents = candidate.parents.map((id) => {
    const path = conversions.get(id)?.entry.path;
    return path === undefined ? { id } : { id, conversions: nameOfFile(path) };
  });
  const file = nameOfFile(rules.entry.path);
  const record = {
    format: releaseFormat,
    version,
    ...(adopted && { adopted }),
    file,
    export: working.export,
    parents,
    packages,
    ...(Object.keys(classOptions).length > 0 && { classOptions }),
  };
  files.set(recordFile, jsonText(record));
  return { id: idOf(record, candidate), record, files };
}
