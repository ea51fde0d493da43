/** A hosted list with roles, whose pages run the real browser entry point of today's or the released code. */
import assert from 'node:assert/strict';
import type { PersonId } from '../../../src/ids.ts';
import type { FormDraft } from '../../../src/sync/drafts/form-types.ts';
import type { SyncTracker } from '../../../src/sync/types.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { type Scheduler, SimProcess } from '../../../toolkit/world/scheduler.ts';
import { type RecordedDatabase, restoreDatabases } from '../../released/recorded-databases.ts';
import { noSizeLimit } from '../../server-simulation/plan.ts';
import { Report } from '../../server-simulation/report.ts';
import { SimServer } from '../../server-simulation/server.ts';
import { Network } from '../../server-simulation/world/pipes.ts';
import { findTexts } from '../../storage/raw-search.ts';
import { BrowserProfile, type StoredItems } from '../random-users/browser-profile.ts';
import { type ListCommand, type ListGroup, listOf } from '../random-users/list.ts';
import type { PageBundle } from '../random-users/page-bundle.ts';
import { PageWindow } from '../random-users/page-window.ts';
import type * as page from './page.ts';
import { lenient } from '../../released/lenient.ts';

export type Build = 'today' | 'released';
export type Pages = Readonly<Record<Build, PageBundle<typeof page>>>;

export interface Tab {
  readonly browser: BrowserProfile;
  readonly group: ListGroup;
  readonly sync: SyncTracker<ListCommand, null>;
  readonly form: FormDraft<{ text: string }, ListCommand, null>;
  /** Runs `action` in an event of the page. */
  run<Result>(action: (library: typeof page) => Result | Promise<Result>): Promise<Result>;
  close(): Promise<void>;
}

interface RecordedBrowser {
  readonly databases: readonly RecordedDatabase[];
  readonly localStorage: StoredItems;
}

/** What a site has stored after all its pages have closed. */
export interface Scene {
  /** The virtual time of the recording. */
  readonly at: number;
  /** The keys of the server's disk, with their values in base64. */
  readonly server: Readonly<Record<string, string>>;
  readonly browsers: Readonly<Record<keyof Browsers, RecordedBrowser>>;
  readonly invite: string;
  /** The personal link that the story opens in Cy's browser. */
  readonly link: string;
  readonly ids: Readonly<Record<'ben' | 'cy', PersonId>>;
}

export type Browsers = Readonly<Record<'ann' | 'ben' | 'cy', BrowserProfile>>;

export class Site {
  readonly scheduler: Scheduler;
  readonly #server: SimServer;
  readonly #pages: Pages;

  constructor(scheduler: Scheduler, pages: Pages) {
    const backups = { backupEveryMs: 60_000, backupsKept: 1 };
    const plan = { ...backups, closeAfterMs: 10_000, forgetAfterMs: null, keepsVote: true, maxGroupBytes: noSizeLimit };
    this.scheduler = scheduler;
    this.#server = new SimServer(new Network(scheduler, new Dice(1, 1)), plan, new Report(() => scheduler.now));
    this.#pages = pages;
  }

  browser(name: string): BrowserProfile {
    return new BrowserProfile(name, '');
  }

  /** Continues a recorded scene. Call it before the first page opens. */
  async restore({ at, server, browsers }: Scene): Promise<Browsers> {
    const puts = Object.entries(server).map(([key, value]) => ({
      type: 'put' as const,
      key,
      value: new Uint8Array(Buffer.from(value, 'base64')),
    }));
    await this.#server.disk.open(this.scheduler.director).batch(puts, { sync: true });
    await this.scheduler.sleep(at);
    const restored = async (name: keyof Browsers): Promise<BrowserProfile> => {
      const browser = this.browser(name);
      Object.assign(browser.localStorage, browsers[name].localStorage);
      await restoreDatabases(JSON.stringify(browsers[name].databases), browser.indexedDB);
      return browser;
    };
    return { ann: await restored('ann'), ben: await restored('ben'), cy: await restored('cy') };
  }

  /** Loads a page that opens `invite`, or else creates the group. Its user confirms every question. */
  async open(browser: BrowserProfile, invite?: string, build: Build = 'today'): Promise<Tab> {
    await this.#server.untilServing();
    const process = new SimProcess(this.scheduler, browser.computer);
    const window = new PageWindow(browser, this.#server, process, {});
    const globals = window.globals({ CompressionStream, DecompressionStream, TextEncoder, TextDecoder });
    let loaded: typeof page | undefined;
    const run: Tab['run'] = (action) => {
      const call = async (): Promise<Awaited<ReturnType<typeof action>>> =>
        await action((loaded ??= this.#pages[build].load(globals)));
      return new Promise((resolve, reject) => process.later(() => void call().then(resolve, reject)));
    };
    const close = async (): Promise<void> => {
      await run(() => window.emit('pagehide', { persisted: false }));
      process.exit();
    };
    return run(async (library) => {
      const list = lenient(listOf(library.defineMachine));
      const options = { machine: list, server: this.#server.address, outbox: true };
      const group = await (invite === undefined
        ? library.createGroup(options)
        : library.joinGroup({ ...options, invite, confirmLink: () => true }));
      const sync = library.trackSync(group, { describe: (command) => (command.op === 'add' ? command.text : '') });
      const form = library.formDraft(group, 'entry', { initial: { text: '' } });
      sync.subscribe(() => undefined);
      form.subscribe(() => undefined);
      return { browser, group, sync, form, run, close };
    });
  }

  /** Like `open`, but lets the page restore its drafts and send its outbox. */
  async visit(browser: BrowserProfile, invite?: string, build?: Build): Promise<Tab> {
    const tab = await this.open(browser, invite, build);
    await this.scheduler.sleep(8000);
    return tab;
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    assert(await this.scheduler.until(holds, 60_000), what);
  }

  async stores(browser: BrowserProfile, text: string): Promise<boolean> {
    return findTexts(await browser.rows(), [text]).length > 0;
  }
}
