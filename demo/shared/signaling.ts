/** Determines the signaling server of the demo pages, and builds links that work on other devices. */

/**
 * From `npm start` and `npm run deploy` a path, since their signaling server has the origin of the pages. A workflow
 * passes a variable that is not set as an empty string.
 */
const configured =
  import.meta.env.VITE_SIGNALING === '' ? undefined : (import.meta.env.VITE_SIGNALING as string | undefined);
const isAtOwnOrigin = configured?.startsWith('/') === true;
const isOfStart = import.meta.env.MODE === 'start';

const isThisComputer = (hostname: string): boolean => /^(.*\.)?localhost$|^127\.|^\[::1\]$/.test(hostname);

const socketAt = (path: string, page: string): string => new URL(path, page).href.replace(/^http/, 'ws');

const fromBase64Url = (text: string): string => atob(text.replaceAll('-', '+').replaceAll('_', '/'));

/**
 * The signaling server of these pages, as an option: from the address, from the build, or on the usual port of this
 * host. There is none on a site that only serves files with `https:`. Its groups are for the tabs of one browser.
 */
export function signalingHere(): { readonly signaling?: string } {
  const asked = new URLSearchParams(location.search).get('signaling');
  const usual = location.protocol === 'https:' ? undefined : `ws://${location.hostname}:8787`;
  const signaling = asked ?? (configured === undefined ? usual : socketAt(configured, location.href));
  return signaling === undefined ? {} : { signaling };
}

/** Returns the signaling address in an invite; null if its group is limited to the tabs of one browser. */
export function signalingOf(invite: string): string | null {
  const encoded = /^#flotilla=\d\.[\w-]+\.([\w-]{2,})\./.exec(invite)?.[1];
  return encoded === undefined ? null : fromBase64Url(encoded);
}

/**
 * An invite that names the signaling server as this page reaches it. The computer of `npm start` has many addresses,
 * and the invite may have been made at another one.
 * @param page the page for which the invite is meant
 */
export function inviteAt(invite: string, page: string = location.href): string {
  if (configured === undefined || !isAtOwnOrigin || new URLSearchParams(location.search).has('signaling'))
    return invite;
  return withSignaling(invite, configured, page);
}

/** @param path of the signaling server at its own computer */
export function withSignaling(invite: string, path: string, page: string): string {
  const [, group = '', known = '', secret = '', suffixes = ''] =
    /^(#flotilla=\d\.[\w-]+\.)([\w-]{2,})(\.[\w-]+)(?:\.-[\w-]+)?((?:\.\w[\w-]*)*)$/.exec(invite) ?? [];
  if (known === '') return invite;
  const { hostname, pathname } = new URL(fromBase64Url(known));
  if (!isThisComputer(hostname) && pathname !== path) return invite;
  const text = btoa(socketAt(path, page)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  // The checksum was for the other address. An invite is valid without one.
  return `${group}${text}${secret}${suffixes}`;
}

/**
 * A link as others can open it. A page at `localhost` asks `npm start` which address this computer has for them.
 * @param link an address, or a fragment for this page
 */
export async function linkForOthers(link: string): Promise<string> {
  const { pathname, search, hash, hostname, origin } = new URL(link, location.href);
  let page = origin;
  if (configured !== undefined && isOfStart && isThisComputer(hostname)) {
    // An answer that is none leaves the link as it is.
    const found = await fetch(configured)
      .then((answer) => answer.json() as Promise<{ readonly address: string | null }>)
      .catch(() => null);
    page = found?.address ?? origin;
  }
  return new URL(pathname + search + inviteAt(hash, page), page).href;
}

/**
 * An address to type that leads to this class; null where there is none. Only a page on the computer of `npm start` can
 * give it to a class.
 */
export async function shortLink(link: string): Promise<string | null> {
  const { hash } = new URL(link);
  if (!isOfStart || !isThisComputer(location.hostname)) return null;
  const page = await fetch('/join', { method: 'POST', body: hash })
    .then((answer) => answer.text())
    .catch(() => '');
  return page === '' ? null : `${page}join`;
}

/** Explains why other devices cannot open a link, and what to do; null if no problem is known. */
export function whyNotForOthers(link: string, isByStart: boolean = isOfStart): string | null {
  const { protocol, hostname, hash } = new URL(link);
  const remedy = isByStart
    ? ' Start the demo with: npm start -- --host --https. See docs/teaching/visualizer.md for more.'
    : '';
  if (isThisComputer(hostname))
    return `The link only works on this computer, because ${hostname} is a local address.${remedy}`;
  if (protocol !== 'https:')
    return `Phones and other computers cannot join, because their browsers require an https address.${remedy}`;
  const server = new URL(signalingOf(hash) ?? link).hostname;
  if (isThisComputer(server))
    return `The link only works on this computer, because its signaling server has the local address ${server}.`;
  return null;
}
