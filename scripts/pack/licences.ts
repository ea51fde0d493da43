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
  const distinct = [...new Set(folders)].sort();
  const ofStdlib = distinct.filter((folder) => /@stdlib\/[^/]+$/.test(folder));
  const others = distinct.filter((folder) => !ofStdlib.includes(folder)).map(readPackage);
  return ofStdlib.length === 0 ? others : [...others, readStdlib(ofStdlib)];
}

/**
 * stdlib is one project of over a hundred packages. Each repeats the Apache licence, which is ours too, and some append
 * the notices of the libraries that they are derived from. This lists each notice once.
 */
function readStdlib(folders: readonly string[]): BundledPackage {
  const packages = folders.map(readPackage);
  const other = packages.find(({ title }) => !title.endsWith('(Apache-2.0)'));
  if (other !== undefined) throw new Error(`${other.title} has another licence than the rest of stdlib`);
  const copyrights = folders.map((folder) => readFileSync(join(folder, 'NOTICE'), 'utf8').trim());
  const derived = packages.flatMap(({ licence }) => licence.split(/^(?=\* \w+ <)/m).slice(1));
  const notices = [...new Set(copyrights), ...new Set(derived.map((notice) => notice.trim()).sort())];
  return { title: '@stdlib packages (Apache-2.0)', licence: notices.join('\n\n') };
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
