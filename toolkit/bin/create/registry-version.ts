/**
 * Finds out whether the running package came from a registry, so that `createProject` can depend on that version.
 *
 * On another registry, the name `flotilla` can be somebody else's package. So only an installer's own record counts as
 * evidence, it must identify the registry, and every doubt gives null.
 */
import { exec } from 'node:child_process';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { readJson, readText } from '../../../src/vite/releases/saved-files.ts';

export interface RegistryVersion {
  readonly version: string;
  /** The registry's URL, with a final slash. It has no credentials, and needs no quoting in a configuration file. */
  readonly registry: string;
}

interface Manifest {
  readonly name?: string;
  readonly version?: string;
  readonly dependencies?: { readonly flotilla?: string };
  readonly devDependencies?: { readonly flotilla?: string };
}

interface NpmRecord {
  readonly version?: string;
  /** Where the tarball came from. The setting `omit-lockfile-registry-resolved` omits it. */
  readonly resolved?: string;
  readonly integrity?: string;
}

interface NpmLock {
  readonly packages: Readonly<Record<string, NpmRecord>>;
}

/** Returns the registry that serves a version's tarball at this URL; null if no registry has such addresses. */
function registryOfTarball(url: string, version: string): string | null {
  const path = `flotilla/-/flotilla-${version}.tgz`;
  return url.endsWith(`/${path}`) ? url.slice(0, -path.length) : null;
}

/** Asks the registry that npm uses in a project for its tarball of a version. */
async function viewTarball(project: string, version: string, signal: AbortSignal | undefined) {
  // On Windows, npm is a .cmd file that only a shell can start. The caller has validated the version.
  const command = `npm view flotilla@${version} dist --json --fetch-retries=0 --fetch-timeout=10000`;
  const { stdout } = await promisify(exec)(command, { cwd: project, signal, timeout: 30_000 });
  return JSON.parse(stdout) as { readonly tarball: string; readonly integrity: string };
}

/** npm and npx record what they have installed in `node_modules/.package-lock.json`. A global installation has none. */
async function registryOfNpm(modules: string, version: string, signal?: AbortSignal): Promise<string | null> {
  const project = dirname(modules);
  const { dependencies, devDependencies } = readJson(join(project, 'package.json')) as Manifest;
  const requested = dependencies?.flotilla ?? devDependencies?.flotilla ?? '';
  const isPathOrUrl = /[:/\\]/.test(requested);
  if (isPathOrUrl) return null;

  const lock = readJson(join(modules, '.package-lock.json')) as NpmLock;
  const record = lock.packages['node_modules/flotilla'];
  if (record?.version !== version) return null;
  if (record.resolved !== undefined) return registryOfTarball(record.resolved, version);

  // npm also omits the origin of a local tarball once `package.json` asks for its version, so compare the contents.
  if (record.integrity === undefined) return null;
  const { tarball, integrity } = await viewTarball(project, version, signal);
  return integrity === record.integrity ? registryOfTarball(tarball, version) : null;
}

/** pnpm names a package's folder after its origin: `flotilla@VERSION` for a registry, then `_` and any peers. */
function registryOfPnpm(folder: string, version: string): string | null {
  if (!`${basename(folder)}_`.startsWith(`flotilla@${version}_`)) return null;
  // Depending on pnpm's version, this file is written as YAML or as JSON.
  const settings = readText(join(folder, '../../.modules.yaml'));
  return /^ +"?default"?: ["']?([^\s"']+)/m.exec(settings)?.[1] ?? null;
}

/** @param library the real path of the running package */
export async function findRegistryVersion(library: string, signal?: AbortSignal): Promise<RegistryVersion | null> {
  const modules = dirname(library);
  if (basename(library) !== 'flotilla' || basename(modules) !== 'node_modules') return null;
  try {
    const { name, version = '' } = readJson(join(library, 'package.json')) as Manifest;
    if (name !== 'flotilla' || !/^\d[\w.+-]*$/.test(version)) return null;
    const parent = dirname(modules);
    const isPnpm = basename(dirname(parent)) === '.pnpm';
    const registry = isPnpm ? registryOfPnpm(parent, version) : await registryOfNpm(modules, version, signal);
    return registry !== null && /^https?:\/\/[\w.:~%/[\]-]+\/$/.test(registry) ? { version, registry } : null;
  } catch {
    // A record is missing or has another format, or the registry has not answered.
    return null;
  }
}
