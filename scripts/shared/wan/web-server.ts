/**
 * The HTTPS server of the WAN rig, run as a process: `web-server.ts DIRECTORY PORT`. `/NAME.js` is a script of the
 * directory, and `/NAME` a page that loads it. `/bytes?count=N` reads the request's body and responds with N bytes.
 * A WebSocket gets each of its messages back at once.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import send from 'send';
import { WebSocketServer } from 'ws';

const [directory = '', port = ''] = process.argv.slice(2);
const tls = { key: readFileSync(join(directory, 'key.pem')), cert: readFileSync(join(directory, 'cert.pem')) };

const server = createServer({ ...tls, keepAliveTimeout: 60_000 }, (request, response) => {
  const { pathname, searchParams } = new URL(request.url ?? '/', 'https://localhost');
  const [, name, extension] = /^\/([\w-]+)(\.js)?$/.exec(pathname) ?? [];
  if (name === undefined) {
    response.writeHead(404).end();
  } else if (name === 'bytes') {
    request.resume().once('end', () => response.end(randomBytes(Number(searchParams.get('count')))));
  } else if (extension === undefined) {
    response.writeHead(200, { 'content-type': 'text/html' });
    response.end(`<!doctype html><link rel="icon" href="data:,"><script type="module" src="${name}.js"></script>`);
  } else {
    send(request, pathname, { root: directory, maxAge: '1h' }).pipe(response);
  }
});
new WebSocketServer({ server }).on('connection', (socket) => {
  socket.on('message', (message) => socket.send(message)).on('error', () => socket.terminate());
});
server.listen(Number(port), () => console.log('listening'));
