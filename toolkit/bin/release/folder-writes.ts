/** The writes to a folder of releases. Each takes effect whole or not at all, so an interrupted run can be repeated. */
import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { renameWithRetries } from '../../../src/server/node/busy-files.ts';
import { indexFiles, indexText, isIndexCurrent } from '../../../src/vite/releases/index-file.ts';
import { packageNameOf } from '../../../src/vite/releases/packages.ts';
import { Refusal, shown } from '../../../src/vite/releases/refusal.ts';
import { readRelease, type Release } from '../../../src/vite/releases/release.ts';
import { readText } from '../../../src/vite/releases/saved-files.ts';
import { indexMark } from '../../../src/vite/releases/settings.ts';
import { readModule, withSpecifiers } from '../../../src/vite/releases/source-module.ts';
import { isScript, isTypeScript } from '../../../src/vite/releases/syntax.ts';
import type { FrozenFiles } from './frozen-files.ts';

const scratchPrefix = '.scratch-';

export function removeIfEmpty(folder: string): void {
  if (existsSync(folder) && readdirSync(folder).length === 0) rmdirSync(folder);
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Deletes what interrupted runs have left. */
export function removeScratch(folder: string): void {
  for (const name of existsSync(folder) ? readdirSync(folder) : []) {
    if (!name.startsWith(scratchPrefix) || isRunning(Number(name.slice(scratchPrefix.length)))) continue;
    rmSync(join(folder, name), { recursive: true, force: true });
  }
}

/** Calls `use` with a temporary folder beside the releases, in which a release's imports work. */
export async function withScratch<Result>(
  folder: string,
  files: ReadonlyMap<string, string>,
  use: (scratch: string) => Result | Promise<Result>,
): Promise<Result> {
  const scratch = join(folder, `${scratchPrefix}${process.pid}`);
  const remove = (): void => rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
  remove();
  mkdirSync(scratch, { recursive: true });
  try {
    for (const [name, text] of files) writeFileSync(join(scratch, name), text);
    return await use(scratch);
  } finally {
    remove();
    removeIfEmpty(folder);
  }
}

function replaceFile(folder: string, path: string, text: string): Promise<void> {
  return withScratch(folder, new Map([['new', text]]), (scratch) => renameWithRetries(join(scratch, 'new'), path));
}

export function writeRelease(folder: string, { id, files }: FrozenFiles): Promise<void> {
  return withScratch(folder, files, async (scratch) => {
    const copy = await readRelease(scratch);
    if (copy.id !== id)
      throw new Error(`The copy of ${id} reads as ${copy.id}. Nothing was released. Please report this.`);
    await renameWithRetries(scratch, join(folder, id));
  });
}

/** @throws Refusal if the index's name is taken by a file of the developer */
export function refuseForeignIndex(folder: string): void {
  const foreign = indexFiles(folder).find((path) => !readText(path).includes(indexMark));
  if (foreign === undefined) return;
  throw new Refusal(
    `${shown(foreign)} is not a generated file, and would be replaced.`,
    'Move it away, or give the plugin `releases` another `folder`, and try again.',
  );
}

/** Generates the index, unless it already has that code. */
export async function writeIndex(folder: string, releases: readonly Release[]): Promise<void> {
  const existing = indexFiles(folder);
  const name = releases.some(({ file }) => isTypeScript(file)) ? 'index.ts' : 'index.js';
  for (const path of existing.length > 0 ? existing : [join(folder, name)]) {
    if (!isIndexCurrent(path, releases)) await replaceFile(folder, path, indexText(path, releases));
  }
}

/** Makes a release import its packages by other names, which leaves its fingerprint as it is. */
export async function renameImports({ folder }: Release, names: ReadonlyMap<string, string>): Promise<void> {
  for (const name of readdirSync(folder).filter(isScript)) {
    const module = readModule(join(folder, name));
    const text = withSpecifiers(module, (specifier) => {
      const imported = packageNameOf(specifier) ?? '';
      return (names.get(imported) ?? imported) + specifier.slice(imported.length);
    });
    if (text !== module.text) await replaceFile(dirname(folder), module.path, text);
  }
}
