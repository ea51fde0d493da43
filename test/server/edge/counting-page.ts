/** A page without WebRTC that records what it sends to its server. */
import { WebSocket as NodeSocket } from 'ws';
import type { Host } from '../../../src/host/host.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { openHostWith } from '../../../src/node/node-host.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { socketConnect } from '../../../src/transport/socket/socket-connection.ts';

export interface CountingPage {
  readonly host: Host;
  readonly sockets: readonly NodeSocket[];
  /** The messages in each direction. A binary one is recorded as `binary`. */
  readonly sent: string[];
  readonly received: string[];
}

export async function countingPage(): Promise<CountingPage> {
  const [sockets, sent, received]: [NodeSocket[], string[], string[]] = [[], [], []];
  const open = (url: string, protocols?: string[]): WebSocket => {
    const socket = new NodeSocket(url, protocols);
    const send = socket.send.bind(socket);
    socket.send = (data: string | Uint8Array): void => {
      sent.push(typeof data === 'string' ? data : 'binary');
      send(data);
    };
    socket.on('message', (data: Buffer, isBinary) => received.push(isBinary ? 'binary' : data.toString()));
    sockets.push(socket);
    return socket as unknown as WebSocket;
  };
  const links = { openWebSocket: open, connect: socketConnect({ open, webRtc: null }), configuration: {} };
  return { host: await openHostWith(new MemoryDatabase(await makeIdentity()), links), sockets, sent, received };
}
