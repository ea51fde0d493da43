/**
 * `flotilla serve --files`: decides which static file of an application answers a request, and opens it safely.
 * `file-response.ts` sends it.
 */
import { lstat, open, realpath } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname, join, sep } from 'node:path';
import type { FileResponse, OpenFile } from './file-response.ts';
import { isFingerprinted } from './fingerprints.ts';
import { inodeOf, PrivatePaths } from './private-paths.ts';

const revalidate = 'no-cache';
const immutable = 'public, max-age=31536000, immutable';

/**
 * Returns whether a segment of the path starts with a dot, such as `.env` or `.git`. Such paths are not served.
 * `.well-known` is exempt.
 */
const isHidden = (path: string): boolean => /(^|[/\\])\.(?!well-known([/\\]|$))/.test(path);

export interface Site {
  readonly directory: string;
  readonly privatePaths: PrivatePaths;
}

/**
 * Prepares a directory for `serveFile`.
 * @param secrets files and directories that are never served, even if they are inside `directory`
 * @param warn called if that excludes the whole directory
 */
export async function openSite(
  directory: string,
  secrets: readonly string[],
  warn: (problem: string) => void,
): Promise<Site> {
  const privatePaths = await PrivatePaths.open(secrets);
  const root = await realpath(directory);
  if (await privatePaths.includes(root, await lstat(root, { bigint: true }))) {
    warn(`no file is served, because ${root} is in the directory of --data or --backup: give --files another one`);
  }
  return { directory, privatePaths };
}

/**
 * Responds to an HTTP request with a static file, a redirect or an error status.
 * @param given a site, or a directory that has no private files
 * @param path the path of the URL, without its query
 */
export async function serveFile(
  given: Site | string,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { method = 'GET' } = request;
  if (method !== 'GET' && method !== 'HEAD') {
    response.writeHead(405, { allow: 'GET, HEAD' }).end();
    return;
  }
  const site = typeof given === 'string' ? { directory: given, privatePaths: await PrivatePaths.open([]) } : given;
  const { isFileExtension, sendFile } = await import('./file-response.ts');
  response.setHeader('x-content-type-options', 'nosniff');
  const wanted = decode(path);
  let found = wanted === null ? null : await findPage(site, wanted);
  if (found === 'directory') {
    // Without the slash, relative links in the page would resolve one directory too high. The location is relative, so
    // it works under any prefix and cannot name another host.
    const name = encodeURIComponent(decodeURIComponent(path.slice(path.lastIndexOf('/') + 1)));
    const query = /\?.*/.exec(request.url ?? '')?.[0] ?? '';
    response.writeHead(308, { location: `./${name}/${query}`, 'cache-control': revalidate }).end();
    return;
  }
  if (found === null) {
    response.appendHeader('vary', 'Accept');
    // An email address ends in what may be a file extension, such as `.com`.
    const isRoute = wanted !== null && (!isFileExtension(extname(wanted)) || /[^/]@[^/\d][^/]*$/.test(wanted));
    if (acceptsHtml(request)) found = await findFallback(site, isRoute);
  }
  if (found === null) {
    response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': revalidate });
    response.end('File not found.\n');
    return;
  }
  try {
    await sendFile(found, request, response);
  } finally {
    await found.file.close();
  }
}

/** Returns the decoded path, or null if it is malformed or hidden. */
function decode(path: string): string | null {
  try {
    const decoded = decodeURIComponent(path);
    return isHidden(decoded) || decoded.includes('\0') ? null : decoded;
  } catch {
    return null;
  }
}

/** Browsers name HTML explicitly when they navigate, and not when they load a script or call `fetch`. */
const acceptsHtml = ({ headers }: IncomingMessage): boolean =>
  /(?:^|,)\s*text\/html\s*(?:$|,|;(?!\s*q=0(?:\.0*)?\s*(?:$|,)))/i.test(headers.accept ?? '');

/** Finds the file that a path names: itself, the index of its directory, or itself with `.html` appended. */
async function findPage(site: Site, path: string): Promise<FileResponse | 'directory' | null> {
  if (path.endsWith('/')) return findHtml(site, `${path}index.html`, 200);
  const exact = await find(site, path).catch(() => null);
  if (exact !== null) {
    const isImmutable = isFingerprinted(path) && !/\.html?$/i.test(exact.path);
    return { status: 200, cacheControl: isImmutable ? immutable : revalidate, ...exact };
  }
  const index = await findHtml(site, `${path}/index.html`, 200);
  if (index === null) return findHtml(site, `${path}.html`, 200);
  await index.file.close();
  return 'directory';
}

/**
 * Finds the page for a path that names no file. A site with `404.html` has a file for each page, and any other site is
 * a single-page application. Private files count as missing, so the response does not reveal that they exist.
 */
async function findFallback(site: Site, isRoute: boolean): Promise<FileResponse | null> {
  return (await findHtml(site, '/404.html', 404)) ?? (isRoute ? findHtml(site, '/index.html', 200) : null);
}

async function findHtml(site: Site, path: string, status: FileResponse['status']): Promise<FileResponse | null> {
  const found = await find(site, path).catch(() => null);
  return found === null ? null : { status, cacheControl: revalidate, ...found };
}

/**
 * The maximum number of attempts in `find`, which retries if a deployment replaces the file between the check and the
 * `open`.
 */
const maxAttempts = 3;

/**
 * Opens the regular file at a decoded path, or returns null. Follows symbolic links only within the directory,
 * and never to a private file.
 */
async function find(site: Site, path: string, attempt = 1): Promise<OpenFile | null> {
  // Resolve the root for each request, because a deployment may repoint a symbolic link to the directory.
  const root = await realpath(site.directory);
  const resolved = await realpath(join(root, path));
  if (resolved !== root && !resolved.startsWith(root.endsWith(sep) ? root : root + sep)) return null;
  // Windows also opens `.env` by its short name, `ENV~1`.
  if (/~\d/.test(path) && isHidden(resolved.slice(root.length))) return null;
  // Checked before `open`: closing any descriptor of LevelDB's LOCK file would release the lock of this process.
  const stats = await lstat(resolved, { bigint: true });
  if (await site.privatePaths.includes(resolved, stats)) return null;
  if (!stats.isFile()) return null;
  const file = await open(resolved);
  const opened = await file.stat({ bigint: true }).catch(() => null);
  if (opened !== null && inodeOf(opened) === inodeOf(stats)) return { path: resolved, file };
  await file.close();
  return attempt < maxAttempts ? find(site, path, attempt + 1) : null;
}
