/** Builds a measured page with Vite's defaults, and serves it with gzip. */
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import send from 'send';
import { build, type Rolldown } from 'vite';
import { at, type Site } from '../pages.ts';

/** The name of the chunk that holds React, which the figures leave out. */
export const reactChunk = 'vendor-react';

/** Returns the folder of the built page, whose files are compressed. */
async function buildPage(project: string, name: string): Promise<string> {
  const root = join(project, name);
  cpSync(at('scripts/shared/download/pages'), root, { recursive: true });
  const html = `<!doctype html><link rel="icon" href="data:,"><body><script type="module" src="./${name}.ts"></script>`;
  writeFileSync(join(root, 'index.html'), html);
  const groups = [{ name: reactChunk, test: /node_modules[\\/](?:react|react-dom|scheduler)[\\/]/ }];
  const { output } = (await build({
    configFile: false,
    root,
    logLevel: 'error',
    build: { rolldownOptions: { output: { codeSplitting: { groups } } } },
  })) as Rolldown.RolldownOutput;
  const folder = join(root, 'dist');
  for (const path of output.map(({ fileName }) => join(folder, fileName))) {
    writeFileSync(path, gzipSync(readFileSync(path), { level: 9 }));
  }
  return folder;
}

/** @param name a file in `pages`, without its extension */
export async function servePage(project: string, name: string): Promise<Site> {
  const root = await buildPage(project, name);
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? '', 'http://localhost');
    response.setHeader('content-encoding', 'gzip');
    send(request, pathname, { root, maxAge: '10m' }).pipe(response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    async close() {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
}
