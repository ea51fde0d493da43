/** Finds and packs the Flotilla package that is running, which is a clone or an installed copy. */
import { exec } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { readJson } from '../../../src/vite/releases/saved-files.ts';

/** The contents of files, by their relative paths with forward slashes. */
export type Files = ReadonlyMap<string, Buffer | string>;

export interface PackedLibrary {
  readonly tarballName: string;
  readonly tarball: Buffer;
  /** The published files of `examples/`. They exclude what running an example has left, such as keys and data. */
  readonly examples: Files;
  /** The published files of `templates/`. */
  readonly templates: Files;
}

interface PackReport {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

/** Returns the files below a folder, by their paths relative to it. */
export function filesIn(files: Files, folder: string): Files {
  const prefix = `${folder}/`;
  const below = [...files].filter(([path]) => path.startsWith(prefix));
  return new Map(below.map(([path, content]) => [path.slice(prefix.length), content]));
}

/** Returns the folder of the package. The depth of this module differs between the source and the build. */
export function findLibrary(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, 'package.json'))) {
    if (folder === dirname(folder))
      throw new Error('This command is not inside the flotilla package. Install it again.');
    folder = dirname(folder);
  }
  return folder;
}

/** Returns the names of the examples that are applications. */
export function listExamples(library: string): string[] {
  const examples = join(library, 'examples');
  const names = existsSync(examples) ? readdirSync(examples) : [];
  return names.filter((name) => existsSync(join(examples, name, 'package.json'))).sort();
}

/** Copies contents only, because the modes of a read-only installation would make the copy impossible to delete. */
function copy(from: string, to: string): void {
  const stats = statSync(from, { throwIfNoEntry: false });
  if (stats?.isFile() === true) {
    mkdirSync(dirname(to), { recursive: true });
    writeFileSync(to, readFileSync(from));
  } else if (stats?.isDirectory() === true && !/^(\.|node_modules$)/.test(basename(from))) {
    const entries = readdirSync(from, { withFileTypes: true }).filter((entry) => !entry.isSymbolicLink());
    for (const { name } of entries) copy(join(from, name), join(to, name));
  }
}

/**
 * Copies everything that the package might publish, for npm to select from. Packing in place would run the build
 * scripts, and would record pnpm's hard links, which npm skips when it installs.
 */
function stage(library: string, staging: string): void {
  const manifest = readJson(join(library, 'package.json')) as { readonly files: string[] };
  const included = manifest.files.filter((pattern) => !pattern.startsWith('!'));
  const paths = included.map((pattern) => pattern.replace(/\/\*.*/, ''));
  for (const path of [...paths, 'README.md', 'LICENSE']) copy(join(library, path), join(staging, path));
  // These fields work only in a clone.
  const published = { ...manifest, scripts: undefined, workspaces: undefined };
  writeFileSync(join(staging, 'package.json'), `${JSON.stringify(published, null, 2)}\n`);
}

/** The flags override the user's configuration of npm. The private cache keeps the tarball out of the user's. */
const packCommand =
  'npm pack --json --dry-run=false --pack-destination=. --cache=.cache --loglevel=error --no-update-notifier';

async function runPack(staging: string, signal: AbortSignal | undefined): Promise<PackReport> {
  try {
    // On Windows, npm is a .cmd file that only a shell can start. The command is constant, so nothing needs quoting.
    const { stdout } = await promisify(exec)(packCommand, { cwd: staging, signal, maxBuffer: Infinity });
    const [report] = Object.values(JSON.parse(stdout) as Readonly<Record<string, PackReport>>);
    if (report === undefined) throw new Error('npm reported no package');
    return report;
  } catch (cause) {
    if (signal?.aborted === true) throw new Error('Interrupted. Nothing was created.', { cause });
    const reason = (cause instanceof Error ? cause.message : String(cause)).replaceAll(/\s+/g, ' ').trim();
    throw new Error(`Could not pack Flotilla. Check that npm is installed and runs. ${reason}`, { cause });
  }
}

/** Packs the library in a temporary folder, which it then deletes. Never writes to `library`. */
export async function packLibrary(library: string, signal?: AbortSignal): Promise<PackedLibrary> {
  const staging = mkdtempSync(join(tmpdir(), 'flotilla-create-'));
  try {
    stage(library, staging);
    const { filename, files } = await runPack(staging, signal);
    const read = (path: string): Buffer => readFileSync(join(staging, path));
    const paths = files.map(({ path }) => path).filter((path) => /^(examples|templates)\//.test(path));
    const applications = new Map(paths.map((path) => [path, read(path)]));
    return {
      tarballName: filename,
      tarball: read(filename),
      examples: filesIn(applications, 'examples'),
      templates: filesIn(applications, 'templates'),
    };
  } finally {
    rmSync(staging, { recursive: true, force: true, maxRetries: 3 });
  }
}
