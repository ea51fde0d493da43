/** Replaces the library's imports of packages with files beside its modules. */
import { readFileSync, writeFileSync } from 'node:fs';
import { bundleIdb } from './idb.ts';
import { bundleMsgpack } from './msgpack.ts';

/** Makes a module import a file beside it instead of a package. */
export function redirectImport(module: string, packageName: string, fileName: string): void {
  const code = readFileSync(module, 'utf8');
  if (!code.includes(`'${packageName}'`)) throw new Error(`${module} does not import ${packageName} any more`);
  writeFileSync(module, code.replace(`'${packageName}'`, `'./${fileName}'`));
}

/**
 * Bundles @msgpack/msgpack and idb into a copy of the library. As dependencies, they would bring code that Flotilla
 * never runs into every page.
 * @param root the folder that contains the copy's `src`
 */
export async function bundleCodecAndStorage(root: string, extension: 'js' | 'ts'): Promise<void> {
  const [encoding, storage] = [`${root}/src/encoding`, `${root}/src/storage`];
  redirectImport(`${encoding}/msgpack.${extension}`, '@msgpack/msgpack', 'msgpack-codec.js');
  for (const module of ['indexeddb', 'indexeddb-connection'])
    redirectImport(`${storage}/${module}.${extension}`, 'idb', 'idb.js');
  await bundleMsgpack(encoding, 'msgpack-codec.js');
  await bundleIdb(storage, 'idb.js');
}
