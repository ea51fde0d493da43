/**
 * The WAN rig: a wide-area network on one Linux machine, with two Chromiums behind NATs, servers and coturn. No packet
 * leaves its network namespaces. Used by `npm run bench -- wan` and `e2e/wan.spec.ts`.
 */
import { writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import type { BrowserContext, Page } from 'playwright';
import { ensureUnrestrictedChromium, openBrowser } from '../chromium.ts';
import { shellQuoted } from '../loopback-launcher.ts';
import { at, bundle } from '../pages.ts';
import { Namespaces } from './namespaces.ts';
import { type ClientName, WanNetwork } from './network.ts';
import { missingRequirements } from './requirements.ts';
import { WanServers } from './servers.ts';

function cached<Key, Value>(cache: Map<Key, Value>, key: Key, create: () => Value): Value {
  const value = cache.get(key) ?? create();
  cache.set(key, value);
  return value;
}

/** Sets up a browser before its first page opens. */
type Prepare = (browser: BrowserContext) => Promise<void>;

export class WanRig {
  readonly network: WanNetwork;
  readonly servers: WanServers;
  readonly #namespaces: Namespaces;
  readonly #siteUrl: string;
  readonly #prepare: Prepare | undefined;
  readonly #browsers = new Map<ClientName, Promise<BrowserContext>>();
  readonly #bundles = new Map<string, Promise<void>>();

  private constructor(
    namespaces: Namespaces,
    network: WanNetwork,
    servers: WanServers,
    siteUrl: string,
    prepare?: Prepare,
  ) {
    this.#namespaces = namespaces;
    this.network = network;
    this.servers = servers;
    this.#siteUrl = siteUrl;
    this.#prepare = prepare;
  }

  /** @throws Error that names the missing requirements, if this machine cannot run the rig */
  static async open(prepare?: Prepare): Promise<WanRig> {
    const missing = missingRequirements();
    if (missing !== null) throw new Error(missing);
    const namespaces = new Namespaces();
    try {
      const network = await WanNetwork.create(namespaces);
      const servers = new WanServers(namespaces);
      const [siteUrl] = await Promise.all([servers.startWeb(), servers.startTurn()]);
      return new WanRig(namespaces, network, servers, siteUrl, prepare);
    } catch (error) {
      await namespaces.close();
      throw error;
    }
  }

  /**
   * Opens a tab in a client's browser, and resolves when its script has run.
   * @param entry the page's script, relative to the repository
   */
  async openPage(client: ClientName, entry: string): Promise<Page> {
    const name = basename(entry, '.ts');
    const outDir = relative(at(''), this.#namespaces.directory);
    const [browser] = await Promise.all([
      cached(this.#browsers, client, () => this.#launch(client)),
      cached(this.#bundles, entry, () => bundle({ entry, outDir, fileName: `${name}.js` })),
    ]);
    const page = await browser.newPage();
    await page.goto(this.#siteUrl + name, { timeout: 120_000 });
    return page;
  }

  /** Closes all tabs, and restores ordinary NATs and paths without delay, loss or bandwidth limits. */
  async reset(): Promise<void> {
    await this.network.setPaths({ roundTripMs: 0 });
    for (const [client, browser] of this.#browsers) {
      await this.network.setBandwidth(client, null);
      this.network.setNat(client, 'ordinary');
      // The browser's initial tab stays, because Chromium exits with its last tab.
      const [, ...pages] = (await browser).pages();
      await Promise.all(pages.map((page) => page.close()));
    }
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#browsers.values()].map(async (browser) => (await browser).close()));
    await this.#namespaces.close();
  }

  async #launch(client: ClientName): Promise<BrowserContext> {
    const { directory } = this.#namespaces;
    const launcher = join(directory, `${client}-chromium`);
    const command = ['env', `TMPDIR=${directory}`, 'ip', 'netns', 'exec', this.#namespaces.nameOf(client)];
    const quoted = [...command, ensureUnrestrictedChromium('full')].map(shellQuoted);
    writeFileSync(launcher, `#!/bin/sh\nexec ${quoted.join(' ')} "$@"\n`, { mode: 0o755 });
    const browser = await openBrowser(join(directory, `${client}-profile`), {
      launcher,
      more: [
        '--disable-gpu',
        '--no-proxy-server',
        `--ignore-certificate-errors-spki-list=${this.servers.publicKeyHash}`,
        // The rig has no DNS server, so lookups fail at once instead of timing out.
        '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 198.51.100.*, EXCLUDE *.local',
      ],
    });
    await this.#prepare?.(browser);
    return browser;
  }
}
