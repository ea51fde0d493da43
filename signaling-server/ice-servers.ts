/** The STUN and TURN servers that a signaling server announces in its `welcome`. Clients run the same check. */

/** A STUN or TURN server. Same shape as the DOM's `RTCIceServer`. */
export interface AnnouncedIceServer {
  /** One or more URLs, such as `stun:HOST:PORT` or `turn:HOST:PORT`. */
  urls: string | string[];
  /** The username for a TURN server. */
  username?: string;
  /** The password for a TURN server. */
  credential?: string;
}

/** Chromium refuses a longer list, and each URL makes a connection send more packets. */
const maxUrls = 32;
const host = String.raw`(?:[\w.-]{1,253}|\[[\da-f:.]+\])(?::(\d{1,5}))?`;
const stunUrl = new RegExp(`^stuns?:${host}$`, 'i');
const turnUrl = new RegExp(String.raw`^turns?:${host}(?:\?transport=(?:udp|tcp))?$`, 'i');

const isLogin = (value: unknown): boolean => typeof value === 'string' && value !== '' && value.length <= 512;

function isUrl(url: unknown, hasLogin: boolean): boolean {
  const match = typeof url === 'string' ? (stunUrl.exec(url) ?? (hasLogin ? turnUrl.exec(url) : null)) : null;
  const port = Number(match?.[1] ?? 3478);
  return match !== null && port >= 1 && port <= 65_535;
}

/**
 * Returns the servers of a list, or of an object that has them as `iceServers`, as TURN providers return it; else null.
 */
export function iceServersIn(given: unknown): unknown[] | null {
  if (Array.isArray(given)) return [...(given as unknown[])];
  const { iceServers } = (given ?? {}) as { readonly iceServers?: unknown };
  return typeof iceServers === 'object' && iceServers !== null ? [iceServers].flat() : null;
}

/** Returns how a list of servers must be changed; null if it is valid. The text quotes no credentials. */
export function iceServersProblem(list: unknown): string | null {
  if (!Array.isArray(list)) return "must be a list such as [] or [{ urls: 'stun:stun.example.org' }]";
  let count = 0;
  for (const [i, server] of list.entries()) {
    const { urls = [], username, credential } = Object(server) as Readonly<Record<string, unknown>>;
    const all = [urls].flat();
    count += all.length;
    if (all.length > 0 && all.every((url) => isUrl(url, isLogin(username) && isLogin(credential)))) continue;
    return (
      'must be a list of servers whose `urls` are stun:HOST:PORT, or turn:HOST:PORT with `username` and ' +
      `\`credential\`: check entry ${i + 1}`
    );
  }
  return count > maxUrls ? `may have up to ${maxUrls} URLs` : null;
}

/** Returns what a server says at its start if it has no list. `setting` is the flag or option that supplies one. */
export const missingIceServers = (setting: string): string =>
  `no STUN server is announced, so browsers on different networks cannot connect directly: set ${setting}`;

/** Returns whether a host name or an IP address can be reached only from this computer. */
export const isLoopback = (name: string): boolean => /^((.+\.)?localhost|127(\.\d+){3}|\[?::1\]?)$/.test(name);
