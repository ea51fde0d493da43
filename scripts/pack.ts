/**
 * Builds `dist`, the content of the package: the library in `dist/lib`, and `dist/flotilla.js` for pages without a
 * bundler. Runs on `npm pack`, and on `npm install` in this repository or from a git URL.
 *
 * Its hooks are `prepack` and `postprepare`. npm warns about `prepare` even when it installs the built tarball.
 * Yarn 1 builds a git dependency only if it has `prepare`, but then rejects `workspaces` in a package that is not
 * private, so its users need the tarball either way.
 */
import { execFile } from 'node:child_process';
import { chmodSync, copyFileSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { version } from '../signaling-server/version.ts';
import { bundleLibrary, libraryFolder } from './pack/library.ts';
import { licenceTexts, packagesOf } from './pack/licences.ts';
import { redirectPlaywrightTypes } from './pack/playwright-types.ts';
import { bundle, bundleKitPages } from './shared/pages.ts';

const pageFile = 'dist/flotilla.js';

async function writeDeclarations(): Promise<void> {
  const options = ['-p', 'tsconfig.build.json', '--emitDeclarationOnly'];
  await promisify(execFile)(process.execPath, ['node_modules/typescript7/bin/tsc', ...options]);
  redirectPlaywrightTypes(`${libraryFolder}/toolkit/playwright`);
}

/** Builds the single-file bundle. It is built last, so its timestamp marks a complete build. */
async function bundlePageFile(): Promise<void> {
  await bundle({ entry: 'src/bundle.ts', outDir: 'dist', fileName: 'flotilla.js', isPublished: true });
  const { sources } = JSON.parse(readFileSync(`${pageFile}.map`, 'utf8')) as { readonly sources: readonly string[] };
  const licences = licenceTexts(packagesOf(sources.map((path) => join('dist', path))));
  const ours = `Flotilla ${version}, Apache-2.0: https://www.apache.org/licenses/LICENSE-2.0. It contains`;
  const [code = '', map = ''] = readFileSync(pageFile, 'utf8').split(/^(?=\/\/# sourceMappingURL)/m);
  writeFileSync(pageFile, `${code}/*!\n${ours}\n\n${licences}\n*/\n${map}`);
}

/** Copies the stylesheet, which no module imports. */
function copyStylesheet(): void {
  copyFileSync('src/sync/sync-status.css', `${libraryFolder}/sync-status.css`);
  // Since version 6, TypeScript refuses an import for side effects that has no declaration.
  writeFileSync(`${libraryFolder}/sync-status-css.d.ts`, 'export {};\n');
}

/** In a clone, npx links the commands and sets their mode only once, so a rebuild has to set it again. */
function makeCommandsExecutable(): void {
  const { bin } = JSON.parse(readFileSync('package.json', 'utf8')) as { readonly bin: Record<string, string> };
  for (const path of Object.values(bin)) chmodSync(path, 0o755);
}

/** Whether the build is up to date. `npm ci && npm pack` runs this script twice. */
function isDone(): boolean {
  const made = statSync(pageFile, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const folders = ['src', 'toolkit', 'signaling-server', 'scripts'];
  const sources = folders.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => !/^(dist|LICENSE)/.test(name))
      .map((name) => `${folder}/${name}`),
  );
  const settings = ['package.json', 'package-lock.json', 'tsconfig.build.json'];
  return [...settings, ...sources].every((file) => statSync(file).mtimeMs < made);
}

if (!isDone()) {
  rmSync(libraryFolder, { recursive: true, force: true });
  rmSync(pageFile, { force: true });
  await Promise.all([writeDeclarations(), bundleLibrary(), bundleKitPages(`${libraryFolder}/dist/playwright`)]);
  copyStylesheet();
  makeCommandsExecutable();
  await bundlePageFile();
}
