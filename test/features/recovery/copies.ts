/** Simulated laptops whose disks can be cloned and rolled back. Each is a browser with one tab, in virtual time. */
import { RaftError } from '../../../src/errors.ts';
import type { Host } from '../../../src/host/host.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import type { OpeningOptions } from '../../../src/host/opening-options.ts';
import type { GroupId, HostId } from '../../../src/ids.ts';
import type { LogEntry } from '../../../src/member/member-status.ts';
import { MemoryTables } from '../../../src/storage/memory-records.ts';
import { MemoryDatabase, MemoryStores } from '../../../src/storage/memory.ts';
import { TestBrowser } from '../../host/browser.ts';
import { hostId, keys, list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

/** Returns a copy of the current contents of a disk. */
export function cloneDisk({ groups, disks }: MemoryStores): MemoryStores {
  const copy = new MemoryStores();
  for (const [group, record] of groups) copy.groups.set(group, record);
  for (const [store, { records }] of disks) {
    const disk = new MemoryTables();
    copy.disks.set(store, disk);
    for (const [name, record] of records) disk.records.set(name, record);
  }
  return copy;
}

export class Laptop {
  readonly name: string;
  disk: MemoryStores;
  readonly #world: Laptops;
  readonly #owner: HostId;
  #host: Host | null = null;
  /** The host id of the latest page's links. */
  links: HostId | null = null;
  group: List | null = null;
  /**
   * The commands that `conflict` events on this laptop reported as lost. `retainedGroups` lists the groups that retain
   * them.
   */
  readonly lostCommands: string[] = [];
  readonly retainedGroups: GroupId[] = [];

  constructor(world: Laptops, owner: HostId, disk: MemoryStores = new MemoryStores()) {
    this.#world = world;
    this.#owner = owner;
    this.disk = disk;
    this.name = `laptop ${world.all.push(this)}`;
  }

  /** Opens a page and returns its host. */
  start(): Host {
    const browser = new TestBrowser(this.#world.tabs, this.#world.pages++);
    const database = new MemoryDatabase({ host: this.#owner, keys }, this.disk);
    this.links = browser.linkId(0);
    this.#host = browser.openOn(database);
    return this.#host;
  }

  async open(): Promise<List> {
    const host = this.start();
    const record = (await host.groups()).find(({ group }) => group === this.#world.id);
    if (record === undefined) throw new Error(`${this.name} has no member`);
    return this.show(await this.#world.tabs.opened(host.open(list, record, this.#world.options)));
  }

  show(group: List): List {
    this.group = group;
    group.on('conflict', (error) => {
      if (error.code !== 'COPIED') return;
      this.lostCommands.push(...(error.cause as LogEntry<string>[]).flatMap(({ command }) => command ?? []));
      this.retainedGroups.push(...group.status().conflicts);
    });
    return group;
  }

  /** Opens the separate group that retains the lost commands. */
  async openRetainedGroup(): Promise<List> {
    const record = (await this.#host?.groups())?.find(({ group }) => this.retainedGroups.includes(group));
    if (!record || !this.#host) throw new Error('nothing is kept');
    return this.#world.tabs.opened(this.#host.open(list, record));
  }

  close(): void {
    this.#host?.close();
    this.#host = this.group = null;
  }

  copy(): Laptop {
    return new Laptop(this.#world, this.#owner, cloneDisk(this.disk));
  }
}

export class Laptops {
  readonly tabs: Tabs = new Tabs();
  readonly all: Laptop[] = [];
  readonly options: OpeningOptions<unknown>;
  pages = 0;
  id: GroupId | null = null;

  constructor(options: OpeningOptions<unknown> = {}) {
    this.options = options;
  }

  /** Creates a group of `count` laptops and waits until all are voters. */
  async gather(count: number): Promise<Laptop[]> {
    const laptops = Array.from({ length: count }, (_, i) => new Laptop(this, hostId(i)));
    const [first, ...others] = laptops;
    if (first === undefined) throw new Error('no laptop');
    const group = first.show(await this.tabs.opened(first.start().create(list, signalingUrl, this.options)));
    this.id = group.id;
    for (const other of others)
      other.show(await this.tabs.opened(other.start().join(list, decodeInvite(group.invite), this.options)));
    const votes = ({ members }: List): number => members.list.filter(({ kind }) => kind === 'voter').length;
    await this.tabs.until(
      () => laptops.every((one) => one.group !== null && votes(one.group) === count),
      'all to vote',
    );
    return laptops;
  }

  /** Adds a new laptop, which joins with the invite of the given laptop. */
  async join({ group }: Laptop): Promise<Laptop> {
    const laptop = new Laptop(this, hostId(this.all.length));
    const invite = decodeInvite(group?.invite ?? '');
    laptop.show(await this.tabs.opened(laptop.start().join(list, invite, this.options)));
    await this.tabs.until(() => laptop.group?.status().phase === 'running', 'the newcomer');
    return laptop;
  }

  describe(): string {
    return this.all
      .map(({ name, group }) => {
        const { phase, noLeader, member } = group?.status() ?? {};
        return `${name} ${phase} ${member?.role} ${member?.id.slice(-4)} [${group?.state.join()}] ${noLeader ?? ''}`;
      })
      .join('; ');
  }

  /** Force-recovers `group`. Returns false if the recovery is refused. */
  async recover(group: List | null): Promise<boolean> {
    try {
      await this.tabs.outcome(
        group?.recover({ acceptDataLoss: true }) ?? Promise.reject(new Error('it is closed')),
        25,
      );
      return true;
    } catch (error) {
      if (error instanceof RaftError) return false;
      throw error;
    }
  }

  async pass(milliseconds: number): Promise<void> {
    const end = this.tabs.clock.now() + milliseconds;
    await this.tabs.until(() => this.tabs.clock.now() >= end, 'the time to pass', 25);
  }

  /** Proposes a command and returns whether it was acknowledged. */
  async propose({ group }: Laptop, command: string): Promise<boolean> {
    if (group === null) return false;
    try {
      await this.tabs.outcome(group.propose(command, { timeoutMs: 8000 }), 25);
      return true;
    } catch (error) {
      if (error instanceof RaftError) return false;
      throw error;
    }
  }
}
