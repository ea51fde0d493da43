/** Writes a new project for `createProject`, without ever replacing or deleting what somebody else has written. */
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmdirSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { Files } from './library.ts';

/** What Git, a hosting site, an editor or a file manager puts into a folder that has no project yet. */
const harmlessNames = [
  /^\.(git|gitattributes|gitignore|gitkeep|github|gitlab-ci\.yml|hg|jj)$/,
  /^(readme|licen[cs]e|unlicense|copying)(\.(md|txt|rst|adoc|lesser))?$/i,
  /^(\.DS_Store|Thumbs\.db|desktop\.ini|\.directory|\.idea|\.vscode)$/i,
];

/** Returns the names in a folder. Throws unless the path is free, or a folder with only harmless names. */
export function requireUnused(folder: string): readonly string[] {
  if (!existsSync(folder)) return [];
  if (!statSync(folder).isDirectory()) throw new Error(`${folder} is a file. Choose a new or empty folder.`);
  const names = readdirSync(folder);
  const other = names.find((name) => !harmlessNames.some((pattern) => pattern.test(name)));
  if (other === undefined) return names;
  throw new Error(`${folder} is not empty: it contains ${other}. Choose a new or empty folder, or a new repository.`);
}

/** Renames the files of a project whose names a folder already has, and says where they are. */
export function fitBeside(names: readonly string[], project: Files): { files: Files; advice: readonly string[] } {
  const files = new Map(project);
  // Names that differ only in case are one file on macOS and Windows, also in a later clone.
  const taken = new Set(names.map((name) => name.toLowerCase()));
  const renameIfTaken = (name: string, other: string): string => {
    const content = files.get(name);
    if (content === undefined || !taken.has(name.toLowerCase())) return name;
    files.delete(name);
    files.set(other, content);
    return other;
  };

  const advice = [`${renameIfTaken('README.md', 'README.flotilla.md')} has the details.`];
  if (renameIfTaken('.gitignore', 'flotilla.gitignore') !== '.gitignore') {
    // GitHub's rules for Node ignore `*.tgz`, and a clone without the tarball does not install.
    const hasTarball = [...files.keys()].some((path) => path.startsWith('vendor/'));
    if (hasTarball) files.set('vendor/.gitignore', '!*.tgz\n');
    advice.push(
      'Before you commit, move the lines of flotilla.gitignore into your .gitignore: they keep secrets out of Git.',
    );
  }
  return { files, advice };
}

/** Writes all files, or else removes the files and folders that it has created, including parents of `folder`. */
export function writeProject(folder: string, files: Files): void {
  const undo: (() => void)[] = [];

  function makeFolder(path: string): void {
    if (existsSync(path)) return;
    // A missing drive on Windows is its own parent.
    if (dirname(path) !== path) makeFolder(dirname(path));
    mkdirSync(path);
    undo.push(() => rmdirSync(path));
  }

  function makeFile(path: string, content: Buffer | string): void {
    makeFolder(dirname(path));
    const file = openSync(path, 'wx');
    undo.push(() => unlinkSync(path));
    try {
      writeFileSync(file, content);
    } finally {
      closeSync(file);
    }
  }

  try {
    for (const [path, content] of files) makeFile(join(folder, path), content);
  } catch (cause) {
    for (const step of undo.reverse()) {
      try {
        step();
      } catch {
        // A folder stays if another process has written into it. The first error is the one to report.
      }
    }
    throw new Error(`Could not create ${folder}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}
