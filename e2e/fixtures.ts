/**
 * Fixtures for all browser tests. Tests of a group open it with `cluster` from `flotilla/playwright`. Tests of the
 * demo, of links and of stores share one browser per worker. There each test has its own origin, and therefore its own
 * databases, locks and channels.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type BrowserContext,
  type Page,
  type PlaywrightTestArgs,
  type PlaywrightTestOptions,
  type PlaywrightWorkerArgs,
  type PlaywrightWorkerOptions,
  type TestType,
} from 'playwright/test';
import { type ClusterFixtures, type ClusterWorkerFixtures, test as base } from '../toolkit/playwright/index.ts';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { type LibraryOptions, type ListOptions, listsAt } from './library.ts';
import { createSignalingServer, type SignalingServer } from '../signaling-server/index.ts';

export interface TestFixtures {
  readonly signaling: SignalingServer;
  /** A folder for the profile of a browser that the test opens itself. */
  readonly profile: string;
  /** The browser that the worker's tests share. Pages that a test opens are closed after the test. */
  readonly browserContext: BrowserContext;
  /** The address of the demo, at an origin that no other test uses. */
  readonly demo: string;
  /** The address of the test pages in `e2e/pages`, at an origin that no other test uses. */
  readonly harness: string;
  /** Returns `cluster` options for pages that contain only the library and run the `list` machine. */
  readonly lists: (options?: LibraryOptions) => ListOptions;
  /** Opens a tab at `address`, by default the demo's live page. An uncaught error in the tab fails the test. */
  readonly openTab: (address?: string) => Promise<Page>;
}

export type WebRtcKind = 'simple-peer' | 'bare';

export interface WorkerFixtures {
  /** The WebRTC implementation to use, in pages of the harness and in Node; set by the Playwright project. */
  readonly webrtc: WebRtcKind;
  readonly sharedBrowser: BrowserContext;
}

export type FlotillaTest = TestType<
  PlaywrightTestArgs & PlaywrightTestOptions & ClusterFixtures & TestFixtures,
  PlaywrightWorkerArgs & PlaywrightWorkerOptions & ClusterWorkerFixtures & WorkerFixtures
>;

const newProfile = (): string => mkdtempSync(join(tmpdir(), 'flotilla-'));

function removeProfile(profile: string): void {
  rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
}

/**
 * Returns the site's address on an origin that only this test uses. Browsers resolve every name that ends in
 * `.localhost` to loopback, and treat it as a secure origin.
 */
function originOf(test: string, site: 'DEMO_SITE' | 'HARNESS_SITE'): string {
  const address = new URL(process.env[site] ?? '');
  address.hostname = `${test}.localhost`;
  return address.href;
}

export const test: FlotillaTest = base.extend<TestFixtures, WorkerFixtures>({
  webrtc: ['simple-peer', { option: true, scope: 'worker' }],
  sharedBrowser: [
    async ({ webrtc }, use) => {
      const profile = newProfile();
      const context = await openBrowser(profile);
      await context.addInitScript((kind) => Object.assign(globalThis, { webrtcOfTest: kind }), webrtc);
      await use(context);
      await context.close();
      removeProfile(profile);
    },
    { scope: 'worker' },
  ],
  demo: async ({}, use, { testId }) => {
    await use(originOf(testId, 'DEMO_SITE'));
  },
  harness: async ({}, use, { testId }) => {
    await use(originOf(testId, 'HARNESS_SITE'));
  },
  lists: async ({ webrtc }, use) => {
    await use((options) => listsAt(process.env.HARNESS_SITE ?? '', { webrtc, ...options }));
  },
  signaling: async ({}, use) => {
    const signaling = await createSignalingServer({ port: 0 });
    await use(signaling);
    await signaling.close();
  },
  profile: async ({}, use) => {
    const profile = newProfile();
    await use(profile);
    removeProfile(profile);
  },
  browserContext: async ({ sharedBrowser }, use) => {
    const before = new Set(sharedBrowser.pages());
    await use(sharedBrowser);
    const opened = sharedBrowser.pages().filter((page) => !before.has(page));
    await Promise.all(opened.map((page) => page.close()));
  },
  openTab: async ({ browserContext, demo, signaling }, use) => {
    const errors: string[] = [];
    await use(async (address) => {
      const page = await browserContext.newPage();
      page.on('pageerror', (error) => errors.push(String(error)));
      await page.goto(address ?? `${demo}live/?signaling=${encodeURIComponent(signaling.url)}`);
      return page;
    });
    if (errors.length > 0) throw new Error(`pages had uncaught errors:\n${errors.join('\n')}`);
  },
});

export { expect } from '../toolkit/playwright/index.ts';
