/** Neighbours who borrow tools from each other. Their pages run the real entry point in virtual time. */
import assert from 'node:assert/strict';
import type { Group, GroupId, GroupWatch, SyncOptions, UrlOptions, WatchedGroup } from '../../../../src/index.ts';
import { Dice } from '../../../../toolkit/world/dice.ts';
import { type Scheduler, SimProcess } from '../../../../toolkit/world/scheduler.ts';
import { PlainSignaling } from '../../../server-simulation/plain-signaling.ts';
import type { SimServer } from '../../../server-simulation/server.ts';
import { Network } from '../../../server-simulation/world/pipes.ts';
import { SimWebRtc } from '../../../server-simulation/world/webrtc.ts';
import { BrowserProfile } from '../browser-profile.ts';
import { hostingServer } from '../club/world.ts';
import type { PageBundle } from '../page-bundle.ts';
import { PageWindow } from '../page-window.ts';
import { Site } from '../site.ts';
import type * as page from './page.ts';

type Library = typeof page;
type Taken = readonly string[];
export type Shed = Group<Taken, string, null>;
type Options = UrlOptions<Taken, string, null>;

export interface StreetPlan {
  readonly seed: number;
  readonly hasRoles: boolean;
  readonly hasServer: boolean;
  readonly hasAccounts?: boolean;
}

export interface PageSettings extends Pick<Options, 'autopilot' | 'outbox'> {
  readonly version?: 1 | 2;
  /** Null for a page that calls no `trackSync`. */
  readonly sync?: SyncOptions<Taken, string, null> | null;
}

function take(taken: Taken, tool: string): { state: Taken; result: null } {
  if (taken.includes(tool)) throw new Error('Somebody has this tool.');
  return { state: [...taken, tool], result: null };
}

export class Page {
  readonly window: PageWindow;
  readonly #street: Street;
  readonly #settings: PageSettings;
  #loaded: { readonly library: Library; readonly options: Options } | undefined;
  #shed: Shed | undefined;
  #watch: GroupWatch | undefined;

  constructor(street: Street, profile: BrowserProfile, settings: PageSettings) {
    this.#street = street;
    this.#settings = { ...street.settings, ...settings };
    this.window = new PageWindow(profile, street.server, new SimProcess(street.scheduler, profile.computer), {});
  }

  get shed(): Shed {
    return this.#shed ?? assert.fail('the page has opened no group');
  }

  get list(): readonly WatchedGroup[] {
    return this.#watch?.getSnapshot() ?? [];
  }

  get waiting(): number {
    return this.list.reduce((sum, { waiting }) => sum + waiting, 0);
  }

  run<Result>(action: (library: Library, options: Options) => Result | Promise<Result>): Promise<Result> {
    const call = async (): Promise<Result> => {
      const { library, options } = (this.#loaded ??= this.#load());
      return action(library, options);
    };
    return new Promise((resolve) => this.window.process.later(() => resolve(call())));
  }

  #load(): { library: Library; options: Options } {
    const { pages, webRtc, plan, server } = this.#street;
    const { version = 1, sync: _sync, ...given } = this.#settings;
    const globals = this.window.globals({
      RTCPeerConnection: class {
        readonly close = (): void => undefined;
      },
      performance: { now: () => this.window.process.now(), getEntriesByType: () => [{ type: 'navigate' }] },
      CompressionStream,
      DecompressionStream,
      TextEncoder,
      TextDecoder,
    });
    const library = pages.load(globals, { simplePeer: webRtc.connectIn(this.window.process) });
    const rules = { name: 'shed', initial: [] as Taken, apply: take, ...(plan.hasRoles && { may: 'editor' }) };
    const define = library.defineMachine as (rules: object) => Options['machine'];
    const same = <Value>(value: Value): Value => value;
    const conversions = { migrate: same, migrateCommand: same };
    const machine =
      version === 1 ? define(rules) : define({ ...rules, version, previous: define(rules), ...conversions });
    const address = plan.hasServer ? { server: server.address } : { signaling: server.address };
    return { library, options: { machine, iceServers: [], ...address, ...given } };
  }

  async #show(open: (library: Library, options: Options) => Promise<Shed>): Promise<this> {
    const { sync = {} } = this.#settings;
    await this.run(async (library, options) => {
      this.#shed = await open(library, options);
      if (sync !== null) library.trackSync(this.#shed, { describe: String, ...sync });
    });
    return this;
  }

  create(): Promise<this> {
    return this.#show(({ createGroup }, options) => createGroup(options));
  }

  join(invite: string): Promise<this> {
    return this.#show(({ joinGroup }, options) => joinGroup({ ...options, invite }));
  }

  open(id?: GroupId): Promise<this> {
    return this.#show(({ openInApp }, options) => openInApp({ ...options, id }));
  }

  async submit(...tools: string[]): Promise<this> {
    await this.run(({ trackSync }) => tools.forEach((tool) => trackSync(this.shed).submit(tool)));
    await this.#street.sleep(500);
    return this;
  }

  /** Shows the list of groups. */
  async watch(): Promise<this> {
    await this.run(({ watchGroups }, options) => {
      this.#watch = watchGroups(options);
      this.#watch.subscribe(() => undefined);
    });
    await this.#street.until(() => this.#watch?.getSnapshot() !== null, 'the list');
    return this;
  }

  stopWatching(): Promise<void> {
    return this.run(() => this.#watch?.close());
  }

  notices(): Promise<string[]> {
    return this.run(({ trackSync }) =>
      trackSync(this.shed)
        .getSnapshot()
        .notices.flatMap(({ kind, quote }) => (quote === undefined ? [] : `${kind}: ${quote}`)),
    );
  }

  async close(): Promise<void> {
    await this.run(() => this.window.emit('pagehide', { persisted: false }));
    await this.#street.sleep(50);
    this.crash();
  }

  crash(): void {
    this.window.process.exit();
  }
}

export class Neighbour {
  readonly profile: BrowserProfile;
  /** When each visit began, and the most that have run at once. */
  readonly visits: { readonly startedAt: number[]; running: number; most: number } = {
    startedAt: [],
    running: 0,
    most: 0,
  };
  readonly #street: Street;

  constructor(street: Street, name: string) {
    this.profile = new BrowserProfile(name, name);
    this.profile.computer.latencyMs = 15;
    this.#street = street;
    const { locks } = this.profile;
    const of = locks.of.bind(locks);
    locks.of = (...tab) => this.#countingVisits(of(...tab));
  }

  #countingVisits(locks: LockManager): LockManager {
    const { visits } = this;
    const request = (name: string, options: LockOptions, granted: LockGrantedCallback<unknown>): Promise<unknown> =>
      locks.request(name, options, async (lock) => {
        if (lock === null || !name.endsWith('.borrowed')) return granted(lock);
        visits.startedAt.push(this.#street.scheduler.now);
        visits.most = Math.max(visits.most, ++visits.running);
        await granted(lock);
        return visits.running--;
      });
    return { request, query: () => locks.query() } as LockManager;
  }

  page(settings: PageSettings = {}): Page {
    return new Page(this.#street, this.profile, settings);
  }

  /** Makes changes without a network, and closes the page before the network returns. */
  async submitOffline(id: GroupId, tools: readonly string[], settings: PageSettings = {}): Promise<void> {
    const { computer } = this.profile;
    computer.offlineUntil = this.#street.scheduler.now + 15_000;
    const tab = await this.page(settings).open(id);
    await tab.submit(...tools);
    await tab.close();
    await this.#street.sleep(computer.offlineUntil - this.#street.scheduler.now);
  }
}

export class Street {
  readonly scheduler: Scheduler;
  readonly pages: PageBundle<Library>;
  readonly plan: StreetPlan;
  readonly server: SimServer | PlainSignaling;
  /** The backend, in a plan with accounts. */
  readonly site: Site | undefined;
  readonly webRtc: SimWebRtc;
  readonly ann: Neighbour;
  readonly ben: Neighbour;
  readonly eve: Neighbour;
  /** The defaults of all later pages. */
  settings: PageSettings = {};

  constructor(scheduler: Scheduler, pages: PageBundle<Library>, plan: StreetPlan) {
    const network = new Network(scheduler, new Dice(plan.seed, 1));
    this.scheduler = scheduler;
    this.pages = pages;
    this.plan = plan;
    this.site = plan.hasAccounts ? new Site(scheduler, new Dice(plan.seed, 2)) : undefined;
    this.server = this.site?.server ?? (plan.hasServer ? hostingServer(network) : new PlainSignaling(network));
    this.webRtc = new SimWebRtc(network);
    this.ann = new Neighbour(this, 'ann');
    this.ben = new Neighbour(this, 'ben');
    this.eve = new Neighbour(this, 'eve');
  }

  sleep(milliseconds: number): Promise<void> {
    return this.scheduler.sleep(milliseconds);
  }

  async until(holds: () => boolean | Promise<boolean>, what: string, withinMs = 10_000): Promise<void> {
    const deadline = this.scheduler.now + withinMs;
    while (!(await holds())) {
      assert.ok(this.scheduler.now < deadline, `no sign of ${what}`);
      await this.sleep(20);
    }
  }

  /** Returns Ann's page, which has created a group, and those of the others, who have joined it. */
  async meet(...others: Neighbour[]): Promise<[Page, ...Page[]]> {
    if ('untilServing' in this.server) await this.server.untilServing();
    const first = await this.ann.page().create();
    await first.submit('ladder');
    const pages: Page[] = [];
    for (const other of others) pages.push(await other.page().join(first.shed.invite));
    await this.sleep(6000);
    return [first, ...pages];
  }

  /** Returns Ann's page, alone in a group in which Ben's closed browser has unsent changes. */
  async benHasWaiting(tools: readonly string[] = ['drill'], settings: PageSettings = {}): Promise<Page> {
    const [ann, ben] = await this.meet(this.ben);
    await ben?.close();
    await this.ben.submitOffline(ann.shed.id, tools, settings);
    return ann;
  }
}
