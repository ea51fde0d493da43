/** A server with accounts and Ann's browser in virtual time, for the tests of erasures across rollbacks. */
import { storedDraftsIn } from '../../../src/browser/stored-drafts.ts';
import { featuresWith } from '../../../src/features/feature-set.ts';
import { createHistory } from '../../../src/features/history/history-feature.ts';
import { optionalCode } from '../../../src/features/index.ts';
import { enterRoom } from '../../../src/features/rooms/enter-room.ts';
import { openByAccount } from '../../../src/features/server-client/account-room.ts';
import type { Group } from '../../../src/group/group.ts';
import { Host, type HostDeps } from '../../../src/host/host.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import type { SomeGroup } from '../../../src/sync/context.ts';
import { textsOf } from '../../../src/sync/english-texts.ts';
import { trackerOf } from '../../../src/sync/tracker.ts';
import type { SyncNotice, SyncTracker } from '../../../src/sync/types.ts';
import { StoredHistory, virtualHistory } from '../../../toolkit/testing/virtual/virtual-history.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import type { ProcessClock } from '../../../toolkit/world/process-clock.ts';
import { Scheduler, type SimProcess } from '../../../toolkit/world/scheduler.ts';
import { Browser } from '../browser.ts';
import { Report } from '../report.ts';
import { SimServer } from '../server.ts';
import { useGlobals } from '../world/globals.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { findTexts } from '../../storage/raw-search.ts';
import { KeptDatabase } from '../../sync/kept-database.ts';
import { type VirtualPage, VirtualPages } from '../../sync/virtual-page.ts';

/** A note that starts with `-` removes an item, and one that starts with `bad` is refused. */
const rules = {
  name: 'list',
  may: 'editor' as const,
  initial: [] as string[],
  apply(items: string[], note: string) {
    if (note.startsWith('bad')) throw new Error('a bad note');
    return {
      state: note.startsWith('-') ? items.filter((it) => it !== note.slice(1)) : [...items, note],
      result: null,
    };
  },
};

export const list: MachineDefinition<string[], string, null> = defineMachine(rules);

/** The next version of `list`. An upgrade to it halts the tabs that run `list`. */
const nextList: typeof list = defineMachine({
  ...rules,
  version: 2,
  previous: list,
  migrate: (items: unknown) => items as string[],
});

const features = featuresWith({ ...optionalCode, history: () => Promise.resolve({ createHistory }) });

class PagesBrowser extends Browser {
  readonly pages: VirtualPages = new VirtualPages();
  readonly #histories = new Map<GroupId, StoredHistory>();
  /** Runs before each deletion of a group or store. It can throw, or end the tab. */
  beforeRemoval: ((id: GroupId) => Promise<void>) | undefined;
  isProcess = false;

  historyOf(group: GroupId): StoredHistory {
    const history = this.#histories.get(group) ?? new StoredHistory();
    this.#histories.set(group, history);
    return history;
  }

  override openDatabase(): KeptDatabase {
    const database = new KeptDatabase(this.identity, this.stores);
    const removeGroup = database.removeGroup.bind(database);
    return Object.assign(database, {
      history: (group: GroupId) => virtualHistory(this.historyOf(group), () => 'working'),
      removeGroup: async (group: GroupId) => {
        await this.beforeRemoval?.(group);
        return removeGroup(group);
      },
    });
  }

  protected override createHost({ shared, ...deps }: HostDeps): Host {
    const { stored } = this.pages;
    const storedDrafts = storedDraftsIn({
      set: (key, value) => Boolean(stored.set(key, value)),
      keys: () => [...stored.keys()],
      get: (key) => stored.get(key) ?? null,
      delete: (key) => void stored.delete(key),
    });
    return new Host({ ...deps, ...(!this.isProcess && shared && { shared }), features, storedDrafts });
  }
}

export interface Tab {
  readonly host: Host;
  readonly group: Group<string[], string, null>;
  readonly sync: SyncTracker<unknown> | null;
  readonly process: SimProcess;
  readonly page: VirtualPage;
}

export interface TabOptions {
  readonly isTracked?: boolean;
  readonly history?: boolean;
  readonly outbox?: boolean;
}

export class ErasureWorld {
  readonly scheduler: Scheduler;
  readonly server: SimServer;
  readonly browser: PagesBrowser;
  readonly id: GroupId;
  /** The code of the backend, and of the tabs that open next. */
  machine: typeof list = list;

  constructor(scheduler: Scheduler, server: SimServer, browser: PagesBrowser, id: GroupId) {
    this.scheduler = scheduler;
    this.server = server;
    this.browser = browser;
    this.id = id;
  }

  settle(): Promise<void> {
    return this.scheduler.sleep(4000);
  }

  in<Value>({ process }: Pick<Tab, 'process'>, action: () => Value | Promise<Value>): Promise<Value> {
    return new Promise((resolve, reject) => process.later(() => void (async () => action())().then(resolve, reject)));
  }

  /** Opens the list in a new tab. If the group has been recovered meanwhile, loads the page again. */
  async open(options: TabOptions = {}): Promise<Tab> {
    const { isTracked = true, history = true, outbox = true } = options;
    const process = this.browser.newTab();
    const page = this.browser.pages.open(process as unknown as ProcessClock);
    const tab = await this.in({ process }, async (): Promise<Tab | null> => {
      const host = await this.browser.openHost(process);
      const given = {
        machine: this.machine,
        outbox,
        history,
        server: this.server.addressOf('list'),
        token: () => 'ann',
      };
      const opening = enterRoom(
        given,
        (use) => use(host),
        () => Promise.resolve(openByAccount),
      );
      const group = await opening.catch((error: unknown) => {
        if ((error as { code?: unknown }).code !== 'RECOVERED') throw error;
      });
      if (group === undefined) return null;
      const drafts = { command: ({ text }: { text: string }) => text };
      const sync = isTracked ? trackerOf(group as unknown as SomeGroup, { describe: String, drafts }, page) : null;
      return { host, group, sync, process, page };
    });
    await this.settle();
    if (tab?.group.status().stopped === null) return tab;
    this.crash({ process, page });
    return this.open(options);
  }

  async close(tab: Tab): Promise<void> {
    await this.in(tab, () => tab.host.close());
    await this.scheduler.sleep(100);
    this.crash(tab);
  }

  crash({ process, page }: Pick<Tab, 'process' | 'page'>): void {
    Object.assign(page.clock, { end: () => process.exit() });
    page.crash();
  }

  /** Opens the list, runs `act`, and closes the tab again. */
  async visit<Value>(act?: (tab: Tab) => Value | Promise<Value>, options?: TabOptions): Promise<Value | undefined> {
    const tab = await this.open(options);
    const value = await act?.(tab);
    await this.settle();
    await this.close(tab);
    return value;
  }

  /** Leaves an item `saved NAME`, a kept change `bad NAME` and a draft `draft NAME`. */
  async work(tab: Tab, name: string): Promise<void> {
    await this.in(tab, () => tab.group.propose(`saved ${name}`));
    await this.in(tab, () => tab.group.propose(`bad ${name}`).catch(() => undefined));
    await this.in(tab, () => tab.sync?.draft(name).type(`draft ${name}`));
    await this.settle();
  }

  /** Adds commands that change nothing. */
  raiseIndex(count: number): Promise<void> {
    return inBackend(this, async (group) => {
      for (let i = 0; i < count; i++) await group.propose('-nothing');
    });
  }

  /** @param before the name of a `work` whose item is removed first, or the least index of the erasure */
  async erase(user: string, before: string | number = 0): Promise<void> {
    await inBackend(this, async (group) => {
      if (typeof before === 'string') await group.propose(`-saved ${before}`);
      else while ((await group.read()).index < before - 1) await group.propose('-nothing');
      await group.users.erase(user);
    });
    await this.settle();
  }

  async upgrade(): Promise<void> {
    this.machine = nextList;
    await inBackend(this, (group) => group.upgrade());
    await this.settle();
  }

  /** The index of the last erasure that the browser has seen. */
  async erasedAt(): Promise<number> {
    return (await this.browser.openDatabase().group(this.id))?.erasure?.seen.indexes.at(-1) ?? 0;
  }

  /** Waits for a backup of the current state, and returns its path. */
  async backup(): Promise<string> {
    await this.raiseIndex(1);
    await this.scheduler.sleep(6000);
    const files = this.server.files.find(new RegExp(`^${this.id}\\..*\\.flotilla$`));
    return files.toSorted((one, other) => one.createdAt - other.createdAt).at(-1)?.path ?? '';
  }

  async rollBack(path: string): Promise<void> {
    const result = await serving(this.server).command((operations) => operations.restore({ path }));
    if (result instanceof Error) throw result;
    await this.settle();
  }

  erasureNotice({ sync }: Tab): SyncNotice | undefined {
    return sync?.getSnapshot().notices.find(({ text }) => text === textsOf({}).erased);
  }

  async copies(): Promise<GroupRecord[]> {
    const records = await this.browser.openDatabase().groups();
    return records.filter(({ origin }) => origin !== undefined);
  }

  /** Returns the places that have the texts of `work`. The log of the member itself is not among them. */
  async placesOf(name: string): Promise<string[]> {
    const database = this.browser.openDatabase();
    const { rows } = await database.kept.read(this.id);
    const copies = (await this.copies()).map(({ group }) => this.browser.stores.disks.get(group));
    const places = {
      copy: [copies, `saved ${name}`],
      draft: [[...this.browser.pages.stored], `draft ${name}`],
      history: [[...this.browser.historyOf(this.id).states.values()], `saved ${name}`],
      kept: [rows, `bad ${name}`],
    } as const;
    const has = ([value, text]: readonly [unknown, string]): boolean => findTexts([['', value]], [text]).length > 0;
    return Object.entries(places).flatMap(([place, search]) => (has(search) ? [place] : []));
  }

  /** Removes what releases up to 0.9.0 did not store: the mark, and the generation in each stamp. */
  async asIfReleased(): Promise<void> {
    const database = this.browser.openDatabase();
    const { pages } = this.browser;
    const history = this.browser.historyOf(this.id);
    const unstamped = <Item extends object>(item: Item): Item => ({ ...item, recoveries: undefined });
    await database.updateGroup(this.id, { erasure: undefined } as never);
    const { rows } = await database.kept.read(this.id);
    await database.kept.write(rows.map((row) => ({ group: this.id, put: unstamped(row) })));
    for (const [at, state] of history.states) history.states.set(at, { ...state, record: unstamped(state.record) });
    for (const [key, json] of pages.stored) {
      if (key.startsWith('draft ')) pages.stored.set(key, JSON.stringify(unstamped(JSON.parse(json) as object)));
    }
  }
}

function serving({ serving: process }: SimServer): NonNullable<SimServer['serving']> {
  if (!process) throw new Error('the server is down');
  return process;
}

type BackendGroup = Pick<Group<string[], string, null>, 'id' | 'propose' | 'read' | 'upgrade'> & {
  readonly users: { erase(user: string): Promise<unknown> };
};

async function inBackend<Value>(
  { server, machine }: Pick<ErasureWorld, 'server' | 'machine'>,
  act: (group: BackendGroup) => Value | Promise<Value>,
): Promise<Value> {
  const result = await serving(server).request(async (backend) => {
    await using group = await backend.open({ name: 'list', machine });
    return await act(group);
  });
  if (result instanceof Error) throw result;
  return result;
}

/** Resolves with the failure, or null. It replaces the thread's timers, so call it in a worker. */
export async function play(act: (world: ErasureWorld) => Promise<void>): Promise<string | null> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(1, 0));
  const network = new Network(scheduler, new Dice(1, 1));
  const plan = {
    closeAfterMs: 10_000,
    forgetAfterMs: null,
    backupEveryMs: 2500,
    backupsKept: 100,
    keepsVote: true,
    maxGroupBytes: 2 ** 40,
  };
  const server = new SimServer(network, plan, new Report(() => scheduler.now));
  const authorize = ({ headers }: Request) => (headers.has('authorization') ? { user: 'ann', role: 'editor' } : true);
  const links = new Proxy({}, { get: () => () => undefined });
  server.accounts = { authorize, links, succeeded: () => undefined } as unknown as SimServer['accounts'];
  const run = async (): Promise<null> => {
    await server.untilServing();
    const browser = new PagesBrowser('ann', await makeIdentity(), server, new SimWebRtc(network), false);
    await act(new ErasureWorld(scheduler, server, browser, await inBackend({ server, machine: list }, ({ id }) => id)));
    return null;
  };
  const outcomes: (string | null)[] = [];
  void run()
    .catch((error: unknown) => (error instanceof Error ? String(error.stack) : String(error)))
    .then((outcome) => outcomes.push(outcome));
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 900_000);
  const [outcome = 'the scenario did not end'] = outcomes;
  return outcome;
}
