/**
 * A release: a folder named `VERSION-FINGERPRINT`, with copies of the rules, their conversions, and `release.json`.
 * **The folder and `idOf` are a stored format.**
 */
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { ClassOptions } from './compiler-options.ts';
import { digestOf, sortedEntries } from './digest.ts';
import { type ModuleGraph, type Resolver, traceModules } from './module-graph.ts';
import { aliasOf, digestOfPackage, packageNameOf, type PackageRecord } from './packages.ts';
import { Refusal, shown } from './refusal.ts';
import { readJson } from './saved-files.ts';

/** A release that another one continues. */
export interface ParentRecord {
  readonly id: string;
  /** A file in the folder of the later release. */
  readonly conversions?: string;
  /**
   * Lets new pages send their commands unchanged to this parent, which has no schema, but the same types of commands.
   * No part of the fingerprint, because only the sender converts a command: a log replays alike with and without it.
   */
  readonly sameCommands?: true;
}

/** The content of `release.json`. */
export interface ReleaseRecord {
  readonly format: number;
  readonly version: number;
  /** Marks code that was deployed before the first release. It keeps its own versions, and has no fingerprint. */
  readonly adopted?: true;
  /** The file in the folder, and its export, that define the machine. */
  readonly file: string;
  readonly export: string;
  /** In the order in which a migration prefers them (C22). */
  readonly parents: readonly ParentRecord[];
  /** By the name that the rules imported. */
  readonly packages: Readonly<Record<string, PackageRecord>>;
  /** No part of the fingerprint. Releases of 0.8.0 lack it. */
  readonly classOptions?: ClassOptions;
}

/** The code of a release, in the working files or in its folder. */
export interface ReleaseCode {
  readonly rules: ModuleGraph;
  /** By the id of the parent. */
  readonly conversions: ReadonlyMap<string, ModuleGraph>;
}

export interface Release extends ReleaseRecord, ReleaseCode {
  readonly id: string;
  readonly folder: string;
  /** The specifiers with which the files import packages. They can name aliases. */
  readonly packageImports: ReadonlySet<string>;
}

export const releaseFormat = 1;
export const recordFile = 'release.json';

/** Returns the names of releases that a text contains. */
export const idsIn = (text: string): string[] => text.match(/\b\d{1,5}-[\da-f]{10}\b/g) ?? [];

export const isId = (name: string): boolean => idsIn(name)[0] === name;
export const fingerprintOf = (id: string): string => id.slice(-10);

/** Returns the name of a release's folder. It covers everything that decides what a command means. */
export function idOf(record: Omit<ReleaseRecord, 'file'>, { rules, conversions }: ReleaseCode): string {
  const { format, version, adopted = false } = record;
  const parents = record.parents.map(({ id }) => [id, conversions.get(id)?.digest ?? null]);
  const packages = sortedEntries(record.packages).map(([name, it]) => [name, digestOfPackage(it)]);
  return `${version}-${digestOf([format, version, adopted, record.export, rules.digest, parents, packages], 10)}`;
}

/** Returns the recorded package that a frozen file imports as `imported`. */
export function recordedPackage({ packages }: ReleaseRecord, imported: string): [string, PackageRecord] | undefined {
  const entries = Object.entries(packages);
  return entries.find(([name]) => name === imported) ?? entries.find((entry) => aliasOf(...entry) === imported);
}

/** Resolves the imports of frozen files, which need no configuration, and no installed package. */
function frozenResolver(record: ReleaseRecord, folder: string, packageImports: Set<string>): Resolver {
  return {
    resolve(specifier) {
      const imported = packageNameOf(specifier);
      if (imported === null) {
        const path = join(folder, specifier);
        if (!existsSync(path) && dirname(path) === folder) throw new Refusal(`${shown(path)} is missing.`);
        return { kind: dirname(path) === folder ? 'file' : 'released', path };
      }
      const [name, found] = recordedPackage(record, imported) ?? [];
      if (name === undefined || found === undefined) throw new Refusal(`It imports ${imported}.`);
      packageImports.add(specifier);
      return { kind: 'package', name, subpath: specifier.slice(imported.length), record: found };
    },
  };
}

/** Reads one file of a release, with what it imports from its folder. */
export function traceReleased(path: string): Promise<ModuleGraph> {
  const folder = dirname(path);
  const record = readJson(join(folder, recordFile)) as ReleaseRecord;
  return traceModules(path, frozenResolver(record, folder, new Set()));
}

/** A release that a later version of Flotilla has written. */
export class UnknownFormat extends Refusal {}

/**
 * Reads a folder. The result has the id that its content gives, which is the folder's name unless it was edited.
 * @throws Error if the folder is damaged
 */
export async function readRelease(folder: string): Promise<Release> {
  const record = readJson(join(folder, recordFile)) as ReleaseRecord;
  if (record.format > releaseFormat) {
    throw new UnknownFormat(`A newer Flotilla has made the release ${basename(folder)}. Install that version again.`);
  }
  const packageImports = new Set<string>();
  const resolver = frozenResolver(record, folder, packageImports);
  const rules = await traceModules(join(folder, record.file), resolver);
  const conversions = new Map<string, ModuleGraph>();
  for (const { id, conversions: file } of record.parents) {
    if (file !== undefined) conversions.set(id, await traceModules(join(folder, file), resolver));
  }
  return { ...record, rules, conversions, id: idOf(record, { rules, conversions }), folder, packageImports };
}
