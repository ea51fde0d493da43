/**
 * Tests which failures of a request make a page repeat it over a WebSocket, against a real server. Node has no Content
 * Security Policy, so the tests report its violations. `e2e/workers.spec.ts` uses a real policy.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { PolicyFailure, unlessBlocked } from '../../../src/features/server-client/policy-fallback.ts';
import { mount } from '../../server/mounted.ts';

const failure = new TypeError('Failed to fetch');

/** Makes a request that fails with a violation of the policy. */
function blockedRequest(url: string, violation: object, token?: string): Promise<Response> {
  const page = new EventTarget();
  vi.stubGlobal('SecurityPolicyViolationEvent', Event);
  vi.stubGlobal('addEventListener', page.addEventListener.bind(page));
  vi.stubGlobal('WebSocket', WebSocket);
  onTestFinished(() => void vi.unstubAllGlobals());
  const clock = { after: (_: number, callback: () => void) => (setImmediate(callback), () => undefined) };
  const request = { url: new URL(url), body: new Uint8Array(100), token, clock, signal: new AbortController().signal };
  return unlessBlocked(request, () => {
    const fields = { disposition: 'enforce', blockedURI: url, ...violation };
    page.dispatchEvent(Object.assign(new Event('securitypolicyviolation'), fields));
    return Promise.reject(failure);
  });
}

test.each(['plain.token', 'base64/token=='])('repeats a blocked request, with %s in a subprotocol', async (token) => {
  const server = await mount({
    authorize: ({ url, headers }) => headers.get('authorization') === `Bearer ${token}` && !url.includes('?'),
  });
  const url = server.at('/sync/keep');
  expect(await (await blockedRequest(url, {}, token)).text()).toContain('not sealed for this server');
  expect((await blockedRequest(url, {}, 'wrong')).status).toBe(401);
});

test('keeps the error if the policy only reports, or has blocked another origin', async () => {
  const url = (await mount({})).at('/sync/keep');
  for (const violation of [{ disposition: 'report' }, { blockedURI: `${new URL(url).origin}0/sync/keep` }]) {
    await expect(blockedRequest(url, violation)).rejects.toBe(failure);
  }
});

test('fails if the other end accepts the WebSocket without understanding the request', async () => {
  const server = await mount({});
  await expect(blockedRequest(server.at('/sync'), {})).rejects.toBeInstanceOf(PolicyFailure);
});
