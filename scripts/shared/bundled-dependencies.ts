/** Ships packages as files beside the library's modules. Their code is bundled as it is published. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { build, type Rolldown } from 'vite';
import { nodeShims } from './node-shims/plugin.ts';
import { at } from './pages.ts';

/** Makes a module of the library import a file beside it instead of a package. */
export function redirectImport(module: string, packageName: string, fileName: string): void {
  const code = readFileSync(module, 'utf8');
  if (!code.includes(`'${packageName}'`)) throw new Error(`${module} does not import ${packageName} any more`);
  writeFileSync(module, code.replace(`'${packageName}'`, `'./${fileName}'`));
}

/** Returns the licence of the package in `folder`. Some packages publish only its identifier. */
function licenceOf(folder: string): string {
  const manifest = readFileSync(`${folder}/package.json`, 'utf8');
  const { name, license } = JSON.parse(manifest) as { readonly name: string; readonly license: string };
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  const text = file === undefined ? `${license} License` : readFileSync(`${folder}/${file}`, 'utf8').trim();
  return `${name}:\n${text}`;
}

/** Returns the licences of the packages to which these files belong. Files outside `node_modules` are ignored. */
export function licencesOf(files: readonly string[]): string {
  const folders = files.flatMap((file) => /node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []);
  return [...new Set(folders)].map((folder) => licenceOf(at(folder))).join('\n\n');
}

/**
 * Writes a package and its imports as one module, and their licences beside it.
 * @param entry the package's entry module, relative to `node_modules`
 */
async function bundleDependency(entry: string, outDir: string, fileName: string): Promise<void> {
  const folder = resolve(at(''), outDir);
  const [{ output }] = (await build({
    configFile: false,
    logLevel: 'warn',
    plugins: [nodeShims],
    publicDir: false,
    build: {
      outDir: folder,
      emptyOutDir: false,
      target: 'es2022',
      reportCompressedSize: false,
      lib: { entry: at(`node_modules/${entry}`), formats: ['es'], fileName: () => fileName },
      rolldownOptions: { output: { banner: `/*! For the licences of this code, see ${fileName}.LICENSE.txt */` } },
    },
  })) as [Rolldown.RolldownOutput];
  writeFileSync(resolve(folder, `${fileName}.LICENSE.txt`), `${licencesOf(output[0].moduleIds)}\n`);
}

export function bundleSimplePeer(outDir: string, fileName: string): Promise<void> {
  return bundleDependency('simple-peer/index.js', outDir, fileName);
}

/**
 * Bundles @msgpack/msgpack and idb into a copy of the library, so that a page without a bundler needs no import map
 * for them.
 * @param root the folder that contains the copy's `src`
 */
export async function bundleCodecAndStorage(root: string, extension: 'js' | 'ts'): Promise<void> {
  const encoding = `${root}/src/encoding`;
  const storage = `${root}/src/storage`;
  redirectImport(`${encoding}/msgpack.${extension}`, '@msgpack/msgpack', 'msgpack-codec.js');
  for (const module of ['indexeddb', 'indexeddb-connection'])
    redirectImport(`${storage}/${module}.${extension}`, 'idb', 'idb.js');
  await bundleDependency('@msgpack/msgpack/dist.esm/index.mjs', encoding, 'msgpack-codec.js');
  await bundleDependency('idb/build/index.js', storage, 'idb.js');
}
