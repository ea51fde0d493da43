/** Tests pages whose `RTCPeerConnection` throws, or whose `iceServers` function returns something invalid. */
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import { joinObserved, observe, setIceServers } from './observed-page.ts';

const block = 'void (window.RTCPeerConnection = function () { throw new DOMException("no", "NotAllowedError"); })';
const exhaust = 'window.kept = []; try { while (kept.length < 1000) kept.push(new RTCPeerConnection()); } catch {}';

const untilConnected = (page: Page): Promise<void> =>
  expect.poll(async () => (await observe(page)).cause).toBeUndefined();

test.describe('@webrtc @long', () => {
  let page: Page;
  let invite: string;

  test.beforeEach(async ({ cluster, lists, browserContext }) => {
    const { members } = await cluster({ members: 1, ...lists({}) });
    invite = members[0].group?.invite ?? '';
    page = await browserContext.newPage();
    await page.goto(lists({}).url);
  });

  test('a page with blocked WebRTC opens a stored group, names the error, and refuses an invalid list', async () => {
    await page.evaluate(block);
    await expect(joinObserved(page, invite)).rejects.toThrow('(NotAllowedError: no)');
    await page.reload();
    await joinObserved(page, invite);
    await untilConnected(page);
    await page.reload();
    await page.evaluate(block);
    await joinObserved(page, invite);
    await expect
      .poll(() => observe(page))
      .toMatchObject({
        cause: { kind: 'no-webrtc', error: 'NotAllowedError: no' },
        diagnosis: { webRtcError: 'NotAllowedError: no' },
        failures: [{ event: 'link.webrtc-failed' }],
      });
    for (const urls of ['127.0.0.1', 'turn:127.0.0.1', 'stun:127.0.0.1:port']) {
      const created = page.evaluate(`flotilla.createGroup({ ...options, iceServers: [{ urls: '${urls}' }] })`);
      await expect(created).rejects.toThrow('invalid iceServers');
    }
  });

  test("a page at Chromium's limit names it, and connects once a connection is free", async () => {
    const errors: Error[] = [];
    page.on('pageerror', (error) => errors.push(error));
    await page.evaluate(exhaust);
    await joinObserved(page, invite);
    await expect
      .poll(() => observe(page))
      .toMatchObject({ cause: { kind: 'no-webrtc', error: expect.stringContaining('so many') } });
    await page.evaluate('kept.splice(0).forEach((connection) => connection.close())');
    await page.requestGC();
    await untilConnected(page);
    expect((await observe(page)).diagnosis.webRtcError).toBeUndefined();
    expect(errors).toEqual([]);
  });

  test('a direct link opens although the browser refuses the list of the `iceServers` function', async () => {
    await setIceServers(page, [{ urls: 'turn:127.0.0.1' }]);
    await joinObserved(page, invite);
    await untilConnected(page);
    await expect
      .poll(() => observe(page))
      .toMatchObject({
        diagnosis: { iceServersError: 'invalid' },
        failures: [{ event: 'link.ice-servers-failed', reason: 'invalid' }],
      });
  });
});
