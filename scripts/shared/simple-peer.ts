/**
 * Builds simple-peer for pages. Its own bundle is 28 kB gzipped, mostly Node's streams and buffers, of which links need
 * only the events. This plugin substitutes small replacements, and drops the code that links never run. Every page
 * build uses the plugin, and the package ships a prebuilt file.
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

/** The methods of simple-peer that have no effect on a link, which uses simple-peer only for setup and teardown. */
const unusedMethods = [
  // Audio and video. `decodeSignalingMessage` does not pass on a peer's request for a transceiver.
  ...['addTransceiver', 'addStream', 'addTrack', 'replaceTrack', 'removeTrack', 'removeStream'],
  ...['_requestMissingTransceivers', '_onTrack'],
  // Writing to simple-peer's own data channel. Frames have their own channels.
  ...['send', '_write', '_onFinish', '_onInterval', '_onChannelBufferedAmountLow'],
  // The `connect` event and the addresses. A link is open when its own channels are.
  ...['_maybeReady', 'getStats', 'address'],
  // Waiting for all ICE candidates. Links send each candidate at once (trickle ICE).
  '_startIceCompleteTimeout',
  '_debug',
];

/**
 * Empties the unused methods in simple-peer's source, and removes its debug logging. Bundlers cannot tree-shake either.
 * @throws Error if a method is not found, so that a new version of simple-peer gets reviewed
 */
function withoutUnusedCode(source: string): string {
  let code = source.replaceAll(/^ *this\._debug\((?:.*\)|\n[^]*?^ *\))$/gm, '');
  for (const name of unusedMethods) {
    const method = new RegExp(`^  ${name} \\(.*\\) \\{$[^]*?^  \\}$`, 'm');
    if (!method.test(code)) throw new Error(`simple-peer has no method ${name}: review the list of unused methods`);
    code = code.replace(method, `  ${name} () {}`);
  }
  return code;
}

const prefix = '\0for-simple-peer:';

export const smallSimplePeer: Rolldown.Plugin = {
  name: 'small-simple-peer',
  resolveId: {
    order: 'pre',
    handler: (id, importer) =>
      importer?.includes('/simple-peer/') === true && id in replacements ? `${prefix}${id}.cjs` : null,
  },
  load: (id) => (id.startsWith(prefix) ? (replacements[id.slice(prefix.length, -'.cjs'.length)] ?? null) : null),
  transform: {
    filter: { id: /\/simple-peer\/index\.js(?:\?|$)/ },
    handler: (source) => ({ code: withoutUnusedCode(source), map: null }),
  },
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
