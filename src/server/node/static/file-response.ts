/**
 * Sends a file that `application-files.ts` has checked and opened. `send` handles conditional and range requests, and
 * `compression` handles gzip and Brotli. The package bundles both into this module, which only `--files` loads.
 */
import { createHash } from 'node:crypto';
import type { Stats } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { finished } from 'node:stream';
import compression from 'compression';
import { contentType, lookup } from 'mime-types';
import send from 'send';

export interface OpenFile {
  /** Determines the content type. The content is read from `file`. */
  readonly path: string;
  readonly file: FileHandle;
}

export interface FileResponse extends OpenFile {
  readonly status: 200 | 404;
  readonly cacheControl: string;
}

/** `compression` is typed for Express, but uses only Node's request and response. */
type NodeHandler<Rest extends unknown[], Result> = (
  request: IncomingMessage,
  response: ServerResponse,
  ...rest: Rest
) => Result;

const minCompressedBytes = 1024;
const compress = compression({ threshold: minCompressedBytes }) as unknown as NodeHandler<[next: () => void], void>;
const isCompressible = compression.filter as NodeHandler<[], boolean>;

/** Returns whether an extension, such as `.js`, belongs to a known type of file. */
export const isFileExtension = (extension: string): boolean => lookup(extension) !== false;

/**
 * Responds with a file, and resolves when the response has ended or the client has disconnected. The caller closes the
 * file afterwards.
 * @throws if the file cannot be read
 */
export async function sendFile(
  { path, file, status, cacheControl }: FileResponse,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const stats = await file.stat();
  const etag = etagOf(stats);
  const headers = status === 200 ? conditionsOf(request.headers, etag, stats.size) : {};
  response.statusCode = status;
  response.setHeader('content-type', contentType(lookup(path) || 'application/octet-stream') || '');
  response.setHeader('cache-control', cacheControl);

  const varies = stats.size >= minCompressedBytes && isCompressible(request, response);
  if (varies) response.appendHeader('vary', 'Accept-Encoding');
  const accepted = request.headers['accept-encoding'] ?? 'identity';
  const mayCompress = varies && headers.range === undefined && accepted !== 'identity';
  // The ETag of a compressed response is weak, so that a client cannot resume it with uncompressed bytes.
  if (status === 200) response.setHeader('etag', mayCompress ? `W/${etag}` : etag);
  if (mayCompress) compress(request, response, () => undefined);

  // `send` passes `fd` on to `createReadStream`. Last-Modified is off, because a deployment can preserve the mtime.
  const options = { fd: file, etag: false, lastModified: false, acceptRanges: status === 200 };
  const sender = send(Object.create(request, { headers: { value: headers } }) as IncomingMessage, 'file', options);
  // Skip the lookup by path, which could find another file than the one that was checked.
  sender.sendFile = () => sender.send(path, stats);
  await new Promise<void>((resolve, reject) => {
    sender.on('error', (error: Error & { readonly status: number }) => {
      if (error.status !== 412 && error.status !== 416) reject(error);
      else response.writeHead(error.status, { 'cache-control': 'no-store', 'content-length': 0 }).end();
    });
    finished(response, () => resolve());
    if (!response.destroyed) sender.pipe(response);
  });
}

/** Uses the ctime and the inode, because copying a file can preserve its mtime and size, but not these. */
const etagOf = ({ ino, size, ctimeMs }: Stats): string =>
  `"${createHash('sha256').update(`${ino}:${size}:${ctimeMs}`).digest('base64url').slice(0, 22)}"`;

/**
 * Returns the request headers that `send` should act on. It would accept a weak ETag in If-Range, fail conditions on
 * dates, and never respond with 304 to `fetch`, which adds `Cache-Control: no-cache` to conditional requests.
 */
function conditionsOf(headers: IncomingHttpHeaders, etag: string, size: number): IncomingHttpHeaders {
  // A suffix that is longer than the file selects all of it, but `send` would respond with 416.
  const range = Number(/^bytes=-(\d+)$/.exec(headers.range ?? '')?.[1]) > size ? 'bytes=0-' : headers.range;
  return {
    'if-match': headers['if-match'],
    'if-none-match': headers['if-none-match'],
    range: (headers['if-range'] ?? etag) === etag ? range : undefined,
  };
}
