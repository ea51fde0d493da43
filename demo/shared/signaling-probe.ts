/** Finds out whether the site has a signaling server, because a configured or conventional address may lead nowhere. */
import { signalingHere } from './signaling.ts';

const timeoutMs = 4000;

/** Resolves with the address of this site's signaling server if it accepts a connection, and otherwise with null. */
export function reachableSignaling(): Promise<string | null> {
  const { signaling } = signalingHere();
  return signaling === undefined ? Promise.resolve(null) : probe(signaling).catch(() => null);
}

/** Rejects if the browser refuses the address itself. */
function probe(address: string): Promise<string | null> {
  return new Promise((resolve) => {
    const socket = new WebSocket(address);
    const end = (result: string | null): void => {
      clearTimeout(timer);
      socket.close();
      resolve(result);
    };
    const timer = setTimeout(end, timeoutMs, null);
    socket.addEventListener('open', () => end(address));
    socket.addEventListener('error', () => end(null));
  });
}
