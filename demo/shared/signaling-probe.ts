/** Finds out whether the site has a signaling server, because a configured or conventional address may lead nowhere. */
import { signalingHere } from './signaling.ts';

const timeoutMs = 4000;

/** Resolves with the address of this site's signaling server if it accepts a connection, and otherwise with null. */
export async function reachableSignaling(): Promise<string | null> {
  const { signaling } = signalingHere();
  return signaling !== undefined && (await acceptsConnections(signaling)) ? signaling : null;
}

/** Resolves with whether a WebSocket to `address` opens in time. */
export function acceptsConnections(address: string): Promise<boolean> {
  const probing = new Promise<boolean>((resolve) => {
    const socket = new WebSocket(address);
    const end = (isOpen: boolean): void => {
      clearTimeout(timer);
      socket.close();
      resolve(isOpen);
    };
    const timer = setTimeout(end, timeoutMs, false);
    socket.addEventListener('open', () => end(true));
    socket.addEventListener('error', () => end(false));
  });
  // The browser may refuse the address itself.
  return probing.catch(() => false);
}
