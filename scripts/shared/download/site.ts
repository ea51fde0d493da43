/** Builds a measured page with Vite's defaults, and serves it with gzip. */
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build, type Rolldown } from 'vite';
import { at, type Site } from '../pages.ts';

/** The name of the chunk that holds React, which the figures leave out. */
export const reactChunk = 'vendor-react';

/** Returns the files of the built page by their paths, compressed. */
async function buildPage(project: string, name: string): Promise<ReadonlyMap<string, Buffer>> {
  const root = join(project, name);
  cpSync(at('scripts/shared/download/pages'), root, { recursive: true });
  const html = `<!doctype html><link rel="icon" href="data:,"><body><script type="module" src="./${name}.ts"></script>`;
  writeFileSync(join(root, 'index.html'), html);
  const groups = [{ name: reactChunk, test: /node_modules[\\/](?:react|react-dom|scheduler)[\\/]/ }];
  const { output } = (await build({
    configFile: false,
    root,
    logLevel: 'error',
    build: { write: false, rolldownOptions: { output: { codeSplitting: { groups } } } },
  })) as Rolldown.RolldownOutput;
  return new Map(
    output.map((file) => [
      `/${file.fileName}`,
      gzipSync(file.type === 'chunk' ? file.code : file.source, { level: 9 }),
    ]),
  );
}

/** @param name a file in `pages`, without its extension */
export async function servePage(project: string, name: string): Promise<Site> {
  const files = await buildPage(project, name);
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? '', 'http://localhost');
    const path = pathname === '/' ? '/index.html' : pathname;
    const body = files.get(path);
    if (body === undefined) return void response.writeHead(404).end();
    response.writeHead(200, {
      'content-type': extname(path) === '.html' ? 'text/html' : 'text/javascript',
      'content-encoding': 'gzip',
      'content-length': body.length,
      'cache-control': 'max-age=600',
    });
    response.end(body);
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
