/** The option `allowedOrigins` of the signaling server, of `createServer` and of `edgeServer`. */

/** A list of origins, which may have wildcard subdomains, or a function that returns `true` for an allowed origin. */
export type AllowedOrigins = readonly string[] | ((origin: string) => boolean);

const wildcard = '://*.';
const labels = /^[\w-]+(\.[\w-]+)*$/;
/** The hosts that a page can have, after an optional wildcard. */
const possibleHost = /^((\*\.)?[\w-]+(\.[\w-]+)*\.?|\[.+\])$/;
const notSynchronous = 'the function `allowedOrigins` must return true or false, and cannot be asynchronous';

/**
 * Returns a predicate that checks an `Origin` header. Requests without the header are accepted, because non-browser
 * clients can send any origin or none.
 * @param allowed null allows all
 * @param warn called if the application's function fails, which refuses the origin
 * @throws TypeError if an entry is not a valid origin
 */
export function originCheck(
  allowed: AllowedOrigins | null,
  warn: (problem: string) => void,
): (origin: string | undefined) => boolean {
  if (allowed === null) return () => true;
  const allows = typeof allowed === 'function' ? guarded(allowed, warn) : listCheck(allowed.map(originOf));
  return (origin) => origin === undefined || allows(origin);
}

function listCheck(entries: readonly string[]): (origin: string) => boolean {
  const exact = new Set(entries);
  const patterns = entries.filter((entry) => entry.includes(wildcard));
  return (origin) => exact.has(origin) || patterns.some((pattern) => isSubdomain(origin, pattern));
}

function isSubdomain(origin: string, pattern: string): boolean {
  const star = pattern.indexOf('*');
  const scheme = pattern.slice(0, star);
  const parent = pattern.slice(star + 1);
  return origin.startsWith(scheme) && origin.endsWith(parent) && labels.test(origin.slice(star, -parent.length));
}

function guarded(allows: (origin: string) => unknown, warn: (problem: string) => void): (origin: string) => boolean {
  return (origin) => {
    try {
      const answer = allows(origin);
      // An unhandled rejection would end the process.
      Promise.resolve(answer).catch(() => undefined);
      if (answer && answer !== true) warn(notSynchronous);
      return answer === true;
    } catch {
      // The error may quote the header, which any client can choose.
      warn('a page was refused because the function `allowedOrigins` threw an error');
      return false;
    }
  };
}

/**
 * Returns a warning about the values that no page can match, or null if there are none.
 * @throws TypeError if an entry is not a valid origin
 */
export function originsProblem(allowed: AllowedOrigins | null): string | null {
  if (typeof allowed === 'function') return allowed.constructor.name === 'AsyncFunction' ? notSynchronous : null;
  const useless = allowed?.map(originOf).filter((origin) => !canMatch(origin)) ?? [];
  if (useless.length === 0) return null;
  const remedy = 'list the origins of your pages, such as https://example.org or https://*.example.org';
  return `these values of \`allowedOrigins\` can never match: ${useless.join(' ')}; ${remedy}`;
}

function canMatch(origin: string): boolean {
  if (origin === 'null') return true;
  const { protocol, hostname } = new URL(origin);
  return !['ws:', 'wss:', 'file:'].includes(protocol) && possibleHost.test(hostname);
}

/**
 * Normalizes an origin to the form that browsers send, so that it can be compared as a string.
 * @throws TypeError if `text` is not a valid origin
 */
function originOf(text: string): string {
  if (text === 'null') return text;
  const url = URL.canParse(text) ? new URL(text) : null;
  const origin = `${url?.protocol ?? ''}//${url?.host ?? ''}`;
  if (url?.host && url.href.replace(/\/$/, '') === origin) return origin;
  throw new TypeError(`allowedOrigins must contain origins such as https://example.org, not ${text}`);
}
