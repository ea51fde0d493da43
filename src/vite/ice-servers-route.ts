/** Serves the plugin's `iceServers` at the path where a page of the signaling Worker fetches them. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { IceServer } from '../transport/network/connection.ts';

export type Middleware = (request: IncomingMessage, response: ServerResponse, next: () => void) => void;

const path = /^\/ice-servers\/?(\?|$)/;

export function iceServersRoute(servers: readonly IceServer[]): Middleware {
  const headers = { 'content-type': 'application/json', 'cache-control': 'no-store' };
  const body = JSON.stringify(servers);
  return ({ method, url = '' }, response, next) => {
    if (method === 'GET' && path.test(url)) response.writeHead(200, headers).end(body);
    else next();
  };
}
