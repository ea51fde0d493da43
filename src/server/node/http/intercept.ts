/**
 * Lets a handler see the requests and upgrades of an HTTP server before all its listeners, including those that are
 * added later. An ordinary listener is not enough: Express would answer 404 too, and Next.js closes every WebSocket
 * that it does not know.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { refuseUpgrade } from './web-request.ts';

/** Each method returns whether it has taken the request. */
export interface HttpHandler {
  handleRequest(request: IncomingMessage, response: ServerResponse): boolean;
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean;
}

/** Node emits `upgrade` only if there is a listener. This one refuses an upgrade for which there is no other. */
function refuseUnhandled(this: EventEmitter, _: IncomingMessage, socket: Duplex): void {
  if (this.listenerCount('upgrade') === 1) refuseUpgrade(socket);
}

export function intercept(http: EventEmitter, handler: HttpHandler): void {
  const emit = http.emit.bind(http);
  http.emit = (event: string | symbol, ...args: unknown[]): boolean =>
    (event === 'request' && handler.handleRequest(...(args as [IncomingMessage, ServerResponse]))) ||
    (event === 'upgrade' && handler.handleUpgrade(...(args as [IncomingMessage, Duplex, Buffer]))) ||
    emit(event, ...args);
  http.off('upgrade', refuseUnhandled).on('upgrade', refuseUnhandled);
}
