/**
 * Measures the gzipped size, in kB, that other libraries add to a Vite build of a minimal page. Installs their latest
 * versions first.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'vite';
import type { Measure } from './measure.ts';

/** The imports of a page, by package. */
const pages: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  yjs: { yjs: 'Doc', 'y-webrtc': 'WebrtcProvider', 'y-indexeddb': 'IndexeddbPersistence' },
  trystero: { trystero: 'joinRoom' },
  liveblocks: { '@liveblocks/client': 'createClient' },
  partykit: { partysocket: 'PartySocket' },
  jazz: { 'jazz-tools': 'co', 'jazz-tools/browser': 'JazzBrowserContextManager' },
};

export const otherSizes: Measure = async (report) => {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-sizes-'));
  try {
    const packages = Object.values(pages).flatMap((imports) => Object.keys(imports));
    const installed = packages.filter((name) => name !== 'jazz-tools/browser');
    writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }');
    const quickly = ['--silent', '--no-audit', '--no-fund', '--ignore-scripts'];
    execFileSync('npm', ['install', ...quickly, ...installed], { cwd: folder });
    for (const [name, imports] of Object.entries(pages)) {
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
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};
