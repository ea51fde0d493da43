/** Installs the package, as `npm pack` writes it, in a project outside the repository. It needs no registry. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { at } from './pages.ts';

const run = promisify(execFile);

/** Packing takes seconds, so the projects of one process share the result. */
let packed: { readonly name: string; readonly content: Buffer } | undefined;

/** Writes the tarball into a folder, and returns its path. */
export async function packInto(folder: string): Promise<string> {
  if (packed === undefined) {
    const { stdout } = await run('npm', ['pack', '--silent', '--pack-destination', folder], { cwd: at('') });
    const name = stdout.trim();
    packed = { name, content: readFileSync(join(folder, name)) };
  } else {
    writeFileSync(join(folder, packed.name), packed.content);
  }
  return join(folder, packed.name);
}

/**
 * Builds the package if necessary, and unpacks it into the `node_modules` of an empty folder.
 * @param others packages that the project needs beside Flotilla's dependencies. Both are linked from the repository.
 * @param tarball a packed release to install instead
 */
export async function installPackedPackage(
  project: string,
  others: readonly string[],
  tarball?: string,
): Promise<void> {
  const modules = join(project, 'node_modules');
  const target = join(modules, 'flotilla');
  mkdirSync(target, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }');
  await run('tar', ['-xzf', tarball ?? (await packInto(project)), '-C', target, '--strip-components', '1']);
  const manifest = JSON.parse(readFileSync(join(target, 'package.json'), 'utf8')) as { readonly dependencies: object };
  for (const name of [...Object.keys(manifest.dependencies), ...others]) {
    const link = join(modules, name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(at(`node_modules/${name}`), link);
  }
}
