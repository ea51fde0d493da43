/**
 * Measures the gzipped size, in kB, that other libraries add to a Vite build of a minimal page. Installs their latest
 * versions first.
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { build } from 'vite';
import type { Measure } from './measure.ts';
import { step, temporaryFolder } from './watchdog.ts';

/** The imports of a page, by package. */
const pages: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  yjs: { yjs: 'Doc', 'y-webrtc': 'WebrtcProvider', 'y-indexeddb': 'IndexeddbPersistence' },
  trystero: { trystero: 'joinRoom' },
  liveblocks: { '@liveblocks/client': 'createClient' },
  partykit: { partysocket: 'PartySocket' },
  jazz: { 'jazz-tools': 'co', 'jazz-tools/browser': 'JazzBrowserContextManager' },
};

export const otherSizes: Measure = async (report, { isSmallest }) => {
  const folder = temporaryFolder();
  const measured = Object.entries(pages).filter(([name]) => !isSmallest || name === 'partykit');
  const packages = measured.flatMap(([, imports]) => Object.keys(imports));
  const installed = packages.filter((name) => name !== 'jazz-tools/browser');
  writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }');
  const quickly = ['--loglevel=error', '--no-audit', '--no-fund', '--ignore-scripts'];
  step(`npm to install ${installed.join(', ')}`, 300_000);
  await promisify(execFile)('npm', ['install', ...quickly, ...installed], { cwd: folder });
  for (const [name, imports] of measured) {
    step(`the build of a page with ${name}`);
    const lines = Object.entries(imports).map(([from, what]) => `import { ${what} } from '${from}';`);
    const input = join(folder, `${name}.js`);
    writeFileSync(input, `${lines.join('\n')}\nconsole.log(${Object.values(imports).join(', ')});`);
    const built = await build({
      root: folder,
      configFile: false,
      logLevel: 'silent',
      build: { write: false, rolldownOptions: { input } },
    });
    if (Array.isArray(built) || !('output' in built)) throw new Error('Vite built something else than one bundle');
    const sizes = built.output.map((file) =>
      file.type === 'chunk' ? gzipSync(file.code, { level: 9 }).byteLength : 0,
    );
    const value = sizes.reduce((sum, size) => sum + size, 0) / 1000;
    report({ name: `other-sizes.${name}`, value, unit: 'kB', n: 1 });
  }
};
