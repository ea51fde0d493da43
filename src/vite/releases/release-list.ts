/**
 * The list of releases that a site publishes. **Its name and content are a wire format:** a JSON object with the ids in
 * each machine's folder. It is outside the assets' folder, which hosts and the service worker of `offline()` cache.
 */
import { isId } from './release.ts';

export const listFile = 'flotilla-releases.json';

const timeoutMs = 15_000;

/** @param base Vite's `base`, which applies unless the site's URL has a path */
export function listUrl(site: string, base = '/'): URL {
  const url = new URL(site);
  const path = url.pathname === '/' && /^\/(?!\/)/.test(base) ? base : url.pathname;
  return new URL(path.replace(/(\/index\.html|\/)?$/, '/') + listFile, url.origin);
}

const areIds = (ids: unknown): ids is string[] =>
  Array.isArray(ids) && ids.every((id) => typeof id === 'string' && isId(id));

/** Returns null if the site has no list. */
async function request(url: URL): Promise<string[] | null> {
  const headers = { 'cache-control': 'no-cache' };
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(timeoutMs) });
  const text = (await response.text()).trim();
  if (response.status === 404 || response.status === 410) return null;
  if (!response.ok) throw new Error(`it has the status ${response.status}`);

  if (text.startsWith('{')) {
    const folders: unknown[] = Object.values(JSON.parse(text) as object);
    if (folders.every(areIds)) return folders.flat();
  }
  if (!text.startsWith('<')) throw new Error('it is not a list of releases');
  // A single-page application answers for a missing file with its page. A sign-in page may hide a list.
  const { origin, pathname } = new URL(response.url);
  const isHomePage = listUrl(response.url).href === url.origin + url.pathname;
  if (pathname.endsWith(listFile) || isHomePage) return null;
  throw new Error(`it redirects to ${origin}${pathname}`);
}

/**
 * Returns the ids in a site's list; null if it has no list.
 * @throws Error if the answer leaves open whether there is a list
 */
export async function fetchReleaseIds(url: URL): Promise<string[] | null> {
  // Many CDNs ignore a request's `cache-control`, but not its query. A simple server takes that as part of the name.
  return (await request(new URL(`?${crypto.randomUUID()}`, url))) ?? (await request(url));
}
