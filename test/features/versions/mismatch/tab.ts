/** One page with a list of texts, an outbox and a sync status. */
import assert from 'node:assert/strict';
import type { Cause } from '../../../../src/group/cause.ts';
import type { Group } from '../../../../src/group/group.ts';
import type { SyncTracker } from '../../../../src/sync/types.ts';
import { type Scheduler, SimProcess } from '../../../../toolkit/world/scheduler.ts';
import { unsealed } from '../../../released/unsealed.ts';
import type { PlainSignaling } from '../../../server-simulation/plain-signaling.ts';
import { SimServer } from '../../../server-simulation/server.ts';
import type { SimWebRtc } from '../../../server-simulation/world/webrtc.ts';
import type { BrowserProfile } from '../../../sync/random-users/browser-profile.ts';
import type { PageBundle } from '../../../sync/random-users/page-bundle.ts';
import { PageWindow } from '../../../sync/random-users/page-window.ts';
import { wordsOf } from '../../../sync/random-users/tab.ts';
import type * as page from './page.ts';

/**
 * `future` is today's code two wire versions later, which refuses today's. `past` is today's code with a version that
 * today's refuses. Unlike rc.2, it can tell its user.
 */
export type Build = 'today' | 'rc.2' | 'future' | 'past';
export type Pages = Readonly<Record<Build, PageBundle<typeof page>>>;

/** What a tab needs of its site. */
export interface TabSite {
  readonly scheduler: Scheduler;
  readonly pages: Pages;
  readonly hasRoles: boolean;
  readonly isShared: boolean;
  readonly webRtc: SimWebRtc;
  readonly server: PlainSignaling | SimServer;
  readonly otherBuild: string | false;
  load(build: Build, visit: Visit, browser: BrowserProfile): Tab;
}

type List = Group<string[], string, null>;

/** Without an invite and a room, the page creates a group. */
export interface Visit {
  readonly invite?: string;
  readonly room?: string;
  readonly lacksWebRtc?: boolean;
}

export class Tab {
  readonly browser: BrowserProfile;
  readonly process: SimProcess;
  /** Everything that the page has shown. */
  readonly shown: Set<string> = new Set();
  updateChecks = 0;
  reloads = 0;
  readonly #site: TabSite;
  readonly #visit: Visit;
  readonly #window: PageWindow;
  #open: { readonly group: List; readonly sync: SyncTracker<string, null> } | null = null;
  #waiting: { readonly reason: string; readonly cause?: Cause } = { reason: '' };

  constructor(site: TabSite, build: Build, visit: Visit, browser: BrowserProfile) {
    this.#site = site;
    this.#visit = visit;
    this.browser = browser;
    this.process = new SimProcess(site.scheduler, browser.computer);
    this.#window = new PageWindow(browser, site.server, this.process, {});
    const webRtc = { simplePeer: site.webRtc.connectIn(this.process) };
    this.process.later(() => void this.#openGroup(site.pages[build].load(this.#globals(), webRtc)));
  }

  #globals(): object {
    class Connection {
      readonly close = (): void => undefined;
    }
    return this.#window.globals({
      location: Object.assign(new URL('https://app.example.org/'), { reload: () => this.reloads++ }),
      RTCPeerConnection: this.#visit.lacksWebRtc === true ? undefined : Connection,
      CompressionStream,
      DecompressionStream,
      TextEncoder,
      TextDecoder,
    });
  }

  async #openGroup(library: typeof page): Promise<void> {
    const { server, hasRoles, isShared } = this.#site;
    const { invite, room } = this.#visit;
    const apply = (state: string[], text: string) => ({ state: [...state, text], result: null });
    const rules = { name: 'texts', initial: [] as string[], apply };
    const machine = hasRoles ? library.defineMachine({ ...rules, may: 'editor' }) : library.defineMachine(rules);
    const address = server instanceof SimServer ? { server: server.address } : { signaling: server.address };
    const options = { ...address, machine: isShared ? unsealed(machine) : machine, outbox: true, iceServers: [] };
    const waiting = ({ reason }: { readonly reason: string }, cause: Cause): void => {
      this.#waiting = { reason, cause };
      this.shown.add(reason);
    };
    let group: List;
    if (invite !== undefined) group = await library.joinGroup({ ...options, invite, waiting });
    else if (room !== undefined) group = await library.openRoom({ ...options, name: room, create: true, waiting });
    else group = await library.createGroup(options);
    const checkForUpdate = (): Promise<string | false> => {
      this.updateChecks++;
      return Promise.resolve(this.#site.otherBuild);
    };
    const sync = library.trackSync(group, { checkForUpdate });
    this.#open = { group, sync };
    sync.subscribe(() => this.shown.add(this.words));
  }

  get isOpen(): boolean {
    return this.#open !== null;
  }

  get group(): List {
    return this.#open?.group ?? assert.fail(`the group is not open: ${this.words}`);
  }

  get texts(): string {
    return this.group.state.join();
  }

  get state(): string | undefined {
    return this.#open?.sync.getSnapshot().state;
  }

  /** The sync status with its buttons, or why the page is still opening. */
  get words(): string {
    return this.#open?.sync.getSnapshot().notices.map(wordsOf).join(' | ') ?? this.#waiting.reason;
  }

  /** The reason of a `version-mismatch`, or else the kind of the cause. */
  get cause(): string | undefined {
    const cause = this.#open === null ? this.#waiting.cause : this.group.status().cause;
    return cause?.kind === 'version-mismatch' ? cause.reason : cause?.kind;
  }

  shows(pattern: RegExp): boolean {
    return pattern.test(this.words);
  }

  hasShown(pattern: RegExp): boolean {
    return [...this.shown].some((words) => pattern.test(words));
  }

  /** Runs `action` in an event of the page. */
  run<Result>(action: (group: List) => Result | Promise<Result>): Promise<Result> {
    return new Promise((resolve) => this.process.later(() => resolve(action(this.group))));
  }

  /** Resolves when the text is committed. */
  async add(text: string): Promise<void> {
    await this.run((group) => group.propose(text));
  }

  /** Resolves when the text has had time to reach the outbox. */
  async submit(text: string): Promise<void> {
    await this.run(() => this.#open?.sync.submit(text));
    await this.#site.scheduler.sleep(500);
  }

  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.process.later(() => {
        this.#window.emit('pagehide', { persisted: false });
        resolve();
      });
    });
    this.process.exit();
  }

  /** Ends the page without a handover, so that its member keeps its vote, and opens its group with `build`. */
  restart(build: Build): Tab {
    const visit = this.isOpen && this.#visit.room === undefined ? { invite: this.group.invite } : {};
    this.process.exit();
    return this.#site.load(build, { ...this.#visit, ...visit }, this.browser);
  }
}
