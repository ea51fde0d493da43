/** Which requests a Worker returns to the static files. `e2e/worker-routes.ts` checks the same under Wrangler. */
import { describe, expect, test } from 'vitest';
import { hostingWorker } from '../../../src/server/edge/hosting/hosting-worker.ts';
import { signalingWorker } from '../../../src/server/edge/signaling/index.ts';

const assets = { fetch: ({ url }: Request) => Promise.resolve(new Response(`page for ${new URL(url).pathname}`)) };
const html = 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8';

describe.each([signalingWorker, hostingWorker].map((create) => ({ name: create.name, create })))(
  '$name',
  ({ create }) => {
    async function get(path: string, accept: string, env: object = { FLOTILLA_ASSETS: assets }): Promise<string> {
      const response = await create().fetch(new Request(`https://site.test${path}`, { headers: { accept } }), env);
      return response.ok ? response.text() : String(response.status);
    }

    test('answers a request for HTML with the page, and one for a missing script with 404', async () => {
      expect(await get('/boards/7', html)).toBe('page for /boards/7');
      expect(await get('/signaling-help', html)).toBe('page for /signaling-help');
      expect(await get('/assets/missing.js', '*/*')).toBe('404');
    });

    test('keeps its own paths', async () => {
      expect(await get('/ice-servers', html)).toContain('stun:');
      for (const path of ['/signaling/groups', '/signaling/no/such/route']) expect(await get(path, html)).toBe('404');
    });

    test('does not use a binding with another name', async () => {
      expect(await get('/boards/7', html, { ASSETS: assets })).toBe('404');
    });
  },
);
