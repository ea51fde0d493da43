/** Checks how a site with a Worker routes requests, which depends on both its `wrangler.json` and the Worker. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect } from './fixtures.ts';

/** The headers of a navigation that a service worker has passed to `fetch` in Firefox. */
const forwardedNavigation = { accept: 'text/html,*/*;q=0.8', 'sec-fetch-mode': 'same-origin' };
const script = { accept: '*/*', 'sec-fetch-mode': 'cors', 'sec-fetch-dest': 'script' };

/** @param hasOperator whether the site has a hosting Worker with an operator's token */
export async function expectWorkerRoutes(address: string, hasOperator = false): Promise<void> {
  // `fetch` would replace `Sec-Fetch-Mode`.
  async function request(path: string, headers: Record<string, string>): Promise<string> {
    const [response] = (await once(get(new URL(path, address), { headers }), 'response')) as [IncomingMessage];
    return `${response.statusCode} ${await text(response)}`;
  }
  expect(await request('/boards/7', forwardedNavigation)).toMatch(/^200 <!doctype html>/);
  expect(await request('/assets/missing.js', script)).toBe('404 not found\n');
  expect(await request('/ice-servers', forwardedNavigation)).toMatch(/^200 \[/);
  expect(await request('/signaling/groups', forwardedNavigation)).toMatch(hasOperator ? /^401 / : /^404 /);
}
