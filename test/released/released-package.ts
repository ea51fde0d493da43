/** Unpacks and loads the package of a release in Node. Its modules get today's types. */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as MainEntry from '../../src/index.ts';
import type * as NodeEntry from '../../src/node/index.ts';
import type * as ServerEntry from '../../src/server/index.ts';
import { scriptDirectory } from '../compiled-command.ts';
import { extract, type RunnableRelease } from './archives.ts';

/** The public API of a build. Use machines and databases only with the build that created them. */
export type Package = Pick<typeof MainEntry, 'defineMachine'> & typeof NodeEntry & typeof ServerEntry;

/** Unpacks the modules of a release, and returns their folder `src`. */
export function unpackModules(release: RunnableRelease): string {
  // Vitest leaves files below `node_modules` to Node, and does not transform them.
  const directory = resolve(scriptDirectory(release), 'node_modules/flotilla');
  extract(release, 'node.br', directory);
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ type: 'module' }));
  return join(directory, 'src');
}

const importModule = (source: string, path: string): Promise<unknown> => import(pathToFileURL(join(source, path)).href);

/** Returns the exports of the named files in a release's folder `chunks`, which has its internal modules. */
export async function importChunks<Exports>(release: RunnableRelease, ...names: readonly string[]): Promise<Exports> {
  const source = unpackModules(release);
  const exports = {};
  for (const name of names) Object.assign(exports, await importModule(source, `../chunks/${name}.js`));
  return exports as Exports;
}

/** Imports `flotilla/node`, `flotilla/server` and `defineMachine` of a release. */
export async function importPackage(release: RunnableRelease): Promise<Package> {
  const source = unpackModules(release);
  const { defineMachine } = (await importModule(source, 'index.js')) as Pick<Package, 'defineMachine'>;
  const node = (await importModule(source, 'node/index.js')) as typeof NodeEntry;
  const server = (await importModule(source, 'server/index.js')) as typeof ServerEntry;
  return { defineMachine, ...node, ...server };
}
