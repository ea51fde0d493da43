/**
 * Builds simple-peer for pages. Its own bundle is 28 kB gzipped, mostly Node's streams and buffers, of which links need
 * only the events. With small replacements it is 6 kB. Every page build uses this plugin, and the package ships a
 * prebuilt file.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build, type Rolldown } from 'vite';

const at = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const events = at('scripts/shared/peer-events.ts');

/** The replacement modules, keyed by the names under which simple-peer requires them. */
const replacements: Readonly<Record<string, string>> = {
  'readable-stream': `module.exports = require(${JSON.stringify(events)});`,
  buffer: 'exports.Buffer = { from: (data) => data };',
  debug: 'module.exports = () => () => undefined;',
  // Browser errors have a read-only `code`, which cannot be assigned.
  'err-code': "module.exports = (error, code) => Object.defineProperty(error, 'code', { value: code });",
  'get-browser-rtc': `module.exports = () =>
    typeof RTCPeerConnection === 'undefined' ? null : { RTCPeerConnection, RTCSessionDescription, RTCIceCandidate };`,
  'queue-microtask': 'module.exports = queueMicrotask;',
  // Used only for debug names and the channel label, which the other end ignores.
  randombytes: "module.exports = () => 'unnamed';",
};

const prefix = '\0for-simple-peer:';

export const smallSimplePeer: Rolldown.Plugin = {
  name: 'small-simple-peer',
  resolveId: {
    order: 'pre',
    handler: (id, importer) =>
      importer?.includes('/simple-peer/') === true && id in replacements ? `${prefix}${id}.cjs` : null,
  },
  load: (id) => (id.startsWith(prefix) ? (replacements[id.slice(prefix.length, -'.cjs'.length)] ?? null) : null),
};

/** Writes simple-peer as one module, with its license. */
export async function bundleSimplePeer(outDir: string, fileName: string): Promise<void> {
  const license = readFileSync(at('node_modules/simple-peer/LICENSE'), 'utf8');
  await build({
    configFile: false,
    logLevel: 'warn',
    plugins: [smallSimplePeer],
    publicDir: false,
    build: {
      outDir: at(outDir),
      emptyOutDir: false,
      target: 'es2022',
      reportCompressedSize: false,
      lib: { entry: at('node_modules/simple-peer/index.js'), formats: ['es'], fileName: () => fileName },
      rolldownOptions: { output: { banner: `/*!\n${license}*/` } },
    },
  });
}
