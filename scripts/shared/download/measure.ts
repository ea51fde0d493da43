/**
 * Measures what Chromium downloads for two pages that are built from the packed package. Each page is measured for a
 * new visitor, while another browser has the group open. Used by `npm run check:size`.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { BrowserContext } from 'playwright';
import type * as Signaling from '../../../signaling-server/index.ts';
import type * as Flotilla from '../../../src/index.ts';
import type * as Server from '../../../src/server/index.ts';
import { openBrowser } from '../chromium.ts';
import { installPackedPackage } from '../packed-package.ts';
import { notes } from './pages/notes.ts';
import { reactChunk, servePage } from './site.ts';
import { type Download, type Visit, visit } from './visit.ts';

export type PageName = 'peer-to-peer' | 'accounts';

export interface PageDownload {
  readonly page: PageName;
  /** The scripts, without React. */
  readonly files: readonly Download[];
  readonly requests: number;
  /** After gzip. */
  readonly kB: number;
  /** The dependent rounds of script requests before the first state. */
  readonly rounds: number;
}

interface Scene {
  readonly project: string;
  readonly url: string;
  /** The browser that opens the group first. */
  readonly resident: BrowserContext;
  readonly visitor: BrowserContext;
}

function importPacked<Module>(project: string, entry: string): Promise<Module> {
  return import(pathToFileURL(join(project, 'node_modules/flotilla/dist/lib', entry)).href) as Promise<Module>;
}

async function visitPeerToPeer({ project, url, resident, visitor }: Scene): Promise<Visit> {
  const { createSignalingServer } = await importPacked<typeof Signaling>(project, 'signaling-server/index.js');
  const server = await createSignalingServer({ host: '127.0.0.1', port: 0 });
  try {
    const { page } = await visit(resident, `${url}?signaling=${server.url}`);
    return await visit(visitor, await page.evaluate(() => location.href));
  } finally {
    await server.close();
  }
}

async function visitWithAccount({ project, url, resident, visitor }: Scene): Promise<Visit> {
  const { defineMachine } = await importPacked<typeof Flotilla>(project, 'src/index.js');
  const flotilla = await importPacked<typeof Server>(project, 'src/server/index.js');
  const http = createServer();
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const server = await flotilla.createServer({
    url: `ws://127.0.0.1:${(http.address() as AddressInfo).port}/sync`,
    store: { directory: join(project, 'data') },
    authorize: ({ headers }) => ({ user: headers.get('authorization')?.replace('Bearer ', '') ?? '', role: 'editor' }),
  });
  try {
    server.attach(http);
    const group = await server.open({ name: 'board', machine: defineMachine(notes), timeoutMs: 60_000 });
    group.close();
    const pageOf = (user: string, others: number): string =>
      `${url}?${new URLSearchParams({ server: server.address('board'), user, others: String(others) }).toString()}`;
    await visit(resident, pageOf('ann', 0));
    return await visit(visitor, pageOf('bob', 1));
  } finally {
    await server.close();
    http.close().closeAllConnections();
  }
}

const visits = { 'peer-to-peer': visitPeerToPeer, accounts: visitWithAccount } as const;

async function measurePage(page: PageName, scene: Omit<Scene, 'url'>): Promise<PageDownload> {
  const site = await servePage(scene.project, page);
  try {
    const { downloads, roundsToState } = await visits[page]({ ...scene, url: site.url });
    const files = downloads.filter(({ file }) => !file.startsWith(reactChunk));
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
    return { page, files, requests: files.length, kB: bytes / 1000, rounds: roundsToState };
  } finally {
    for (const tab of [...scene.resident.pages(), ...scene.visitor.pages()]) await tab.goto('about:blank');
    await site.close();
  }
}

/** Lets the two browsers connect over loopback, without multicast DNS. */
const onLoopback = ['--disable-features=WebRtcHideLocalIpsWithMdns', '--allow-loopback-in-peer-connection'];

export async function measureDownloads(): Promise<readonly PageDownload[]> {
  const project = mkdtempSync(join(tmpdir(), 'flotilla-download-'));
  const browsers: BrowserContext[] = [];
  const open = async (profile: string): Promise<BrowserContext> => {
    const browser = await openBrowser(join(project, profile), { more: onLoopback });
    browsers.push(browser);
    return browser;
  };
  try {
    await installPackedPackage(project, ['classic-level', 'react', 'react-dom']);
    const scene = { project, resident: await open('resident'), visitor: await open('visitor') };
    return [await measurePage('peer-to-peer', scene), await measurePage('accounts', scene)];
  } finally {
    await Promise.all(browsers.map((browser) => browser.close()));
    rmSync(project, { recursive: true, force: true });
  }
}
