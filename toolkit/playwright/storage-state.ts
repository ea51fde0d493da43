/** Copies a Playwright `storageState`, such as a saved sign-in, to the origin of a member. */
import type { BrowserContextOptions, Page } from 'playwright';
import { readJson } from '../../src/vite/releases/saved-files.ts';

export type StorageState = Exclude<BrowserContextOptions['storageState'], string | undefined>;

/** A test resets the project's state by setting an empty one. */
export function isEmptyState(given: BrowserContextOptions['storageState']): boolean {
  return given === undefined || (typeof given !== 'string' && given.cookies.length + given.origins.length === 0);
}

export function readStorageState(given: BrowserContextOptions['storageState']): StorageState {
  const state = typeof given === 'string' ? (readJson(given) as StorageState) : given;
  return { cookies: [], origins: [], ...state };
}

/** Returns the parts of a state that are not copied. Its IndexedDB would give all members the same identity. */
export function omittedParts({ cookies: _, origins, ...rest }: StorageState): readonly string[] {
  const others = [rest, ...origins.map(({ origin: _origin, localStorage: _items, ...parts }) => parts)];
  const parts = others.flatMap((one): [string, unknown][] => Object.entries(one));
  return [...new Set(parts.filter(([, value]) => !Array.isArray(value) || value.length > 0).map(([name]) => name))];
}

/**
 * Adds the cookies and `localStorage` items of `state` to the browser of a blank page. Existing items are kept.
 * @param application the application's URL, for which the state was saved
 * @param member the same URL on the member's origin
 */
export async function applyStorageState(page: Page, state: StorageState, application: URL, member: URL): Promise<void> {
  const moved = state.cookies
    .filter(({ domain }) => domain.replace(/^\./, '') === application.hostname)
    .map((cookie) => ({ ...cookie, domain: member.hostname }));
  await page.context().addCookies([...state.cookies, ...moved]);
  for (const { origin, localStorage: items } of state.origins) {
    const url = `${origin === application.origin ? member.origin : origin}/flotilla-storage-state`;
    await page.route(url, (route) => route.fulfill({ contentType: 'text/html', body: '' }));
    await page.goto(url);
    await page.evaluate((given) => {
      for (const { name, value } of given) localStorage.setItem(name, localStorage.getItem(name) ?? value);
    }, items);
    await page.unroute(url);
  }
}
