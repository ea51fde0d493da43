/** The options of the `cluster` fixture, and the page URLs derived from them. */
import type { BrowserContextOptions, Page } from 'playwright';
import { invalid } from '../../src/arguments.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import type { VoterOptions } from '../testing/voter-options.ts';
import type { BrowserPool } from './browser.ts';
import type { GroupSelector } from './page-groups.ts';
import type { ServerOption } from './server-options.ts';

/** Options of the `cluster` fixture. */
export interface ClusterOptions<State, Command, Result, Count extends number = number> extends VoterOptions {
  /**
   * The initial number of members, named `a`, `b` and so on. Default: 3. Pass 0 to add every member with `join`, for
   * example concurrently or with different invites.
   */
  readonly members?: Count;
  /**
   * How members are separated. `tab` (default): one browser, with a separate window and origin (such as
   * `a-1.localhost`) per member. `browser`: a separate browser process per member. `none`: tabs of one browser and
   * origin, which together form a single member of the group.
   */
  readonly isolation?: 'tab' | 'browser' | 'none';
  /**
   * The URL of your application. With a string, every member after the first gets the invite as the URL fragment. A
   * function receives the invite and the addresses of the test's servers, and returns the page URL. Unless
   * `isolation` is `browser`, the host must be a localhost address, and is replaced with a subdomain of `localhost`.
   * A relative URL is resolved against the project's `baseURL`.
   * Default: a built-in page with a machine of registers and lists.
   */
  readonly url?: string | ((to: PageAddress) => string);
  /**
   * The local servers of several builds of your application, by name: `{ old: 'http://localhost:4281', … }`. Members
   * run the first, unless `join`, `reload` or `reopen` names another. Only the path, query and fragment of `url` apply.
   * WebSockets to a page's own origin go to the first build's server, so the members share a relative `signaling`.
   */
  readonly builds?: Readonly<Record<string, string>>;
  /**
   * The server that hosts the group. `true` or `{ files, port, data, args }` starts `flotilla serve`, and
   * `{ command, port }` starts your own server. `external` uses the server that your page names, which is also what
   * happens without this option.
   */
  readonly server?: ServerOption;
  /**
   * Whether the partitions, cuts, slow links and lossy links of `runChaos` and `clusterFaults` also affect the links to
   * the group's server, which carry its commands. It changes nothing in a group without a server. Default: true.
   */
  readonly serverLinkFaults?: boolean;
  /** Performs the steps that a user must take before your application opens its group, such as signing in. */
  readonly enter?: Enter;
  /**
   * Whether an uncaught error or an unhandled rejection in a member's page fails the test. Default: false, which only
   * prints it. Popups, `console.error` and Playwright's own `page` fixture are not watched.
   */
  readonly failOnPageErrors?: boolean;
  /** Selects the group under test in a page that opens several. */
  readonly group?: GroupSelector;
  /**
   * Whether every member starts with the cookies and `localStorage` of the project's `storageState`, and is therefore
   * signed in as the same user. Default: false, with a warning if the project has one.
   */
  readonly storageState?: boolean;
  /** Your application's machine. It provides the types, and tells the groups of a page apart. */
  readonly machine?: MachineDefinition<State, Command, Result>;
  /** Whether the built-in page passes `outbox: true`, so that its commands survive a reload. Default: false. */
  readonly outbox?: boolean;
  /** The `earlyCommit` with which the built-in page opens its group. By default it passes none. */
  readonly earlyCommit?: boolean;
  /** The number of log entries after which the built-in page takes a snapshot. */
  readonly snapshotEntries?: number;
  /**
   * The timeout of every wait and call, in milliseconds. It covers the page load and `enter`, but not a function in a
   * member's `evaluate`. Default: half of the test's timeout.
   */
  readonly timeoutMs?: number;
  /** The random seed for simulated packet loss. Default: 1. */
  readonly seed?: number;
}

/** Drives a freshly loaded page up to the point where the application opens its group. */
export type Enter = (page: Page, to: PageAddress) => Promise<void>;

/** Options of a member's `reload` and `reopen`. */
export interface LoadOptions {
  /** Which of the cluster's `builds` the member runs from now on. Default: the same as before, or else the first. */
  readonly build?: string;
}

/** Per-member overrides for `cluster.join`. */
export interface JoinOptions extends LoadOptions {
  /** The invite to join with, such as the read-only one. Default: the first member's invite. */
  readonly invite?: string;
  /** Replaces the cluster's `enter` function for this member. */
  readonly enter?: Enter;
}

/** What a page needs to find the group under test. */
export interface PageAddress {
  /** The WebSocket URL of the test's signaling server. */
  readonly signaling: string;
  /** The address of the cluster's `flotilla serve`, if it has started one. It contains `#`, so encode it in a URL. */
  readonly server?: string;
  /** The invite of the group; null for the first member, which creates it. */
  readonly invite: string | null;
}

/** What the test runner provides to a `TabCluster`. */
export interface ClusterSurroundings {
  /** The pool that the cluster takes browsers from. */
  readonly browsers: BrowserPool;
  /** The default timeout of waits and calls, in milliseconds. */
  readonly timeoutMs: number;
  /** Runs an action as a named step of the test report. */
  readonly step: (name: string, act: () => Promise<void>) => Promise<void>;
  /** The project's `use` options for browser contexts. */
  readonly contextOptions?: BrowserContextOptions;
  /** Reports a problem that does not fail the test. */
  readonly warn?: (message: string) => void;
  /** Called with each page that the cluster opens for itself or for a member. */
  readonly pageOpened?: (page: Page) => void;
}

/** The options that only the built-in page reads, and what an application's page passes instead. */
const builtInPageOptions = { outbox: 'outbox', earlyCommit: 'earlyCommit', snapshotEntries: 'snapshots' } as const;

/** Returns a warning for each given option that cannot apply to an application's own page. */
export function ownPageWarnings(
  options: Pick<ClusterOptions<never, never, never>, keyof typeof builtInPageOptions>,
): string[] {
  return Object.entries(builtInPageOptions)
    .filter(([name]) => options[name as keyof typeof builtInPageOptions] !== undefined)
    .map(
      ([name, own]) =>
        `the option \`${name}\` applies only to the built-in page: pass \`${own}\` where your page opens its group`,
    );
}

const buildsAdvice =
  'a page runs the machine that it was built with. To deploy another one, pass `builds` to `cluster`, and call ' +
  '`reload({ build })` or `join({ build })`';

/** What works in a browser instead of the options that `openCluster` and its members take in memory. */
const inMemoryOptions = {
  machine: buildsAdvice,
  machines: buildsAdvice,
  user: 'sign in with `enter`',
  guest: 'pass it where your page opens its group',
  earlyCommit: 'pass it where your page opens its group, or to `cluster` for the built-in page',
};

/** Returns a warning for each option of a call that works only in memory. */
export function inMemoryWarnings(call: string, options: object): string[] {
  return Object.entries(inMemoryOptions)
    .filter(([name]) => Reflect.get(options, name) !== undefined)
    .map(([name, advice]) => `\`${call}({ ${name} })\` has no effect in a browser: ${advice}`);
}

/**
 * Returns the URL of the application, before it is moved to a member's origin.
 * @param builtIn the URL of the built-in page, used if the test sets no `url`
 * @throws RaftError INVALID_ARGUMENT if the URL is relative and there is no `baseUrl`
 */
export function applicationUrl(
  { url, outbox = false, earlyCommit, snapshotEntries, voterPolicy }: ClusterOptions<never, never, never>,
  builtIn: string,
  baseUrl: string | undefined,
  to: PageAddress,
): URL {
  const given = typeof url === 'function' ? url(to) : (url ?? builtIn);
  if (!URL.canParse(given, baseUrl)) throw invalid(`the url "${given}" must be absolute, or relative to a \`baseURL\``);
  const address = new URL(given, baseUrl);
  if (typeof url !== 'function' && to.invite !== null) address.hash = to.invite;
  if (url === undefined) {
    address.searchParams.set('signaling', to.signaling);
    if (to.server !== undefined) address.searchParams.set('server', to.server);
    if (voterPolicy !== undefined) address.searchParams.set('autopilot', JSON.stringify(voterPolicy));
    if (outbox) address.searchParams.set('outbox', '');
    if (earlyCommit !== undefined) address.searchParams.set('earlyCommit', String(earlyCommit));
    if (snapshotEntries !== undefined) address.searchParams.set('snapshotEntries', String(snapshotEntries));
  }
  return address;
}

export function isLocalhost({ hostname }: URL): boolean {
  return /^(localhost|127\.0\.0\.1|\[::1\])$|\.localhost$/.test(hostname);
}

/**
 * Returns a URL of the application on a member's origin.
 * @param name the member's subdomain of `localhost`, which no earlier cluster in this browser has used
 */
export function onSubdomain(url: URL, name: string): URL {
  const address = new URL(url);
  if (!isLocalhost(address)) {
    throw new Error(`${address.host} is not a localhost address: test it with { isolation: 'browser' }`);
  }
  // Browsers resolve `*.localhost` to loopback, and give each origin separate storage.
  address.hostname = `${name}.localhost`;
  return address;
}
