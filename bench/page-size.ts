/**
 * Measures the gzipped size, in kB, of a Vite build of a page that creates or joins a group: the initial chunk, the
 * lazily loaded network chunk, and simple-peer, which loads when another browser connects.
 */
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build, type Rolldown } from 'vite';
import { nodeShims } from '../scripts/shared/node-shims/plugin.ts';
import type { Measure } from './measure.ts';

const entry = 'page.ts';
const library = fileURLToPath(new URL('../src/index.ts', import.meta.url));
const page = `import { createGroup, defineMachine, joinGroup } from '${library}';
console.log(createGroup, defineMachine, joinGroup);`;

async function chunksOf(): Promise<readonly Rolldown.OutputChunk[]> {
  const built = await build({
    configFile: false,
    logLevel: 'silent',
    plugins: [
      nodeShims,
      { name: 'page', resolveId: (id) => (id === entry ? id : null), load: (id) => (id === entry ? page : null) },
    ],
    build: { write: false, rolldownOptions: { input: entry } },
  });
  if (Array.isArray(built) || !('output' in built)) throw new Error('Vite built something else than one bundle');
  return built.output.filter((file) => file.type === 'chunk');
}

/** The names of a chunk and of all that it imports, and so is loaded with it. */
function loadedWith(
  chunks: readonly Rolldown.OutputChunk[],
  name: string,
  loaded: Set<string> = new Set(),
): Set<string> {
  if (loaded.has(name)) return loaded;
  loaded.add(name);
  const chunk = chunks.find(({ fileName }) => fileName === name);
  for (const imported of chunk?.imports ?? []) loadedWith(chunks, imported, loaded);
  return loaded;
}

export const pageSize: Measure = async (report) => {
  const chunks = await chunksOf();
  const loaded = new Set<string>();
  for (const [name, module] of [
    ['open', entry],
    ['links', 'src/browser/page-links.ts'],
    ['simple-peer', 'src/transport/webrtc/simple-peer-connection.ts'],
  ] as const) {
    const first = chunks.find(({ facadeModuleId }) => facadeModuleId?.endsWith(module) === true);
    if (first === undefined) throw new Error(`no chunk begins with ${module}`);
    loadedWith(chunks, first.fileName, loaded);
    const sizes = chunks.flatMap(({ fileName, code }) =>
      loaded.has(fileName) ? gzipSync(code, { level: 9 }).byteLength : [],
    );
    report({ name: `page-size.${name}`, value: sizes.reduce((sum, size) => sum + size, 0) / 1000, unit: 'kB', n: 1 });
  }
};
