/** Records whom the pages of a device contact: by HTTP, by WebSocket, and as ICE servers. */
import type { Browser, Page } from 'playwright/test';
import { expect } from './fixtures.ts';

declare function recordIceServers(urls: readonly string[]): void;

export interface WatchedDevice {
  readonly page: Page;
  /** The hosts of all requests and WebSockets, with their ports. */
  readonly hosts: ReadonlySet<string>;
  /** For each connection to a peer, the URLs of its ICE servers, joined by commas. */
  readonly iceServers: ReadonlySet<string>;
}

/** Opens a page in a new browser profile. */
export async function openWatched(browser: Browser, address: string): Promise<WatchedDevice> {
  const page = await browser.newPage();
  const hosts = new Set<string>();
  const iceServers = new Set<string>();
  const record = (url: string): void => {
    if (!/^(data|blob):/.test(url)) hosts.add(new URL(url).host);
  };
  page.on('request', (request) => record(request.url()));
  page.on('websocket', (socket) => record(socket.url()));
  await page.exposeFunction('recordIceServers', (urls: readonly string[]) => void iceServers.add(urls.join()));
  await page.addInitScript(() => {
    globalThis.RTCPeerConnection = class extends RTCPeerConnection {
      constructor(configuration?: RTCConfiguration) {
        super(configuration);
        const urls = (configuration?.iceServers ?? []).flatMap((server) => server.urls);
        // A connection that only probes the browser's support never gets a remote description.
        this.addEventListener('signalingstatechange', () => {
          if (this.remoteDescription !== null) recordIceServers(urls);
        });
      }
    };
  });
  await page.goto(address);
  return { page, hosts, iceServers };
}

/** Expects that two devices that share the live view, and then a board, use no other host and no ICE server. */
export async function expectNoOutsideHost(browser: Browser, site: string, signaling?: string): Promise<void> {
  const query = signaling === undefined ? '' : `?signaling=${encodeURIComponent(signaling)}`;
  const ownHostnames = [site, signaling ?? site].map((address) => new URL(address).hostname);
  for (const path of ['live/', 'board/']) {
    const laptop = await openWatched(browser, site + path + query);
    await expect(laptop.page).toHaveURL(/#flotilla=/);
    const phone = await openWatched(browser, laptop.page.url());
    for (const { iceServers } of [laptop, phone]) await expect.poll(() => iceServers.size).toBeGreaterThan(0);
    for (const { page, hosts, iceServers } of [laptop, phone]) {
      expect([...iceServers], path).toEqual(['']);
      const outside = [...hosts].filter((host) => !ownHostnames.includes(host.replace(/:\d+$/, '')));
      expect(outside, path).toEqual([]);
      await page.context().close();
    }
  }
}
