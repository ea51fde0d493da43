/**
 * Cookies and HTTP authentication, which a browser attaches to a request whichever site has made it. WebSockets are
 * exempt from CORS, so without a check of the origin any site could connect as the user who visits it.
 */

/** Returns whether a request comes from the server's own origin, or from a client that is not a browser. */
export function isSameOrigin({ url, headers }: Request): boolean {
  const origin = headers.get('origin');
  const own = new URL(url);
  if (origin === null || origin === own.origin) return true;
  // A server can have several host names. A page cannot forge `Host`, and the cookies belong to that host.
  const host = headers.get('host');
  return host !== null && (origin === `https://${host}` || origin === `${own.protocol}//${host}`);
}

/** Removes the credentials that a browser adds by itself, and returns whether there were any. */
export function removeAmbientCredentials(headers: Headers): boolean {
  const isAmbient = (name: string): boolean =>
    headers.has(name) && (name === 'cookie' || !/^bearer /i.test(headers.get(name) ?? ''));
  const found = ['cookie', 'authorization'].filter(isAmbient);
  for (const name of found) headers.delete(name);
  return found.length > 0;
}
