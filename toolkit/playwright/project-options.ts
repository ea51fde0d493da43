/**
 * Applies a Playwright project's `use` options to the members, and names those that cannot apply. The members run in a
 * browser's default context (see `browser.ts`), to which Playwright applies no options itself.
 */
import type { BrowserContext, BrowserContextOptions, CDPSession, Page } from 'playwright';
import type { PlaywrightWorkerOptions } from 'playwright/test';

/** The context options that this file, `options.ts` or `storage-state.ts` handles. */
const appliedOptions: ReadonlySet<string> = new Set([
  ...['baseURL', 'storageState', 'extraHTTPHeaders', 'httpCredentials', 'permissions', 'geolocation', 'serviceWorkers'],
  ...['viewport', 'screen', 'deviceScaleFactor', 'isMobile', 'hasTouch', 'userAgent', 'locale', 'timezoneId'],
  ...['colorScheme', 'contrast', 'forcedColors', 'reducedMotion', 'bypassCSP', 'ignoreHTTPSErrors'],
]);

/** The launch options that `browser.ts` handles. */
const appliedLaunchOptions: ReadonlySet<string> = new Set([
  'executablePath',
  'args',
  'chromiumSandbox',
  'env',
  'headless',
  'channel',
]);

/** Playwright's documented defaults for the other context options that `test.use` accepts. */
const defaults: Readonly<Record<string, unknown>> = {
  acceptDownloads: true,
  clientCertificates: undefined,
  javaScriptEnabled: true,
  locateOnlyVisible: false,
  offline: false,
  proxy: undefined,
};

/**
 * Returns the names of the options that are set, but do not apply to members. An option without a known default counts
 * only if it is in `configured`, because each release of Playwright can add defaults to `context`.
 * @param configured the options as the configuration file and `contextOptions` state them, without defaults
 */
export function ignoredOptions(
  context: BrowserContextOptions,
  { launchOptions, connectOptions, video }: Pick<PlaywrightWorkerOptions, 'launchOptions' | 'connectOptions' | 'video'>,
  configured: Readonly<Record<string, unknown>>,
): readonly string[] {
  const isSet = (name: string, value: unknown): boolean =>
    name in defaults ? value !== defaults[name] : configured[name] !== undefined;
  const names = namesIn(context, (name, value) => !appliedOptions.has(name) && isSet(name, value));
  if (configured.acceptDownloads === true) names.push('acceptDownloads');
  if (isLimitedToOrigin(context.httpCredentials)) names.push('httpCredentials.origin');
  if ((typeof video === 'string' ? video : video.mode) !== 'off') names.push('video');
  if (connectOptions !== undefined) names.push('connectOptions');
  const launch = namesIn(launchOptions, (name) => !appliedLaunchOptions.has(name));
  return [...names, ...launch.map((name) => `launchOptions.${name}`)];
}

function namesIn(options: object, isIgnored: (name: string, value: unknown) => boolean): string[] {
  return Object.entries(options)
    .filter(([name, value]) => value !== undefined && isIgnored(name, value))
    .map(([name]) => name);
}

/** Credentials for the application's origin do not match the origins of the members. */
function isLimitedToOrigin(credentials: BrowserContextOptions['httpCredentials']): boolean {
  return [credentials].flat().some((one) => one?.origin !== undefined);
}

/** Applies the options that concern all pages of a browser. They end with the connection. */
export async function configureContext(context: BrowserContext, options: BrowserContextOptions): Promise<void> {
  const { extraHTTPHeaders, httpCredentials, permissions, geolocation, serviceWorkers } = options;
  if (extraHTTPHeaders) await context.setExtraHTTPHeaders(extraHTTPHeaders);
  if (httpCredentials) await context.setHTTPCredentials(httpCredentials);
  if (permissions) await context.grantPermissions(permissions);
  if (geolocation) await context.setGeolocation(geolocation);
  if (serviceWorkers === 'block') await context.addInitScript(blockServiceWorkers);
}

/** Runs in the page. */
function blockServiceWorkers(): void {
  if (!('serviceWorker' in navigator)) return;
  Object.assign(navigator.serviceWorker, { register: () => Promise.resolve() });
}

/** Applies the options that concern one page, before it loads the application. They end with the session. */
export async function configurePage(page: Page, session: CDPSession, options: BrowserContextOptions): Promise<void> {
  const { colorScheme, contrast, forcedColors, reducedMotion, userAgent, locale, timezoneId } = options;
  const media = Object.entries({ colorScheme, contrast, forcedColors, reducedMotion });
  await Promise.all([
    emulateScreen(page, session, options),
    page.emulateMedia(Object.fromEntries(media.filter(([, value]) => value !== undefined))),
    options.hasTouch && session.send('Emulation.setTouchEmulationEnabled', { enabled: true }),
    options.bypassCSP && session.send('Page.enable'),
    options.bypassCSP && session.send('Page.setBypassCSP', { enabled: true }),
    options.ignoreHTTPSErrors && session.send('Security.setIgnoreCertificateErrors', { ignore: true }),
    (userAgent ?? locale) &&
      session.send('Emulation.setUserAgentOverride', {
        userAgent: userAgent ?? '',
        ...(locale && { acceptLanguage: locale }),
      }),
    locale && session.send('Emulation.setLocaleOverride', { locale }).catch(unlessOverridden),
    timezoneId && session.send('Emulation.setTimezoneOverride', { timezoneId }).catch(unlessOverridden),
  ]);
}

async function emulateScreen(page: Page, session: CDPSession, options: BrowserContextOptions): Promise<void> {
  const { viewport, screen, deviceScaleFactor = 1, isMobile = false } = options;
  if (!viewport) return;
  await page.setViewportSize(viewport);
  if (screen === undefined && deviceScaleFactor === 1 && !isMobile) return;
  const { width, height } = screen ?? viewport;
  await session.send('Emulation.setDeviceMetricsOverride', {
    ...viewport,
    screenWidth: width,
    screenHeight: height,
    deviceScaleFactor,
    mobile: isMobile,
    screenOrientation: { angle: 0, type: isMobile && height >= width ? 'portraitPrimary' : 'landscapePrimary' },
  });
}

/** Gives a page the user agent and client hints of a phone. A project's mobile user agent and its locale are kept. */
export async function emulatePhone(session: CDPSession, options: BrowserContextOptions = {}): Promise<void> {
  const userAgent = options.userAgent ?? (await session.send('Browser.getVersion')).userAgent;
  await session.send('Emulation.setUserAgentOverride', {
    userAgent: userAgent.includes('Mobi') ? userAgent : `${userAgent} Mobile`,
    userAgentMetadata: { mobile: true, platform: 'Android', platformVersion: '', architecture: '', model: '' },
    ...(options.locale && { acceptLanguage: options.locale }),
  });
}

/** Pages that share a renderer process also share its locale and time zone, which only the first one can set. */
function unlessOverridden(error: unknown): void {
  if (!String(error).includes('already in effect')) throw error;
}

/** Makes `page.goto` accept relative URLs, as `baseURL` does for Playwright's own pages. */
export function resolveUrlsAgainst(page: Page, baseUrl: string): void {
  const goto = page.goto.bind(page);
  page.goto = (url, options) => goto(new URL(url, baseUrl).href, options);
}
