/** Determines the STUN and TURN servers of all demo pages. */
import type { TabOptions } from 'flotilla';

/** Undefined in Node, where a benchmark imports the options of a class. */
const environment = import.meta.env as { readonly VITE_ICE_SERVERS?: string } | undefined;

/** The address of a list of servers. `npm run deploy` sets it to the Worker's route. */
const address = environment?.VITE_ICE_SERVERS ?? '';

/** Whether devices in different networks have a chance to connect. */
export const hasIceServers: boolean = address !== '';

let request: Promise<RTCIceServer[]> | null = null;

/** Fetches the list. A phone that joins a class opens all its connections at once, and they share one request. */
function fetchServers(): Promise<RTCIceServer[]> {
  request ??= fetch(address, { signal: AbortSignal.timeout(10_000) })
    .then((response) => {
      if (!response.ok) throw new Error(`${address} responded with the status ${response.status}`);
      return response.json() as Promise<RTCIceServer[]>;
    })
    .finally(() => (request = null));
  return request;
}

/**
 * The `iceServers` option. Without an address it is empty, so that no page contacts a host that the signaling server
 * announces. Members on one computer or in a local network need none.
 */
export const iceServers: NonNullable<TabOptions['iceServers']> = hasIceServers ? fetchServers : [];
