/**
 * A simulated user's laptop: a disk that can be cloned and restored, and a page that is opened repeatedly. Errors that
 * the page reports are passed to the `Year` as notices that the user has seen.
 */
import { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { Host } from '../../../src/host/host.ts';
import { resolveRoom } from '../../../src/features/rooms/resolve-room.ts';
import type { RoomKey } from '../../../src/identity/group-room.ts';
import type { GroupId, HostId } from '../../../src/ids.ts';
import { defaultMemberOptions, type MemberOptions } from '../../../src/member/member-options.ts';
import type { LogEntry } from '../../../src/member/member-status.ts';
import type { Connector } from '../../../src/transport/transport.ts';
import type { MemoryDisk } from '../../world/memory-disk.ts';
import type { VirtualClock } from '../../world/virtual-clock.ts';
import type { Fault } from '../../testing/cluster.ts';
import type { VirtualNetwork } from '../../testing/virtual/network.ts';
import { copyOf, VirtualDatabase, VirtualStores } from '../../testing/virtual/virtual-database.ts';
import { VirtualLocks } from '../../testing/virtual/virtual-locks.ts';
import { VirtualMember } from '../../testing/virtual/virtual-member.ts';
import type { Build, Notes } from './builds.ts';

const signaling = 'ws://signaling.example';

/** How a page joins the group: by room name, or by invite. */
export type JoinMethod = 'room' | 'invite';

export interface Surroundings {
  readonly clock: VirtualClock;
  readonly network: VirtualNetwork;
  readonly keys: CryptoKeyPair;
  readonly room: RoomKey;
  /** The id of the only group that should exist; null until it is created. */
  readonly group: GroupId | null;
  readonly invite: string | null;
  /** The most recently deployed build. */
  readonly build: Build;
  readonly newHost: () => HostId;
  readonly fillRandom: (bytes: Uint8Array) => void;
  /** Called when a page reports an error to its user. `missing` lists the commands that the error reports as lost. */
  readonly reportError: (laptop: Laptop, error: RaftError, missing: Iterable<string>) => void;
}

/** Matches a command. Commands are wrapped in angle brackets, so that they can be found in raw bytes. */
const written = /<[^<>]*>/g;

/**
 * Returns a laptop's member options. Logs are short, so that each disk takes many snapshots at different indexes. Ticks
 * are twice as long and half as many, which is cheaper to simulate.
 */
function settingsOf(laptop: number): Partial<MemberOptions> {
  const { tickMs, raft } = defaultMemberOptions;
  return {
    tickMs: 2 * tickMs,
    snapshots: { entries: 20 + 7 * (laptop % 5), bytes: 100_000 },
    raft: { ...raft, electionTicks: 10, heartbeatTicks: 2, trailingEntries: 10 },
  };
}

/** The time after which the signaling server and peers notice a crashed page, in milliseconds. */
const forgottenMs = 20_000;

export class Laptop {
  readonly name: string;
  /** How the user returns to the group: by room name, or by invite. */
  readonly door: JoinMethod;
  readonly owner: HostId;
  disk: VirtualStores;
  backup: VirtualStores | null = null;
  group: Group<Notes, string, number> | null = null;
  /** The build that the page was loaded with. */
  build: Build | null = null;
  readonly #world: Surroundings;
  readonly #number: number;
  #page: VirtualMember<Notes, string, number>;
  #host: Host | null = null;
  #connector: Connector | null = null;
  #opening: Promise<void> | null = null;
  #sleep: Fault | null = null;
  /** Whether the room name resolved to two groups, so that the next open must name the wanted group. */
  #mustChoose = false;

  constructor(
    world: Surroundings,
    number: number,
    door: JoinMethod,
    owner: HostId = world.newHost(),
    disk: VirtualStores = new VirtualStores(),
  ) {
    this.#world = world;
    this.#number = number;
    this.name = `laptop ${number}`;
    this.door = door;
    this.owner = owner;
    this.disk = disk;
    this.#page = this.#newPage();
  }

  /** Whether the page has opened the group and is not suspended. */
  get isHere(): boolean {
    return this.group !== null && this.#sleep === null;
  }

  get isAsleep(): boolean {
    return this.#sleep !== null;
  }

  /** Whether the page's status reports that it is running, has a quorum, and has not halted. */
  get isWell(): boolean {
    const { phase, quorum, member } = this.group?.status() ?? {};
    return phase === 'running' && quorum?.reached === true && member?.outgrown === null;
  }

  /** Whether the page is open, including while it is still opening the group. */
  get isOpen(): boolean {
    return this.group !== null || this.#opening !== null;
  }

  answersAt(links: HostId): boolean {
    return this.#page.host === links && this.#page.isAnswering;
  }

  #newPage(): VirtualMember<Notes, string, number> {
    const { clock, network, keys, fillRandom, newHost } = this.#world;
    const { owner, disk } = this;
    return new VirtualMember<Notes, string, number>({
      name: this.name,
      clock,
      // `Year` advances the clock itself.
      time: { during: (promise) => promise, stopped: (promise) => promise },
      connector: (links) => (received) => (this.#connector = network.connector(links)(received)),
      fillRandom,
      newDatabase: () => new VirtualDatabase({ host: owner, keys }, disk),
      tab: { links: newHost(), locks: new VirtualLocks(clock) },
      crashed: (links) => {
        network.dropFrames(links);
      },
      enter: (host) => this.#enter(host),
      inflict: async (name, begin) => {
        const undo = await begin();
        return { name, undo: async () => undo() };
      },
      disconnect: () => Promise.resolve(() => undefined),
    });
  }

  #enter(host: Host): Promise<Group<Notes, string, number>> {
    const { build, group: wanted, invite, room } = this.#world;
    this.#host = host;
    const settings = settingsOf(this.#number);
    this.build = build;
    return this.door === 'room' || invite === null
      ? resolveRoom(host, build, room, { signaling, wanted: this.#mustChoose ? wanted : null }, { settings })
      : host.join(build, invite, { settings });
  }

  open(): void {
    if (this.isOpen) return;
    this.#opening = this.#page
      .reopen()
      .then(
        () => {
          this.#show(this.#page.group);
        },
        async (error: unknown) => {
          this.#host?.close();
          await this.#page.close();
          if (!(error instanceof RaftError)) throw error;
          this.#mustChoose = error.code === 'ROOM_CONFLICT';
          if (error.code !== 'CLOSED') this.#world.reportError(this, error, []);
        },
      )
      .finally(() => (this.#opening = null));
  }

  #show(group: Group<Notes, string, number>): void {
    this.group = group;
    const hear = (error: RaftError): void => {
      const kept = error.code === 'COPIED' ? group.status().conflicts : [];
      const lost = (error.code === 'RECOVERED' ? (error.cause ?? []) : []) as LogEntry<string>[];
      const missing = [...commandsOn(this.disk, kept), ...lost.flatMap(({ command }) => command ?? [])];
      this.#world.reportError(this, error, missing);
    };
    group.on('conflict', hear);
    group.on('stopped', hear);
    group.on('outgrown', hear);
  }

  /** Closes or crashes the page. Resolves when it has ended, which takes time if it was still opening the group. */
  async end(how: 'close' | 'crash' = 'close'): Promise<void> {
    await this.wake();
    const opening = this.#opening;
    if (opening === null) await this.#page[how]();
    else this.#host?.close();
    await opening;
    await this.#page.close();
    this.group = null;
    const connector = this.#connector;
    if (how === 'crash') this.#world.clock.after(forgottenMs, () => connector?.close());
  }

  /** Crashes the page's process, even while it is opening the group. */
  async kill(): Promise<void> {
    await this.#page.crash();
  }

  /** Suspends the laptop, which freezes its page. */
  async sleep(): Promise<void> {
    this.#sleep ??= await this.#page.freeze();
  }

  async wake(): Promise<void> {
    const sleep = this.#sleep;
    this.#sleep = null;
    await sleep?.undo();
  }

  /** Clones the browser profile to a new laptop. */
  copyTo(number: number): Laptop {
    return new Laptop(this.#world, number, this.door, this.owner, copyOf(this.disk));
  }

  /** Rolls the disk back to a backup. The page must be closed. */
  restore(backup: VirtualStores): void {
    this.disk = copyOf(backup);
    this.#page = this.#newPage();
  }

  describe(): string {
    if (this.group === null) return `${this.name}: ${this.isOpen ? 'is opening the group' : 'closed'}`;
    const { phase, member, noLeader, stopped, link } = this.group.status();
    const { commands, sum } = this.group.state;
    const code = member.outgrown?.code ?? stopped?.code ?? '';
    const what = `${phase} ${code} ${member.role} ${member.id.slice(-4)} of ${member.members.map(({ id, kind }) => `${id.slice(-4)} ${kind}`).join()}, linked to ${link.connected.length}, term ${member.term}`;
    const sleeps = this.isAsleep ? ' asleep' : '';
    return `${this.name}:${sleeps} ${what}, applied ${member.applied}, ${commands.length} commands, sum ${sum}; ${noLeader ?? ''}`;
  }
}

/**
 * Yields all commands found in a disk's logs and snapshots.
 * @param only the groups to search; default: all
 */
export function* commandsOn({ groups, simulated: disks }: VirtualStores, only?: readonly GroupId[]): Iterable<string> {
  const stores = only?.map((group) => groups.get(group)?.store ?? group) ?? [...disks.keys()];
  const decoder = new TextDecoder('latin1');
  for (const store of stores) {
    for (const bytes of bytesOn(disks.get(store))) yield* decoder.decode(bytes).match(written) ?? [];
  }
}

function bytesOn(disk: MemoryDisk | undefined): readonly Uint8Array[] {
  const { entries = [], snapshot = null } = disk?.state ?? {};
  const taken = snapshot && disk?.snapshots.read(snapshot, 0, snapshot.bytes);
  return [...entries.map(({ data }) => data), ...(taken ? [taken] : [])];
}
