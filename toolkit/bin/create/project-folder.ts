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

/** Throws unless the path is free or an empty folder. */
export function requireEmpty(folder: string): void {
  if (!existsSync(folder)) return;
  if (!statSync(folder).isDirectory()) throw new Error(`${folder} is a file. Choose a new or empty folder.`);
  const [first] = readdirSync(folder);
  if (first !== undefined)
    throw new Error(`${folder} is not empty: it contains ${first}. Choose a new or empty folder.`);
}

/** Writes all files, or else removes the files and folders that it has created, including parents of `folder`. */
export function writeProject(folder: string, files: Files): void {
  // Something may have been written while the library was packed.
  requireEmpty(folder);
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
