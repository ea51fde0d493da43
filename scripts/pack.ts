/**
 * Builds `dist`, the content of the package: the library in `dist/lib`, and `dist/flotilla.js` for pages without a
 * bundler. Runs on `npm pack`, and on `npm install` in this repository or from a git URL.
 */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { version } from '../signaling-server/version.ts';
import { bundleCodecAndStorage, bundleSimplePeer, licencesOf, redirectImport } from './shared/bundled-dependencies.ts';
import { bundleFileServer } from './shared/file-server.ts';
import { bundle, bundleKitPages } from './shared/pages.ts';

const output = 'dist/lib';
const pageFile = 'dist/flotilla.js';

async function compileLibrary(): Promise<void> {
  await promisify(execFile)(process.execPath, ['node_modules/typescript7/bin/tsc', '-p', 'tsconfig.build.json']);

  // As a dependency, simple-peer would install fourteen more packages, and a bundler would include all of them.
  const webrtc = `${output}/src/transport/webrtc`;
  redirectImport(`${webrtc}/simple-peer-connection.js`, 'simple-peer', 'simple-peer.js');
  await bundleSimplePeer(webrtc, 'simple-peer.js');

  await bundleCodecAndStorage(output, 'js');
  await bundleFileServer(`${output}/src/node/serve/file-response.js`);

  // As a dependency, @noble/ed25519 would be missing from the import maps of existing pages.
  const identity = `${output}/src/identity`;
  const noble = (name: string): string => readFileSync(`node_modules/@noble/ed25519/${name}`, 'utf8');
  redirectImport(`${identity}/curve.js`, '@noble/ed25519', 'noble-ed25519.js');
  writeFileSync(`${identity}/noble-ed25519.js`, `/*!\n${noble('LICENSE')}*/\n${noble('index.js')}`);
}

/** Builds the single-file bundle. It is built last, so its timestamp marks a complete build. */
async function bundlePageFile(): Promise<void> {
  await bundle({ entry: 'src/bundle.ts', outDir: 'dist', fileName: 'flotilla.js', isPublished: true });
  const { sources } = JSON.parse(readFileSync(`${pageFile}.map`, 'utf8')) as { readonly sources: readonly string[] };
  const ours = `Flotilla ${version}, Apache-2.0: https://www.apache.org/licenses/LICENSE-2.0. It contains`;
  const [code = '', map = ''] = readFileSync(pageFile, 'utf8').split(/^(?=\/\/# sourceMappingURL)/m);
  writeFileSync(pageFile, `${code}/*!\n${ours}\n\n${licencesOf(sources)}\n*/\n${map}`);
}

/** Whether the build is up to date. For a git URL, npm runs this script twice. */
function isDone(): boolean {
  const made = statSync(pageFile, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const folders = ['src', 'toolkit', 'signaling-server', 'scripts'];
  const sources = folders.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => !/^(dist|LICENSE)/.test(name))
      .map((name) => `${folder}/${name}`),
  );
  return ['package-lock.json', 'tsconfig.build.json', ...sources].every((file) => statSync(file).mtimeMs < made);
}

if (!isDone()) {
  rmSync(output, { recursive: true, force: true });
  rmSync(pageFile, { force: true });
  await Promise.all([compileLibrary(), bundleKitPages(`${output}/dist/playwright`)]);
  await bundlePageFile();
}
