/**
 * A minimal relay, as a baseline for the signaling server. It pairs the members of a topic in arrival order, and
 * forwards their messages without parsing or limits.
 */
import type { AddressInfo } from 'node:net';
import { type RawData, type WebSocket, WebSocketServer } from 'ws';

const server = new WebSocketServer({ host: '127.0.0.1', port: 0, perMessageDeflate: false });
const single = new Map<string, WebSocket>();
let names = 0;

server.on('connection', (socket) => {
  socket.send(JSON.stringify({ type: 'welcome', protocol: 1, peer: String(names++) }));
  socket.once('message', (data: Buffer) => {
    const { topic } = JSON.parse(data.toString()) as { readonly topic: string };
    const other = single.get(topic);
    if (other === undefined) single.set(topic, socket);
    else join(topic, socket, other);
    socket.send(JSON.stringify({ type: 'joined', topic, peers: [], founding: { state: 'open' } }));
  });
});

function join(topic: string, one: WebSocket, other: WebSocket): void {
  single.delete(topic);
  const passOn = (to: WebSocket) => (data: RawData) => to.send(data, { binary: false });
  one.on('message', passOn(other));
  other.on('message', passOn(one));
}

server.once('listening', () => {
  console.log(`listens on ws://127.0.0.1:${(server.address() as AddressInfo).port}`);
});
