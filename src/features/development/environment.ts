/** Decides whether this page or process is a development environment. Anything uncertain counts as production. */

declare const process: { readonly env: { readonly NODE_ENV?: string } };
declare const location: { readonly origin: string } | undefined;

const loopback = /^(localhost|.+\.localhost|127(\.\d+){3}|\[::1])$/;

/** Returns `NODE_ENV`, or null in a page without a bundler. */
function buildMode(): string | null {
  try {
    // Bundlers replace exactly this expression, even though a page has no `process`.
    return process.env.NODE_ENV ?? null;
  } catch {
    return null;
  }
}

/**
 * Returns whether development mode may run here. A process needs `NODE_ENV=development`, because production servers
 * often leave that variable unset. A page needs a local host even in a development build, because some bundlers
 * produce one by default.
 * @param hosts further host names that count as local
 */
export function isDevelopment(hosts: readonly string[]): boolean {
  const mode = buildMode();
  if (typeof location === 'undefined') return mode === 'development';
  if (mode !== null && mode !== 'development') return false;
  // Unlike `location.hostname`, the origin also names the host in a worker that was started from a blob.
  const host = /^https?:/.test(location.origin) ? new URL(location.origin).hostname : '';
  if (loopback.test(host) || hosts.includes(host)) return true;
  // oxlint-disable-next-line no-console -- only a development build reaches this line
  if (mode !== null) console.warn(`flotilla: development mode is off, because "${host}" is not local or in \`hosts\``);
  return false;
}
