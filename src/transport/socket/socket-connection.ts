/** Creates a host's connections: over a WebSocket if either end is a server, otherwise over WebRTC. */
import { type Connect, deferredConnect } from '../network/connection.ts';
import type { OpenSocket, SocketAcceptor } from './socket-acceptor.ts';

export interface SocketDeps {
  readonly open: OpenSocket;
  /** The acceptor of incoming WebSockets. Present only on a server. */
  readonly acceptor?: SocketAcceptor;
  /** Creates WebRTC connections between hosts that are not servers; null or absent if WebRTC is unavailable. */
  readonly webRtc?: Connect | null;
}

export function socketConnect({ open, acceptor: door, webRtc: otherwise = null }: SocketDeps): Connect {
  // Load the cipher lazily, because most pages never connect to a server.
  const encrypted = deferredConnect(async () => {
    const { EncryptedConnection } = await import('./encrypted-connection.ts');
    return (initiator, _configuration, listener, _kind, signalingUrl = null, shared) =>
      new EncryptedConnection(open, initiator ? null : (door ?? null), signalingUrl, listener, shared);
  });
  const connect: Connect = (...call) => (call[3] === 'socket' || otherwise === null ? encrypted : otherwise)(...call);
  const way = door !== undefined ? 'door' : otherwise !== null ? 'webrtc' : 'dial';
  return Object.assign(connect, { way } as const);
}
