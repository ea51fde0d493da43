/**
 * A guest list in virtual time. Its only voter is the organizer, and another browser has tabs with trackers. Their disk
 * is slow, so that a tab can crash before a transaction commits, or before it learns of that.
 */
import { pause } from '../../src/clock.ts';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { GroupId } from '../../src/ids.ts';
import { defineMachine, type ReducerMachine } from '../../src/machine/define/reducer.ts';
import type { KeptRow, KeptTable } from '../../src/storage/kept-table.ts';
import { MemoryDatabase, MemoryStores } from '../../src/storage/memory.ts';
import type { RecordTables } from '../../src/storage/record-tables.ts';
import type { SomeGroup, SomeOptions } from '../../src/sync/context.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import type { SyncNotice, SyncOptions, SyncTracker } from '../../src/sync/types.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { TestBrowser } from '../host/browser.ts';
import { hostId, keys, signalingUrl, Tabs } from '../host/tabs.ts';
import { KeptDatabase } from './kept-database.ts';
import { type VirtualPage, VirtualPages } from './virtual-page.ts';

interface Guests {
  readonly isOpen: boolean;
  readonly names: readonly string[];
}

type Rules = ReducerMachine<Guests, string, number>;
type GuestList = Group<Guests, string, number>;

const initial: Guests = { isOpen: true, names: [] };

/** A command is `open`, `close` or a name. Duplicates are accepted, so that a change that is sent twice shows. */
function apply(state: Guests, command: string): { state: Guests; result: number } {
  if (command === 'open' || command === 'close') return { state: { ...state, isOpen: command === 'open' }, result: 0 };
  if (!state.isOpen) throw new Error('the list is closed');
  return { state: { ...state, names: [...state.names, command] }, result: state.names.length + 1 };
}

export const firstRules: Rules = defineMachine({
  name: 'guests',
  initial,
  apply(state: Guests, command: string) {
    if (command.startsWith('dog')) throw new Error('no dogs');
    return apply(state, command);
  },
});

/** Admits dogs, which the first rules refuse, and robots, which they cannot even express. One can be the host. */
export const secondRules: Rules = defineMachine({
  name: 'guests',
  version: 2,
  initial,
  apply(state: Guests, command: string) {
    if (command.endsWith(' host') && state.names.includes(command)) throw new Error('there is a host');
    return apply(state, command);
  },
  previous: firstRules,
  migrate: (state) => state,
  migrateCommand: (command) => command,
  revertCommand: (command) => (command.startsWith('robot') ? undefined : command),
});

export interface TabOptions extends SyncOptions<Guests, string, number> {
  readonly rules?: Rules;
  readonly outbox?: boolean | undefined;
}

interface TabProcess {
  readonly number: number;
  readonly host: Host;
  readonly page: VirtualPage;
}

export interface TrackedTab extends TabProcess {
  readonly group: GuestList;
  readonly sync: SyncTracker<string>;
}

export class TrackedTabs {
  readonly time: Tabs;
  readonly pages: VirtualPages = new VirtualPages();
  readonly #stores = new MemoryStores();
  readonly database: KeptDatabase = new KeptDatabase({ host: hostId(1), keys }, this.#stores);
  readonly tabs: Set<TrackedTab> = new Set();
  /** What the pages have reported as uncaught. */
  readonly errors: unknown[] = [];
  organizer: GuestList;
  diskMs = 3;
  /** False imitates custom storage in the tabs that open later. */
  hasTable = true;
  readonly #browser: TestBrowser;

  private constructor(time: Tabs, organizer: GuestList) {
    this.time = time;
    this.organizer = organizer;
    this.#browser = new TestBrowser(time, 1);
  }

  static async start(seed = 1, commands: readonly string[] = ['open']): Promise<TrackedTabs> {
    const time = new Tabs(seed);
    time.durability = 'strict';
    time.delayMs = 10;
    const organizer = await time.opened(time.open(0).create(firstRules, signalingUrl, { autopilot: false }));
    for (const command of commands) await time.outcome(organizer.propose(command));
    return new TrackedTabs(time, organizer);
  }

  /** Reloads the organizer's page. With the second rules, a tracker can then upgrade the group. */
  async reloadOrganizer(rules: Rules = firstRules): Promise<void> {
    const invite = decodeInvite(this.organizer.invite);
    this.organizer.close();
    this.organizer = await this.time.opened(this.time.open(0).join(rules, invite, { autopilot: false }));
  }

  open(options: TabOptions = {}): Promise<TrackedTab> {
    const used = [...this.tabs].map((tab) => tab.number);
    let number = 0;
    while (used.includes(number)) number++;
    const page = this.pages.open(this.#newClock());
    const host = this.#browser.openOn(this.#connect(page.clock), number);
    return this.#track({ number, host, page }, options);
  }

  /** Opens a stopped group again, in the same page. */
  reopen(tab: TrackedTab, options: TabOptions = {}): Promise<TrackedTab> {
    this.tabs.delete(tab);
    return this.#track(tab, options);
  }

  /** Returns a tab's connection to the database. A request takes `diskMs` each way, and ends with the tab's clock. */
  #connect(clock: ProcessClock): MemoryDatabase {
    const { database, diskMs } = this;
    async function slowly<Value>(request: () => Promise<Value>): Promise<Value> {
      await pause(clock, diskMs);
      return request().finally(() => pause(clock, diskMs));
    }
    function records(store: GroupId): RecordTables {
      const tables = database.records(store);
      const commit = tables.commit.bind(tables);
      tables.commit = (changes, options) => slowly(() => commit(changes, options));
      return tables;
    }
    const kept: KeptTable = {
      read: (group) => slowly(() => database.kept.read(group)),
      write: (writes) => slowly(() => database.kept.write(writes)),
    };
    return Object.assign(new MemoryDatabase(database, this.#stores), { records }, this.hasTable ? { kept } : {});
  }

  #newClock(): ProcessClock {
    const clock = new ProcessClock(this.time.clock.queue);
    const defer = clock.defer.bind(clock);
    clock.defer = (callback) =>
      defer(() => {
        try {
          callback();
        } catch (error) {
          this.errors.push(error);
        }
      });
    return clock;
  }

  async #track({ number, host, page }: TabProcess, given: TabOptions): Promise<TrackedTab> {
    const { rules = firstRules, outbox, ...options } = given;
    const invite = decodeInvite(this.organizer.invite);
    const group = await this.time.outcome(host.join(rules, invite, { outbox, autopilot: false }));
    await this.time.outcome(group.control.whenLoaded(() => undefined));
    const sync = trackerOf(group as SomeGroup, { describe: String, ...options } as SomeOptions, page);
    const tab = { number, host, page, group, sync };
    this.tabs.add(tab);
    return tab;
  }

  crash(tab: TrackedTab): void {
    this.tabs.delete(tab);
    tab.page.crash();
    tab.host.close();
    const clock = this.#browser.tabs[tab.number];
    clock?.end();
    if (clock !== undefined) this.#browser.locks.gone(clock);
  }

  reload(tab: TrackedTab, options: TabOptions = {}): Promise<TrackedTab> {
    this.crash(tab);
    return this.open(options);
  }

  /** Proposes as the organizer, and waits until every tab has applied the command. */
  async organize(command: string): Promise<void> {
    const proposed = this.organizer.propose(command);
    await this.time.outcome(proposed);
    await this.time.outcome(Promise.all([...this.tabs].map(({ group }) => group.waitFor(proposed.index ?? 0))));
  }

  /** Submits names at the instant at which the organizer closes the list. */
  submitTooLate(tab: TrackedTab, ...names: string[]): void {
    void this.organizer.propose('close');
    for (const name of names) tab.sync.submit(name);
  }

  /** Waits until a tab lists exactly these kept changes, and their writes have ended. */
  async untilListed(tab: TrackedTab, ...quotes: string[]): Promise<void> {
    const holds = (): boolean =>
      listed(tab)
        .map(({ quote }) => quote)
        .join() === quotes.join();
    await this.time.until(holds, `the list ${quotes.join()}`);
    await this.time.pass(10 * this.diskMs);
  }

  untilSaved(...tabs: TrackedTab[]): Promise<void> {
    return this.time.until(() => tabs.every(({ sync }) => sync.getSnapshot().state === 'saved'), 'saved', 20);
  }

  async storedRows(): Promise<readonly KeptRow[]> {
    return (await this.database.kept.read(this.organizer.id)).rows;
  }
}

export const noticesOf = ({ sync }: TrackedTab, kind: string): SyncNotice[] =>
  sync.getSnapshot().notices.filter((notice) => notice.kind === kind);

/** The refused and waiting changes that a tab's user can act on. */
export const listed = ({ sync }: TrackedTab): SyncNotice[] =>
  sync.getSnapshot().notices.filter(({ kind, actions }) => ['refused', 'waiting'].includes(kind) && actions.length > 0);

export function press(notice: SyncNotice | undefined, label: string): Promise<string | undefined> {
  const action = notice?.actions.find((other) => other.label === label);
  if (action === undefined) throw new Error(`no button "${label}" in ${JSON.stringify(notice)}`);
  return action.run();
}
