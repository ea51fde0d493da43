/**
 * Ties a server's life to that of Vite's port. At a restart, Vite configures the new HTTP server before it closes the
 * old one, and keeps the old one if that fails. Frameworks also create Vite servers that never listen.
 */
import { errorMonitor, type EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { isIPv6, type Server } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { createServer, type FlotillaServer } from '../server/index.ts';
import { defaultUrl } from '../server/server-options.ts';
import type { ChosenStore } from './stores.ts';

export function mountWhileListening(http: Server, chooseStore: () => Promise<ChosenStore>): void {
  const listen = http.listen.bind(http) as (...args: unknown[]) => void;
  const close = http.close.bind(http);
  let server: FlotillaServer | undefined;
  let store: ChosenStore | undefined;

  async function stop(): Promise<void> {
    const used = store;
    try {
      await server?.close();
    } finally {
      await used?.release?.();
    }
  }

  async function start(args: readonly unknown[]): Promise<void> {
    await stop();
    store = await chooseStore();
    const { options } = store;
    server = await createServer({ ...options, url: publicUrl(options.url ?? defaultUrl, http, args) });
    attachBehindVite(server, http);
    listen(...args);
  }

  http.listen = (...args: unknown[]) => {
    start(args).catch((error: unknown) => http.emit('error', error));
    return http;
  };
  // Vite waits for this callback before it exits, or listens with the next server.
  http.close = (callback) => {
    const closing = Promise.allSettled([stop()]);
    return close((error) => void closing.then(() => callback?.(error)));
  };
  // If the port is taken, Vite tries another one or gives up, and does not call `close`.
  (http as EventEmitter).on(errorMonitor, () => {
    if (!http.listening) stop().catch(() => undefined);
  });
}

/** Recognizes the WebSockets of Vite's client by their subprotocol, and those of Vitest by their path. */
function belongsToVite({ headers, url = '' }: IncomingMessage): boolean {
  const protocol = headers['sec-websocket-protocol'];
  return protocol === 'vite-hmr' || protocol === 'vite-ping' || /^\/__vitest(_browser)?_api__(\?|$)/.test(url);
}

/** Attaches the server, but leaves Vite's own WebSockets to Vite, even if they are below the server's path. */
function attachBehindVite(server: FlotillaServer, http: Server): void {
  const emitter: EventEmitter = http;
  const toVite = emitter.emit.bind(http);
  server.attach(http);
  const toServer = emitter.emit.bind(http);
  emitter.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    const emit = event === 'upgrade' && belongsToVite(args[0] as IncomingMessage) ? toVite : toServer;
    return emit(event, ...args);
  };
}

/** Completes a path with the host name that Vite prints. A page on `localhost` sends no cookies to `127.0.0.1`. */
function publicUrl(url: string, http: Server, [port, host]: readonly unknown[]): string {
  if (!url.startsWith('/') || typeof port !== 'number' || port === 0) return url;
  const name = typeof host === 'string' && !['0.0.0.0', '::'].includes(host) ? host : 'localhost';
  return `${http instanceof TlsServer ? 'wss' : 'ws'}://${isIPv6(name) ? `[${name}]` : name}:${port}${url}`;
}
