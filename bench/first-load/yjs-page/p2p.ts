/** Replaces `hosted.ts` in the peer-to-peer build, so that each build contains only its own provider. */
import { WebrtcProvider } from 'y-webrtc';
import type { Doc } from 'yjs';

export const connect = (url: string, room: string, shared: Doc): unknown =>
  new WebrtcProvider(room, shared, { signaling: [url], peerOpts: { config: { iceServers: [] } } });
