/**
 * Namespaces, and the URL paths that belong to them. A namespace is a server with its own store, signaling topics and
 * groups. `/g/NAME` is its path, and the empty namespace is at the server's root.
 */
import { validator, type Validator } from '../../arguments.ts';

/** What a request path refers to, within one namespace. */
export type Route = { readonly name: string } & (
  | { readonly kind: 'signaling' }
  | { readonly kind: 'link'; readonly ticket: string }
  | { readonly kind: 'keep' | 'join' }
);

/** A route that is an HTTP request, and no WebSocket. */
export type RequestRoute = Extract<Route, { readonly kind: 'keep' | 'join' }>;

const nameForm = /^[\w-]{0,128}$/;
const routeForm = /^(?:\/g\/([\w-]{1,128}))?(?:\/(keep|join)|\/link\/([\w-]+)|\/?)$/;

export const validateName: Validator = validator(
  'a name of up to 128 letters, digits, "-" and "_"',
  (given) => typeof given === 'string' && nameForm.test(given),
);

/** Returns the path of a namespace, relative to the server's URL. */
export const pathOfNamespace = (name: string): string => (name === '' ? '' : `/g/${name}`);

/** Parses a path that is relative to the server's URL. Returns null if it belongs to no namespace. */
export function routeOf(path: string): Route | null {
  const match = routeForm.exec(path);
  if (match === null) return null;
  const [, name = '', kind, ticket] = match;
  if (ticket !== undefined) return { name, kind: 'link', ticket };
  return { name, kind: kind === 'keep' || kind === 'join' ? kind : 'signaling' };
}

/**
 * Returns a name as a folder name that is distinct on case-insensitive file systems. A suffix marks the capitals,
 * one bit each. The prefix avoids the names that Windows reserves.
 */
export function folderOfNamespace(name: string): string {
  const capitals = BigInt(`0b0${name.replaceAll(/./g, (letter) => (/[A-Z]/.test(letter) ? '1' : '0'))}`);
  return `g-${name.toLowerCase()}${capitals === 0n ? '' : `+${capitals.toString(16)}`}`;
}

/** The inverse of `folderOfNamespace`. Returns null for any other folder. */
export function nameOfFolder(folder: string): string | null {
  const [, lower = '', bits = '0'] = /^g-([\w-]{1,128})(?:\+([\da-f]+))?$/.exec(folder) ?? [];
  const capitals = BigInt(`0x${bits}`).toString(2).padStart(lower.length, '0');
  const name = lower.replaceAll(/./g, (letter, i: number) => (capitals[i] === '1' ? letter.toUpperCase() : letter));
  return name !== '' && folderOfNamespace(name) === folder ? name : null;
}
