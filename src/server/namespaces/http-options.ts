/** The HTTP options that `createServer` and `edgeServer` share. */
import { validator, type Validator } from '../../arguments.ts';
import { routeOf } from './namespaces.ts';

const placeholder = 'ws://localhost';

export const validateUrl: Validator = validator(
  'a URL such as wss://example.org/sync, or a path such as /sync, without a query',
  (given) =>
    typeof given === 'string' && /^((ws|http)s?:\/\/|\/(?!\/))[^?#]*$/.test(given) && URL.canParse(given, placeholder),
);

export const validateOrigins: Validator = validator(
  'an array of origins, or a function',
  (given) =>
    typeof given === 'function' || (Array.isArray(given) && given.every((origin) => typeof origin === 'string')),
);

export const validateMountPath: Validator = validator(
  'a path such as /sync, without a query',
  (given) => typeof given === 'string' && /^\/(?!\/)[^?#\\]*$/.test(given) && URL.canParse(given, placeholder),
);

/** Returns the path of a valid `url` or `mountPath` without a trailing slash; empty at the root. */
export const prefixOf = (url: string): string => new URL(url, placeholder).pathname.replace(/\/$/, '');

/**
 * Returns a warning if a path is that of a page's request after a proxy has removed the start of `prefix`, else null.
 * Call it for paths outside `prefix`.
 */
export function strippedPrefixProblem(prefix: string, path: string): string | null {
  for (let rest = prefix; rest !== '';) {
    rest = rest.replace(/^\/[^/]*/, '');
    const route = path.startsWith(rest) ? routeOf(path.slice(rest.length)) : null;
    // Paths such as `/` and `/join` are more likely the application's own.
    if (route === null || (rest === '' && route.name === '')) continue;
    const remedy = `if a proxy strips a prefix, set \`mountPath: '${rest || '/'}'\``;
    return `a request that looks like a page's has arrived outside ${prefix}: ${remedy}`;
  }
  return null;
}
