/** Hosts in virtual time whose member runs a `Ledger`, and which can crash and restart. */
import type { Host } from '../../../src/host/host.ts';
import type { OpeningOptions } from '../../../src/host/opening-options.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import type { Group } from '../../../src/index.ts';
import { MemoryDatabase, MemoryStores } from '../../../src/storage/memory.ts';
import { cloneDisk } from '../recovery/copies.ts';
import { hostId, keys, signalingUrl, type Tabs } from '../../host/tabs.ts';
import { bytes, LedgerFile, type LedgerMachine, ledgerOn, text } from './ledger.ts';

export type LedgerGroup = Group<readonly string[], Uint8Array, Uint8Array>;

/** Options under which a snapshot is taken every 10 entries, and the log before it is discarded. */
export const shortLog: OpeningOptions<unknown> = {
  settings: {
    snapshots: { entries: 10, bytes: 1 << 20 },
    raft: { electionTicks: 20, heartbeatTicks: 4, trailingEntries: 0 },
  },
};

export const numbered = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, i) => `item ${from + i}`);

export class LedgerHost {
  readonly file: LedgerFile = new LedgerFile();
  machine: LedgerMachine = ledgerOn(this.file);
  identity: ConstructorParameters<typeof MemoryDatabase>[0];
  disk: MemoryStores = new MemoryStores();
  readonly #tabs: Tabs;
  readonly #options: OpeningOptions<unknown>;
  #host: Host | null = null;

  constructor(tabs: Tabs, number = 0, options: OpeningOptions<unknown> = {}) {
    this.#tabs = tabs;
    this.identity = { host: hostId(number), keys };
    this.#options = options;
  }

  start(): Host {
    this.#host?.close();
    const database = new MemoryDatabase(this.identity, this.disk);
    this.file.calls = [];
    return (this.#host = this.#tabs.hostOn(database, database.host, {}));
  }

  create(): Promise<LedgerGroup> {
    return this.#tabs.opened(this.start().create(this.machine, signalingUrl, this.#options));
  }

  join(invite: string): Promise<LedgerGroup> {
    return this.#tabs.opened(this.start().join(this.machine, decodeInvite(invite), this.#options));
  }

  /** Restarts the host, and opens its first group. */
  async reopen(): Promise<LedgerGroup> {
    const host = this.start();
    const [record] = await host.groups();
    if (record === undefined) throw new Error('the host has no group');
    return this.#tabs.opened(host.open(this.machine, record, this.#options));
  }

  /** Stops the host. Neither its store nor its database receives any of the writes of a clean shutdown. */
  crash(): void {
    const disk = cloneDisk(this.disk);
    const { contents } = this.file;
    this.#host?.close();
    this.#host = null;
    this.disk = disk;
    this.file.contents = contents;
  }

  /** Proposes items one by one, and returns the result of the last. */
  async add(group: LedgerGroup, ...items: readonly string[]): Promise<string> {
    let result = '';
    for (const item of items) result = text(await this.#tabs.outcome(group.propose(bytes(item))));
    return result;
  }
}

/** Opens a group on the hosts, and waits until all are members and an odd number of them vote. */
export async function gather(tabs: Tabs, [first, ...others]: readonly LedgerHost[]): Promise<LedgerGroup[]> {
  if (first === undefined) throw new Error('no host');
  const created = await first.create();
  const groups = [created];
  for (const host of others) groups.push(await host.join(created.invite));
  const isComplete = ({ members }: LedgerGroup): boolean =>
    members.list.filter(({ kind }) => kind === 'voter').length === groups.length;
  await tabs.until(() => groups.every(isComplete), 'all to vote');
  return groups;
}
