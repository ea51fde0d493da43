/** Adds an invite to an address and removes it again, without changing the page's own part of the fragment. */
import { hasInvite } from '../identity/invite.ts';

const invitePattern = /\bflotilla=[\w.-]*/;

/** Matches a fragment of `key=value` pairs, and no route or heading. */
const pairs = /^#[^!/?#=]+=/;

/** Matches an invite and the separators around it, also if a mail program or a redirect has encoded them. */
const delimitedInvite = /(?:([#?&])|%(?:25)*(?:23|26|3f))?flotilla(?:=|%(?:25)*3d)(?:&#\w+;|[^&#])*(&?)/gi;

/** Returns the `flotilla=...` part of a text. */
export const inviteField = (text: string): string | undefined => invitePattern.exec(text)?.[0];

/** Returns a fragment with the page's own part of `fragment`, and with `invite` in place of any other. */
export function withInvite(fragment: string, invite: string): string {
  const field = invite.slice(1);
  const hasPairs = pairs.test(fragment);
  if (invitePattern.test(fragment)) {
    const replaced = fragment.replace(invitePattern, field);
    // Links of release 0.5 have `?` after pairs too.
    return hasPairs ? replaced.replace(`?${field}`, `&${field}`) : replaced;
  }
  // A mail program may have encoded the old invite.
  if (fragment.length <= 1 || hasInvite(fragment)) return invite;
  if (hasPairs) return `${fragment}&${field}`;
  // A route can end in a fragment of its own.
  const [route = '', ...rest] = fragment.slice(1).split('#');
  return ['', `${route}${route.includes('?') ? '&' : '?'}${field}`, ...rest].join('#');
}

/** Returns an absolute address without its invites. */
export function withoutInvite(address: string): URL {
  const url = new URL(address);
  const separator = (_: string, before: string | undefined, after: string): string => after && (before ?? after);
  for (const part of ['hash', 'search', 'pathname'] as const) {
    if (!hasInvite(url[part])) continue;
    const rest = url[part].replace(delimitedInvite, separator);
    // The decoder accepts more distortions than the pattern does.
    url[part] = hasInvite(rest) ? '' : rest;
  }
  return url;
}

/** Returns the invite in the page's URL, or a text that contains it; null if there is none. */
export function currentInvite(): string | null {
  return [location.hash, location.href].find((text) => hasInvite(text)) ?? null;
}

/** Returns whether a window's document was loaded by a reload, Back or Forward. */
export function isRevisit({ performance }: Pick<Window, 'performance'>): boolean {
  const [load] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return load?.type === 'reload' || load?.type === 'back_forward';
}

/** How long after a call the application may take to render a linked heading. */
const headingWaitMs = 5000;

/**
 * Scrolls to the heading of a shared link, which the browser cannot find in a fragment that also has an invite. Does
 * nothing once the user has scrolled or navigated, or if the browser restores a position.
 */
export function scrollToHeading(): void {
  const { href, hash } = withoutInvite(location.href);
  if (hash === '' || hash.startsWith('#/') || pairs.test(hash) || isRevisit(window)) return;
  // Unlike `decodeURIComponent`, this accepts a stray percent sign.
  const name = new URLSearchParams(`name=${hash.slice(1).replace(/[+&]/g, encodeURIComponent)}`).get('name') ?? '';
  const scroll = (): void => {
    const isWanted = scrollY === 0 && withoutInvite(location.href).href === href;
    const heading = document.getElementById(name) ?? [...document.getElementsByName(name)].at(0);
    if (isWanted) heading?.scrollIntoView();
    if (!isWanted || heading !== undefined) observer.disconnect();
  };
  const observer = new MutationObserver(scroll);
  observer.observe(document, { childList: true, subtree: true });
  setTimeout(() => observer.disconnect(), headingWaitMs);
  scroll();
}
