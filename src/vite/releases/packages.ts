/**
 * The packages that the rules import. A release does not copy them. It records their code, and needs that code to be
 * installed: under the package's own name, or after an update under an alias such as `zod-4.6.7`.
 */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { digestOf, sortedEntries } from './digest.ts';
import { type PackageManager, packageManagerOf, refusePlugAndPlay } from './package-manager.ts';
import { Refusal, releaseCommand } from './refusal.ts';
import { readCode, readJson } from './saved-files.ts';

export interface PackageRecord {
  /** The name in the registry, which differs from the imported one for the application's own aliases. */
  readonly name: string;
  readonly version: string;
  /** The hash of the code of this package and of all that it depends on, by `name@version`. */
  readonly code: Readonly<Record<string, string>>;
}

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly scripts?: object;
  readonly dependencies?: object;
  readonly optionalDependencies?: object;
  readonly peerDependencies?: object;
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>;
}

/** Returns the package that a specifier would name; null for a path. */
export const packageNameOf = (specifier: string): string | null =>
  /^(@[\w.-]+\/)?\w[\w.-]*(?=$|\/)/.exec(specifier)?.[0] ?? null;

export const aliasOf = (name: string, { version }: PackageRecord): string =>
  `${name}-${version.toLowerCase().replaceAll('+', '-')}`;

const specOf = ({ name, version }: Pick<PackageRecord, 'name' | 'version'>): string => `${name}@${version}`;

/** Returns the argument with which a package manager installs a package under a name. */
export const installSpecOf = (as: string, record: PackageRecord): string =>
  as === record.name ? specOf(record) : `${as}@npm:${specOf(record)}`;

/** Returns the real folder of the package that a module in `from` would import; null if it is not installed. */
export function findPackage(name: string, from: string): string | null {
  const folder = join(from, 'node_modules', name);
  if (existsSync(join(folder, 'package.json'))) return realpathSync.native(folder);
  return dirname(from) === from ? null : findPackage(name, dirname(from));
}

const manifestOf = (folder: string): Manifest => readJson(join(folder, 'package.json')) as Manifest;

/** Leaves out optional packages, which differ between systems, and those that are not part of a reducer. */
function dependenciesOf(manifest: Manifest): string[] {
  const { dependencies, peerDependencies, peerDependenciesMeta, optionalDependencies = {} } = manifest;
  return Object.keys({ ...dependencies, ...peerDependencies }).filter((name) => {
    const isOptionalPeer = peerDependenciesMeta?.[name]?.optional === true && !(name in (dependencies ?? {}));
    return !isOptionalPeer && !(name in optionalDependencies) && !/^(@types\/|(flotilla|typescript)$)/.test(name);
  });
}

/** Hashes the scripts and data below a folder. Package managers rewrite `package.json`, and add hidden files. */
function hashFiles(folder: string): string[] {
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (/^(\.|node_modules$|package\.json$)/.test(entry.name)) return [];
    if (entry.isDirectory()) return hashFiles(path);
    return /(?<!\.d)\.([cm]?[jt]s|json|wasm)$/.test(entry.name) ? digestOf(readCode(path)) : [];
  });
}

/** A patch changes the code under the same version. What an install script writes can differ between systems. */
function hashCode(folder: string, { scripts = {} }: Manifest): string {
  const isBuiltHere = Object.keys(scripts).some((name) => /^(pre|post)?install$/.test(name));
  return isBuiltHere || existsSync(join(folder, 'binding.gyp')) ? 'not hashed' : digestOf(hashFiles(folder), 16);
}

export const digestOfPackage = ({ name, version, code }: PackageRecord): string =>
  digestOf([name, version, sortedEntries(code)]);

/** Reads each installed package once. An instance serves one command or build. */
export class InstalledPackages {
  readonly #records = new Map<string, PackageRecord>();

  /** Returns the package that a module in `from` would import; null if it is not installed. */
  find(name: string, from: string): PackageRecord | null {
    const folder = findPackage(name, from);
    if (folder === null) return null;
    const record = this.#records.get(folder) ?? readPackage(folder);
    this.#records.set(folder, record);
    return record;
  }

  /**
   * Returns the name under which a module in `from` gets the recorded code.
   * @param user who needs the package, for the message
   * @throws Refusal if that code is not installed
   */
  nameFor(name: string, record: PackageRecord, from: string, user: string): string {
    const alias = aliasOf(name, record);
    const installed = [alias, name].map((as) => ({ as, found: this.find(as, from) }));
    const same = installed.findLast(({ found }) => found && digestOfPackage(found) === digestOfPackage(record));
    if (same !== undefined) return same.as;

    refusePlugAndPlay(name);
    const manager = packageManagerOf(from);
    const near = installed.find(({ found }) => found?.name === record.name && found.version === record.version);
    if (near?.found) throw explainDifference(manager, user, { as: near.as, alias }, record, near.found);
    const needed = specOf(record);
    const install = `${manager.add} ${installSpecOf(name, record)}`;
    const other = this.find(name, from);
    if (other === null) throw new Refusal(`${user} needs ${needed}, which is not installed. Run: ${install}`);
    throw new Refusal(
      `${user} needs ${needed}, but ${other.version} is installed. Groups replay their commands with that release.`,
      `To go back, run: ${install}`,
      `To update, keep the old version beside the new one: ${manager.add} ${installSpecOf(alias, record)}`,
      `Then run ${releaseCommand}.`,
    );
  }
}

function readPackage(root: string): PackageRecord {
  const code: Record<string, string> = {};
  const folders = new Set([root]);
  for (const folder of folders) {
    const manifest = manifestOf(folder);
    code[specOf(manifest)] ??= hashCode(folder, manifest);
    for (const name of dependenciesOf(manifest).sort()) folders.add(findPackage(name, folder) ?? root);
  }
  const { name, version } = manifestOf(root);
  return { name, version, code: Object.fromEntries(sortedEntries(code)) };
}

/** Explains why a package of the right version is not the recorded code. */
function explainDifference(
  manager: PackageManager,
  user: string,
  { as, alias }: { readonly as: string; readonly alias: string },
  record: PackageRecord,
  found: PackageRecord,
): Refusal {
  const spec = specOf(record);
  const lacking = Object.keys(record.code).filter((key) => !(key in found.code));
  if (lacking.length === 0) {
    const changed = Object.keys(found.code).filter((key) => record.code[key] !== found.code[key]);
    return new Refusal(
      `${user} needs ${spec} as it was released, but the installed files of ${changed.join(', ')} differ.`,
      `Patch them exactly as they were then, if at all, and run \`${manager.reinstall}\`.`,
      `To keep a new patch, install a copy without it: ${manager.add} ${installSpecOf(alias, record)}`,
      `Then run ${releaseCommand}.`,
    );
  }
  const pins = lacking.map((key) => key.split(/(?<=.)@/, 2) as [string, string]);
  return new Refusal(
    `${user} needs ${spec} with ${lacking.join(', ')}, but other versions of these are installed.`,
    `Restore the lock file, and run \`${manager.reinstall}\`. Or add this to ${manager.settingsFile}, and install again:`,
    `  ${manager.overrides({ as, spec }, pins)}`,
    `Then run ${releaseCommand}.`,
  );
}
