/** `npm start`: serves the demo with its signaling server on one port, and prints the addresses to open. */
import { execFile } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { cpSync } from 'node:fs';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { build, type InlineConfig, type Plugin, preview } from 'vite';
import { command, nonEmpty, usageError, wholeNumber } from './shared/command-line.ts';
import { at } from './shared/pages.ts';
import { reachableAddresses } from './start/networks.ts';
import { createSignalingServer, defaultSignalingServerOptions } from '../signaling-server/index.ts';

const loopback = '127.0.0.1';
/** Signaling shares the port of the pages, so that firewalls, tunnels and proxies need only one. */
const signalingPath = '/signaling';
const parsePort = wholeNumber(0, 65_535);

const {
  host = null,
  https: isSecure = false,
  port: wantedPort,
  signalingPort,
} = command('npm start --', 'Serves the demo and its signaling server, and prints the addresses to open.')
  .option(
    '--host [address]',
    'accept connections from other devices at this local address (default: detected). ' +
      'Invites and QR codes use it. For a tunnel, pass its https:// address',
    nonEmpty,
  )
  .option('--https', 'generate a self-signed certificate, which browsers warn about. Phones need HTTPS to join')
  .option('--port <n>', 'port of the pages; if it is in use, the next free one', parsePort, 5173)
  .option(
    '--signaling-port <n>',
    'additional port of the signaling server, for local programs and for groups created by earlier versions',
    parsePort,
    defaultSignalingServerOptions.port,
  )
  .parse()
  .opts();

/** With a tunnel the pages are served on loopback only, where the tunnel fetches them. */
const tunnel = typeof host === 'string' && host.includes('://') ? originOf(host) : null;

function originOf(address: string): string {
  const { href = '', origin = '' } = URL.parse(address) ?? {};
  if (href === `${origin}/` && origin.startsWith('https:')) return href;
  return usageError(`--host: a tunnel address must start with https:// and have no path, but got ${address}`);
}

/**
 * The HTTP server as the signaling server sees it. Page requests are hidden from it, because it would close their
 * sockets.
 */
const doors = Object.assign(new EventEmitter(), {
  listen: (): void => void setImmediate(() => doors.emit('listening')),
  close: (): void => undefined,
});

function open(http: Pick<Server, 'on'>): void {
  http.on('upgrade', (request, socket, head) => {
    doors.emit('connection', socket);
    doors.emit('upgrade', request, socket, head);
  });
}

/** Also serves signaling on the port that earlier versions used, where existing groups still connect. */
async function openSignalingPort(): Promise<void> {
  const http = createServer((request, response) => doors.emit('request', request, response));
  open(http);
  try {
    await once(http.listen({ host: loopback, port: signalingPort }), 'listening');
  } catch {
    console.warn(`Port ${signalingPort} is in use, so groups created by earlier versions cannot reach signaling.`);
  }
}

/** With `https:` this is an HTTP/2 response, whose `setHeader` returns nothing. */
function answer(response: ServerResponse, type: string, text: string): void {
  response.setHeader('Content-Type', type);
  response.end(text);
}

const waiting = `<!doctype html><title>Flotilla</title><meta http-equiv="refresh" content="2">
<style>body { font: 1.2rem system-ui; text-align: center; margin-top: 30vh; color-scheme: light dark }</style>
The documentation is being built. This page reloads when it is ready, in about a minute.`;

/** Built at the first request, since that takes a while. */
function documentation(folder: string): Plugin {
  let built: Promise<boolean> | null = null;
  const build = async (): Promise<boolean> => {
    await promisify(execFile)(process.execPath, ['scripts/docs.ts'], { cwd: at('') });
    cpSync(at('dist/site/docs'), `${folder}/docs`, { recursive: true });
    return true;
  };
  return {
    name: 'documentation',
    configurePreviewServer: ({ middlewares }) => {
      middlewares.use('/docs', (_request, response, next) => {
        built ??= build();
        Promise.race([built, setTimeout(200, false)]).then((isBuilt) => {
          if (isBuilt) next();
          else answer(response, 'text/html; charset=utf-8', waiting);
        }, next);
      });
    },
  };
}

const scheme = isSecure ? 'https' : 'http';
let port = wantedPort;
/**
 * The addresses at which other devices can reach the pages, most likely first. A laptop may have changed networks since
 * the start.
 */
function addresses(): string[] {
  if (tunnel !== null) return [tunnel];
  const hosts = host === null ? [] : host === true ? reachableAddresses(networkInterfaces()) : [host];
  return hosts.map((each) => `${scheme}://${each}:${port}/`);
}

/** The endpoint from which pages get the address for their invites. See `demo/shared/signaling.ts`. */
const forOthers: Plugin = {
  name: 'for-others',
  configurePreviewServer: ({ middlewares }) => {
    middlewares.use(signalingPath, (_request, response) => {
      answer(response, 'application/json', JSON.stringify({ address: addresses()[0] ?? null }));
    });
  },
};

/** The class that a local page most recently shared, for users who type the short address. */
const shortWay: Plugin = {
  name: 'short-way',
  configurePreviewServer: ({ middlewares }) => {
    let invite = '';
    middlewares.use('/join', (request, response) => {
      if (request.method !== 'POST') {
        response.writeHead(302, { Location: `/live/${invite}` }).end();
        return;
      }
      const isOwn = /^(localhost|127\.0\.0\.1)(:|$)/.test(
        String(request.headers.host ?? request.headers[':authority']),
      );
      const isFromHere = isOwn && /^(::1|(::ffff:)?127\..+)$/.test(request.socket.remoteAddress ?? '');
      text(request).then(
        (given) => {
          if (isFromHere && /^#flotilla=[\w.-]{1,500}$/.test(given)) invite = given;
          answer(response, 'text/plain', addresses()[0] ?? '');
        },
        () => response.end(),
      );
    });
  },
};

async function certificate(): Promise<{ readonly cert: string; readonly key: string }> {
  const { getCertificate } = await import('@vitejs/plugin-basic-ssl');
  const both = await getCertificate(at('node_modules/.vite/certificate'), 'Flotilla');
  return { cert: both, key: both };
}

console.log('Building the pages…');
await createSignalingServer({ http: doors as unknown as Server });
await openSignalingPort();
process.env.VITE_SIGNALING = signalingPath;
const outDir = at('dist/start');
const secrets = isSecure ? await certificate() : undefined;
// Built pages open at once: the development server would send some hundred modules for each.
const config: InlineConfig = {
  configFile: at('vite.config.ts'),
  mode: 'start',
  logLevel: 'warn',
  build: { outDir, minify: false, reportCompressedSize: false },
  // A tunnel has its own host name.
  preview: { host: host === true ? true : loopback, port, allowedHosts: true, ...(secrets && { https: secrets }) },
  plugins: [documentation(outDir), forOthers, shortWay],
};
await build(config);
const { httpServer, middlewares } = await preview(config);
open(httpServer as Server);
({ port } = httpServer.address() as AddressInfo);
if (typeof host === 'string' && tunnel === null) {
  const http = secrets ? createSecureServer(secrets, middlewares) : createServer(middlewares);
  open(http);
  await once(http.listen({ host, port }), 'listening').catch((error: unknown) =>
    usageError(`--host must be an address of this computer: ${String(error)}`),
  );
}

const own = `${scheme}://${loopback}:${port}/`;
const forPhones = isSecure
  ? 'Visitors must accept a certificate warning. iPhones can open the page but cannot join.'
  : 'Phones need HTTPS to join: run `npm start -- --host --https`.';
const [likeliest, ...others] = addresses();

console.log(`
  Flotilla is running. Open ${own}

    docs        ${own}docs/
    visualizer  ${own}lab/
    lecture     ${own}lecture/
    live        ${own}live/
    examples    ${own}examples/
    signaling   ${own.replace('http', 'ws')}${signalingPath.slice(1)}
`);
if (tunnel !== null) {
  console.log(`  Public address: ${tunnel}\n  The tunnel must forward to ${own} (see docs/teaching/visualizer.md)\n`);
} else if (likeliest !== undefined) {
  const more = others.length > 0 ? `, or ${others.join(', ')}` : '';
  console.log(`  On your network: ${likeliest}${more}\n  ${forPhones} See docs/teaching/visualizer.md\n`);
} else if (host !== null) {
  console.log('  This computer is not connected to a network, so other devices cannot reach it.\n');
}
console.log('  Press Ctrl+C to stop. To edit the pages with live reload, run `npx vite`.\n');
