import type { Channel, CustomTransport } from 'flotilla/transport';
import { getRelaySockets, type Room } from 'trystero';

/** Fits into one frame of Trystero. A longer message first waits a round trip for the receiver's consent. */
const maxMessageBytes = 16_000;

/** How long Trystero may search on a connected relay before the others count as offline. */
const searchSeconds = 8;

/** Adds a channel for each peer of a Trystero room that was just joined, for the lifetime of the page. */
export function addRoom(transport: CustomTransport, room: Room): void {
  const action = room.makeAction<Uint8Array>('flotilla');
  const channels = new Map<string, Channel>();
  room.onPeerJoin = (target) => {
    const send = (message: Uint8Array) => action.send(message, { target });
    channels.get(target)?.close();
    channels.set(target, transport.addChannel({ send, maxMessageBytes }));
  };
  room.onPeerLeave = (peerId) => {
    channels.get(peerId)?.close();
    channels.delete(peerId);
  };
  action.onMessage = (message, { peerId }) => channels.get(peerId)?.receive(message);
  watchRelays(transport);
}

/**
 * Keeps a channel without a peer open while a relay is connected, so that the group's status distinguishes "nobody is
 * online" from "no connection". It polls, because Trystero has no event for the state of its relays.
 */
function watchRelays(transport: CustomTransport): void {
  let connectedSeconds = 0;
  let empty: Channel | undefined;
  setInterval(() => {
    const isConnected = Object.values<WebSocket>(getRelaySockets()).some((relay) => relay.readyState === relay.OPEN);
    connectedSeconds = isConnected ? connectedSeconds + 1 : 0;
    if (connectedSeconds === searchSeconds) empty = transport.addChannel({ send() {} });
    if (isConnected) return;
    empty?.close();
    empty = undefined;
  }, 1000);
}
