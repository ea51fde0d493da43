/** The page with which the WAN benchmark measures the providers of Yjs. */
import { WebrtcProvider } from 'y-webrtc';
import { WebsocketProvider } from 'y-websocket';
import { Doc } from 'yjs';

export interface YjsRoom {
  readonly provider: 'y-websocket' | 'y-webrtc';
  readonly url: string;
  readonly name: string;
  readonly iceServers: RTCIceServer[];
}

export interface YjsPage {
  /** Opens a room with one value, and resolves when the page is connected to the server. */
  create(room: YjsRoom): Promise<void>;
  /** Opens a room, and resolves with the milliseconds until its value arrived. */
  join(room: YjsRoom): Promise<number>;
}

declare global {
  const yjsPage: YjsPage;
}

const shared = new Doc();

/** Starts the room's provider, and returns a function that reports whether it is connected to its server. */
function connect({ provider, url, name, iceServers }: YjsRoom): () => boolean {
  if (provider === 'y-websocket') {
    const socket = new WebsocketProvider(url, name, shared);
    return () => socket.synced;
  }
  const peers = new WebrtcProvider(name, shared, { signaling: [url], peerOpts: { config: { iceServers } } });
  return () => peers.signalingConns.some(({ connected }: { readonly connected: boolean }) => connected);
}

const page: YjsPage = {
  async create(room) {
    shared.getMap().set('value', 1);
    const isConnected = connect(room);
    while (!isConnected()) await new Promise((resolve) => setTimeout(resolve, 20));
  },
  join(room) {
    const start = performance.now();
    connect(room);
    return new Promise((resolve) => shared.getMap().observe(() => resolve(performance.now() - start)));
  },
};

Object.assign(globalThis, { yjsPage: page });
