export { createSignalingServer, type ServerStatus, type SignalingServer, SignalingServerError } from './server.ts';
export {
  defaultSignalingServerOptions,
  type Limits,
  type ServerClock,
  type ServerEvent,
  type SignalingServerOptions,
} from './options.ts';
export type { AnnouncedIceServer } from './ice-servers.ts';
export type {
  ClientMessage,
  ErrorCode,
  Founding,
  FoundingWish,
  PeerName,
  ServerMember,
  ServerMessage,
} from './protocol.ts';
export type { Peer, Topics } from './topics.ts';
