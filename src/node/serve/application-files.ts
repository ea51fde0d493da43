/**
 * `flotilla serve --files`: serves the static files of an application. Browsers revalidate each file, so a deployment
 * is visible at the next page load.
 */
import { type FileHandle, lstat, open, realpath } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { basename, extname, join, sep } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { inodeOf, PrivatePaths } from './private-paths.ts';

const text = (type: string): string => `${type}; charset=utf-8`;

const types: Readonly<Record<string, string>> = {
  '.avif': 'image/avif',
  '.css': text('text/css'),
  '.gif': 'image/gif',
  '.html': text('text/html'),
  '.ico': 'image/x-icon',
  '.jpeg': 'image/jpeg',
  '.jpg': 'image/jpeg',
  '.js': text('text/javascript'),
  '.json': 'application/json',
  '.map': 'application/json',
  '.md': text('text/markdown'),
  '.mjs': text('text/javascript'),
  '.mp3': 'audio/mpeg',
  '.mp4': 'video/mp4',
  '.pdf': 'application/pdf',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
  '.ttf': 'font/ttf',
  '.txt': text('text/plain'),
  '.wasm': 'application/wasm',
  '.webm': 'video/webm',
  '.webmanifest': 'application/manifest+json',
  '.webp': 'image/webp',
  '.woff': 'font/woff',
  '.woff2': 'font/woff2',
  '.xml': 'application/xml',
};

/**
 * Returns whether a segment of the path starts with a dot, such as `.env` or `.git`. Such paths are not served.
 * `.well-known` is exempt.
 */
const isHidden = (path: string): boolean => /(^|[/\\])\.(?!well-known([/\\]|$))/.test(path);

interface OpenFile {
  readonly path: string;
  readonly file: FileHandle;
}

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
  { method = 'GET', headers }: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (method !== 'GET' && method !== 'HEAD') {
    response.writeHead(405, { allow: 'GET, HEAD' }).end();
    return;
  }
  const site = typeof given === 'string' ? { directory: given, privatePaths: await PrivatePaths.open([]) } : given;
  const found = await find(site, path).catch(() => null);
  if (found === null) {
    response.writeHead(404, { 'content-type': text('text/plain') }).end('File not found.\n');
    return;
  }
  if (typeof found === 'string') {
    response.writeHead(308, { location: found }).end();
    return;
  }
  const { file, path: name } = found;
  try {
    const { size, ctimeMs } = await file.stat();
    // Use ctime for the ETag, because copying a file can preserve its mtime but not its ctime.
    const etag = `"${size.toString(36)}-${Math.floor(ctimeMs).toString(36)}"`;
    const common = { etag, 'cache-control': 'no-cache', 'x-content-type-options': 'nosniff' };
    if (headers['if-none-match']?.includes(etag) === true) {
      response.writeHead(304, common).end();
      return;
    }
    const type = types[extname(name).toLowerCase()] ?? 'application/octet-stream';
    response.writeHead(200, { ...common, 'content-type': type, 'content-length': size });
    if (method === 'HEAD' || size === 0) response.end();
    // Ignore stream errors: the client may disconnect during the download.
    else await pipeline(file.createReadStream({ end: size - 1, autoClose: false }), response).catch(() => undefined);
  } finally {
    await file.close();
  }
}

/**
 * The maximum number of attempts in `find`, which retries if a deployment replaces the file between the check and the
 * `open`.
 */
const maxAttempts = 3;

/**
 * Resolves a URL path to an open file, a redirect target, or null. Follows symbolic links only within the directory,
 * and never to a private file.
 */
async function find(site: Site, path: string, attempt = 1): Promise<OpenFile | string | null> {
  const wanted = decodeURIComponent(path);
  if (isHidden(wanted)) return null;
  // Resolve the root for each request, because a deployment may repoint a symbolic link to the directory.
  const root = await realpath(site.directory);
  const resolved = await realpath(join(root, wanted));
  if (resolved !== root && !resolved.startsWith(root.endsWith(sep) ? root : root + sep)) return null;
  // Checked before `open`: closing any descriptor of LevelDB's LOCK file would release the lock of this process.
  const stats = await lstat(resolved, { bigint: true });
  if (await site.privatePaths.includes(resolved, stats)) return null;
  if (stats.isDirectory()) {
    // Without the slash, relative links in the page would resolve one directory too high.
    return path.endsWith('/') ? find(site, `${path}index.html`) : `./${encodeURIComponent(basename(wanted))}/`;
  }
  if (!stats.isFile()) return null;
  const file = await open(resolved);
  const opened = await file.stat({ bigint: true }).catch(() => null);
  if (opened !== null && inodeOf(opened) === inodeOf(stats)) return { path: resolved, file };
  await file.close();
  return attempt < maxAttempts ? find(site, path, attempt + 1) : null;
}
