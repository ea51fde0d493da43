/** Installs the package, as `npm pack` writes it, in a project outside the repository. It needs no registry. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { at } from './pages.ts';

const run = promisify(execFile);

/**
 * Builds the package if necessary, and unpacks it into the `node_modules` of an empty folder.
 * @param others packages that the project needs beside Flotilla's dependencies. Both are linked from the repository.
 */
export async function installPackedPackage(project: string, others: readonly string[]): Promise<void> {
  const modules = join(project, 'node_modules');
  const target = join(modules, 'flotilla');
  mkdirSync(target, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }');
  const { stdout } = await run('npm', ['pack', '--silent', '--pack-destination', project], { cwd: at('') });
  await run('tar', ['-xzf', join(project, stdout.trim()), '-C', target, '--strip-components', '1']);
  const manifest = JSON.parse(readFileSync(join(target, 'package.json'), 'utf8')) as { readonly dependencies: object };
  for (const name of [...Object.keys(manifest.dependencies), ...others]) {
    const link = join(modules, name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(at(`node_modules/${name}`), link);
  }
}
