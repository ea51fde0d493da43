/**
 * Finds and opens a Chromium for the browser tests and the benchmarks: the one that CHROMIUM_PATH names, Playwright's
 * own, or the system's. If there is none, installs one: Playwright's download, or else Debian's packages if this user
 * may install them.
 */
import { spawnSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type BrowserContext, chromium } from 'playwright';
import { loopbackLauncher } from './loopback-launcher.ts';

/**
 * A headless shell is Chromium without its user interface: the same engine, but to start it and to open a page takes
 * less than half of the processor time. It has no site settings and no back-forward cache.
 */
export type ChromiumKind = 'shell' | 'full';

/**
 * Debian's `chromium` is a wrapper script that remains the browser's parent, so killing it would leave the browser
 * running.
 */
const debianShell = '/usr/lib/chromium/chromium-headless-shell';
const shellNames = ['chromium-headless-shell', 'chrome-headless-shell'];
const fullNames = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable', 'chrome'];
const macPaths = [
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
  '/Applications/Chromium.app/Contents/MacOS/Chromium',
];
const windowsPaths = [process.env.PROGRAMFILES, process.env.LOCALAPPDATA].flatMap((folder) =>
  folder === undefined ? [] : join(folder, 'Google/Chrome/Application/chrome.exe'),
);

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Playwright installs its headless shell next to its Chromium, but exposes only Chromium's path. */
const playwrightShell = (): string =>
  chromium
    .executablePath()
    .replace(
      /chromium-(\d+)(.)chrome-([\w-]+).*?(\.exe)?$/,
      'chromium_headless_shell-$1$2chrome-headless-shell-$3$2chrome-headless-shell$4',
    );

function find(kind: ChromiumKind): string | null {
  const folders = (process.env.PATH ?? '').split(delimiter);
  const inPath = (names: readonly string[]): string[] =>
    folders.flatMap((folder) => names.map((name) => join(folder, name)));
  const full = [chromium.executablePath(), ...inPath(fullNames), ...macPaths, ...windowsPaths];
  const all = kind === 'full' ? full : [playwrightShell(), debianShell, ...inPath(shellNames), ...full];
  return all.find(isExecutable) ?? null;
}

/** Runs an installer; its output goes to our standard error. */
function run(command: string, ...args: readonly string[]): boolean {
  const environment = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  return spawnSync(command, args, { stdio: ['ignore', 2, 2], env: environment }).status === 0;
}

/**
 * The path of a Chromium that runs here. Where there is no headless shell, it is a full one.
 * @throws Error that says in one line what to do
 */
export function ensureUnrestrictedChromium(kind: ChromiumKind): string {
  const named = process.env.CHROMIUM_PATH;
  if (named !== undefined && named !== '') {
    if (isExecutable(named)) return named;
    throw new Error(`CHROMIUM_PATH is ${named}, which cannot be run: set it to a Chromium or Chrome, or unset it.`);
  }
  const found = find(kind);
  if (found !== null) return found;
  console.error('There is no Chromium on this machine: installing one (Playwright first).');
  run(process.execPath, 'node_modules/playwright/cli.js', 'install', 'chromium');
  const downloaded = find(kind);
  if (downloaded !== null) return downloaded;
  if (process.getuid?.() === 0 && run('apt-get', '--version')) {
    console.error("Playwright's download failed: installing Debian's packages of Chromium.");
    run('apt-get', 'update');
    const install = ['install', '--yes', '--no-install-recommends'];
    run('apt-get', ...install, 'chromium');
    run('apt-get', ...install, 'chromium-headless-shell');
    const installed = find(kind);
    if (installed !== null) return installed;
  }
  throw new Error(
    'No Chromium could be installed: install Chromium or Chrome, or set CHROMIUM_PATH to one, and run this again.',
  );
}

/** Like `ensureUnrestrictedChromium`, but the browser resolves only the names of this machine. */
export const ensureChromium = (kind: ChromiumKind = 'shell'): string =>
  loopbackLauncher(ensureUnrestrictedChromium(kind));

/**
 * Arguments that a headless Chromium needs here: no sandbox as root, and no requests to Google, which fail without a
 * network.
 */
function chromiumArguments(): string[] {
  return [
    ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
    '--no-first-run',
    '--disable-quic',
  ];
}

export interface BrowserInit {
  readonly kind?: ChromiumKind;
  /** A program to start instead of Chromium. It must execute Chromium with the arguments that it receives. */
  readonly launcher?: string;
  /** Additional arguments. */
  readonly more?: readonly string[];
  /** Default arguments of Playwright that are left out. */
  readonly without?: string[];
  /** The user's time zone and locale, if not those of this machine. */
  readonly region?: { readonly timezoneId: string; readonly locale: string };
}

/** Opens a browser with its own profile on disk, since an ordinary context keeps IndexedDB in memory. */
export function openBrowser(
  profile: string,
  { kind, launcher, more = [], without = [], region }: BrowserInit = {},
): Promise<BrowserContext> {
  return chromium.launchPersistentContext(profile, {
    executablePath: launcher ?? ensureChromium(kind),
    headless: true,
    args: [...chromiumArguments(), ...more],
    ignoreDefaultArgs: without,
    viewport: { width: 1100, height: 800 },
    ...region,
  });
}
