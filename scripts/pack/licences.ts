/** Collects the licences of the packages that a bundle contains. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly author?: string | { readonly name: string };
}

export interface BundledPackage {
  /** The name, the version and the licence's identifier. */
  readonly title: string;
  readonly licence: string;
}

/** Returns the packages to which these files belong. Files outside `node_modules` are ignored. */
export function packagesOf(files: readonly string[]): BundledPackage[] {
  const folders = files.flatMap(
    (file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file.replaceAll('\\', '/'))?.[0] ?? [],
  );
  return [...new Set(folders)].sort().map(readPackage);
}

function readPackage(folder: string): BundledPackage {
  const { name, version, license, author } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;
  if (license === undefined) throw new Error(`${name} declares no licence, so it cannot be bundled`);
  const title = `${name} ${version} (${license})`;
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  if (file !== undefined) return { title, licence: readFileSync(join(folder, file), 'utf8').trim() };
  // Some packages publish only the identifier.
  const holder = typeof author === 'object' ? author.name : (author ?? `the authors of ${name}`);
  return { title, licence: `Copyright (c) ${holder}. https://spdx.org/licenses/${license}.html` };
}

export function licenceTexts(packages: readonly BundledPackage[]): string {
  return packages.map(({ title, licence }) => `${title}:\n${licence}`).join('\n\n');
}
