/** What must hold before releases are built or run. Nothing here writes a file. */
import { checkClassOptions } from './compiler-options.ts';
import { dirname } from 'node:path';
import { draftFiles, readHistory } from './history.ts';
import { indexFiles, isIndexCurrent } from './index-file.ts';
import { type InstalledPackages, packageNameOf } from './packages.ts';
import { reachedCode } from './reached-code.ts';
import { Refusal, releaseCommand, shown } from './refusal.ts';
import { recordedPackage, type Release } from './release.ts';
import { hasRules, type WorkingRules } from './working-rules.ts';

const advice = `Run ${releaseCommand} on your computer, and commit the result.`;

/** Returns whether a package's code can affect a release, or a later one that imports its files. */
function needsPackage(release: Release, name: string, releases: readonly Release[]): boolean {
  const graphs = releases.flatMap(({ rules, conversions }) => [rules, ...conversions.values()]);
  const imported = graphs.flatMap(({ targets }) => [...targets.values()]).flatMap((it) => [...it.values()]);
  if (imported.some((it) => it.kind === 'released' && dirname(it.path) === release.folder)) return true;
  const conversions = [...release.conversions.values()].map((graph) => reachedCode(graph, '*'));
  const externals = [reachedCode(release.rules, release.export), ...conversions].flatMap((it) => it.externals);
  return externals.some(({ target }) => target.kind === 'package' && target.name === name);
}

/**
 * Returns the imports of a release that must change, because a package is now installed under another name.
 * @param releases those that may import its files
 * @throws Refusal if the code of a package is not installed
 */
export function outdatedImports(
  release: Release,
  installed: InstalledPackages,
  releases: readonly Release[] = [],
): ReadonlyMap<string, string> {
  const changes = new Map<string, string>();
  for (const specifier of release.packageImports) {
    const imported = packageNameOf(specifier) ?? specifier;
    const entry = recordedPackage(release, imported);
    if (entry === undefined) continue;
    try {
      const name = installed.nameFor(...entry, release.folder, `The release ${release.id}`);
      if (name !== imported) changes.set(imported, name);
    } catch (error) {
      // Any version will do for code that never runs.
      if (!(error instanceof Refusal) || needsPackage(release, entry[0], releases)) throw error;
    }
  }
  return changes;
}

export interface Checked {
  readonly releases: readonly Release[];
  readonly head: Release;
  /** The module that exports the machine. */
  readonly index: string;
}

/**
 * Checks that the index of a folder runs each release with the code that its fingerprint stands for.
 * @returns null if there is no release
 * @throws Refusal
 */
export async function checkFolder(folder: string, installed: InstalledPackages): Promise<Checked | null> {
  const { releases, heads } = await readHistory(folder);
  const [head, ...others] = heads;
  if (head === undefined) return null;
  for (const release of releases) {
    const [changed] = outdatedImports(release, installed, releases).values();
    if (changed !== undefined) throw new Refusal(`The release ${release.id} must now import ${changed}.`, advice);
  }
  if (others.length > 0) {
    throw new Refusal(`No release joins ${heads.map(({ id }) => id).join(' and ')} yet.`, advice);
  }
  const [index, ...more] = indexFiles(folder);
  if (index === undefined || ![index, ...more].every((path) => isIndexCurrent(path, releases))) {
    throw new Refusal(`The index of ${shown(folder)} does not match its releases.`, advice);
  }
  return { releases, head, index };
}

/** Like `checkFolder`, and checks that the newest release has the working rules. */
export async function checkRules(working: WorkingRules): Promise<Checked | null> {
  const checked = await checkFolder(working.folder, working.installed);
  if (checked === null) return null;
  for (const { folder, packageImports, classOptions } of checked.releases) {
    await checkClassOptions(working.config, folder, classOptions);
    for (const specifier of packageImports) working.refuseAlias(specifier, folder);
  }
  for (const file of draftFiles(working.folder).values()) {
    throw new Refusal(`${shown(file)} belongs to a release that is not finished.`, advice);
  }
  if (hasRules(checked.head, working.export, await working.trace())) return checked;
  throw new Refusal(`The rules in ${shown(working.file)} have changed since the release ${checked.head.id}.`, advice);
}
