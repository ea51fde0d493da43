/** Reads and replaces the page's address with its invite, and scrolls to the heading that the address also names. */
import { isPairs, withoutInvite } from '../identity/invite-link.ts';
import { hasInvite } from '../identity/invite.ts';

interface NavigationApi extends EventTarget {
  readonly transition: object | null;
  readonly currentEntry: { getState(): unknown } | null;
  updateCurrentEntry(options: { readonly state: unknown }): void;
}

/** Some browsers lack the Navigation API. */
export const page: { readonly navigation?: NavigationApi } = globalThis;

/** Replaces the address, and preserves what routers have stored in the history entry. */
export function replaceAddress(url: URL): void {
  const { navigation } = page;
  const state = navigation?.currentEntry?.getState();
  history.replaceState(history.state, '', url);
  if (state !== undefined) navigation?.updateCurrentEntry({ state });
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
  if (hash === '' || hash.startsWith('#/') || isPairs(hash) || isRevisit(window)) return;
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
