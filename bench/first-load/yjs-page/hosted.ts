/** Connects the Yjs page to a server that stores its document. */
import { WebsocketProvider } from 'y-websocket';
import type { Doc } from 'yjs';

export const connect = (url: string, room: string, shared: Doc): unknown => new WebsocketProvider(url, room, shared);
