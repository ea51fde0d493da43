/**
 * An in-memory cluster for application unit tests: real hosts and groups, with simulated links, a virtual clock, and
 * stores that survive a restart. Time advances only while a test waits for a call, so minutes of virtual time take
 * milliseconds.
 */
import { integerInRange, object, validateFunction } from '../../../src/arguments.ts';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { GroupStatus } from '../../../src/group/status.ts';
import { type OpeningOptions, openingOptionsExcept } from '../../../src/host/opening-options.ts';
import type { HostSigner } from '../../../src/identity/host-keys.ts';
import type { HostId } from '../../../src/ids.ts';
import { validateMachine, type MachineDefinition } from '../../../src/machine/machine.ts';
import { type AppliedState, Cluster, type Undo } from '../cluster.ts';
import { VirtualNetwork } from './network.ts';
import { PassingTime } from './passing-time.ts';
import { VirtualClock } from '../../world/virtual-clock.ts';
import { VirtualStores } from './virtual-database.ts';
import { VirtualLocks } from './virtual-locks.ts';
import { VirtualMember } from './virtual-member.ts';
import { SeededIdentities, type SeededIdentity } from './seeded-identities.ts';

/** A cluster has no type for presence values, and waits for the voters that the default autopilot chooses. */
const notForClusters = ['presence', 'autopilot'] as const;
const openingOptions = openingOptionsExcept(notForClusters);

/** Options of `openCluster`. */
export interface VirtualClusterOptions<State, Command, Result> extends Omit<
  OpeningOptions<unknown>,
  (typeof notForClusters)[number]
> {
  /** Your application's machine. */
  readonly machine: MachineDefinition<State, Command, Result>;
  /**
   * The initial number of members, from 1 to 26. Default: 3. The group chooses its voters as it would in production.
   */
  readonly members?: number;
  /**
   * The number of tabs per simulated browser. Default: 1. Cluster members are assigned to browsers in order, and the
   * tabs of one browser share a single Raft member.
   */
  readonly tabs?: number;
  /** The random seed for election timeouts and packet loss. Default: 1. */
  readonly seed?: number;
  /**
   * Receives every Raft trace event. `run` identifies the member instance, and changes each time a member is reopened.
   */
  readonly trace?: (event: TraceEvent, run: string) => void;
}

/** What the tabs of one browser share. */
interface VirtualBrowser {
  readonly identity: SeededIdentity;
  readonly stores: VirtualStores;
  readonly locks: VirtualLocks;
}

/** The maximum number of members, because each is named by one letter. */
const maxMembers = 26;

const readOptions = object<VirtualClusterOptions<unknown, unknown, unknown>>(
  {
    machine: validateMachine,
    members: integerInRange(1, maxMembers),
    tabs: integerInRange(1, maxMembers),
    seed: integerInRange(0),
    ...openingOptions.validators,
    trace: validateFunction,
  },
  'machine',
);

const signalingUrl = 'ws://signaling.example';

/** A member of a `VirtualCluster`. */
type Member<State, Command, Result> = VirtualMember<State, Command, Result>;

/**
 * Opens a group in memory, and resolves when all members follow one leader.
 *
 * ```ts
 * const group = await openCluster({ machine: shoppingList, members: 5 });
 * const [a, b, c, d, e] = group.members;
 * const partition = await group.partition([a, b], [c, d, e]);
 * const late = a.propose('milk', { timeoutMs: Infinity });
 * await d.propose('bread');
 * await partition.undo();
 * await late;
 * await group.untilConverged();
 * expect(await b.state()).toEqual(['bread', 'milk']);
 * ```
 */
export async function openCluster<State, Command, Result>(
  options: VirtualClusterOptions<State, Command, Result>,
): Promise<VirtualCluster<State, Command, Result>> {
  const read = readOptions(options);
  const cluster = new VirtualCluster(read, await SeededIdentities.open(read.seed ?? 1));
  await cluster.begin();
  return cluster;
}

/**
 * A `Cluster` that runs in memory with virtual time, which advances only while a call is waiting. See `openCluster`.
 */
export class VirtualCluster<State, Command, Result> extends Cluster<
  State,
  Command,
  Result,
  Member<State, Command, Result>
> {
  /** The timeout of every wait, in virtual milliseconds. Default: 60,000. */
  override timeoutMs = 60_000;
  readonly #options: VirtualClusterOptions<State, Command, Result>;
  readonly #identities: SeededIdentities;
  readonly #random: Random;
  readonly #clock = new VirtualClock();
  readonly #time: PassingTime;
  readonly #network: VirtualNetwork;
  #invite: string | null = null;
  readonly #browsers: VirtualBrowser[] = [];

  constructor(options: VirtualClusterOptions<State, Command, Result>, identities: SeededIdentities) {
    super();
    this.#options = options;
    this.#identities = identities;
    this.#time = new PassingTime(this.#clock);
    this.#random = seededRandom(options.seed ?? 1, 0, 0);
    const memberOf = (host: HostId): Member<State, Command, Result> | undefined =>
      this.members.find((member) => member.host === host);
    this.#network = new VirtualNetwork({
      clock: this.#clock,
      random: this.#random,
      isAwake: (host) => memberOf(host)?.isAnswering === true,
      faultsBetween: (from, to) => {
        const sender = memberOf(from);
        const receiver = memberOf(to);
        if (sender === undefined || receiver === undefined) return [];
        // Tabs of one browser do not use the network, so network faults do not affect them.
        return this.#browserOf(sender) === this.#browserOf(receiver) ? [] : this.faultsBetween(sender, receiver);
      },
    });
  }

  /** Opens the initial members. Called once by `openCluster`. */
  async begin(): Promise<void> {
    const { members: count = 3 } = this.#options;
    const members = Array.from({ length: count }, () => this.addMember());
    for (const member of members) await member.reopen();
    await this.untilFormed();
  }

  /** Adds a member, and resolves when it has joined. */
  override async join(): Promise<Member<State, Command, Result>> {
    while (this.#identities.isLow) await this.#time.stopped(this.#identities.refill());
    return super.join();
  }

  get #tabs(): number {
    return this.#options.tabs ?? 1;
  }

  /** Returns the index of the simulated browser that contains `member`. */
  #browserOf(member: Member<State, Command, Result>): number {
    return Math.floor(this.members.indexOf(member) / this.#tabs);
  }

  /**
   * Returns the next tab's link key and the resources shared within its browser; undefined if each member has its own
   * browser.
   */
  #newTab(): (VirtualBrowser & { readonly links: HostSigner }) | undefined {
    if (this.#tabs === 1) return undefined;
    const place = Math.floor(this.members.length / this.#tabs);
    const browser = (this.#browsers[place] ??= {
      identity: this.#identities.take(),
      stores: new VirtualStores(),
      locks: new VirtualLocks(this.#clock),
    });
    return { ...browser, links: this.#identities.take().signer };
  }

  protected override newMember(name: string): Member<State, Command, Result> {
    const { machine, trace } = this.#options;
    const options = openingOptions.pick(this.#options);
    const tab = this.#newTab();
    return new VirtualMember<State, Command, Result>({
      name,
      clock: this.#clock,
      time: this.#time,
      connector: (host) => this.#network.connector(host),
      fillRandom: (bytes) => {
        for (let i = 0; i < bytes.length; i++) bytes[i] = this.#random.below(256);
      },
      identity: tab?.identity ?? this.#identities.take(),
      stores: tab?.stores ?? new VirtualStores(),
      newIdentity: () => this.#identities.derive(),
      ...(tab && { tab }),
      ...(trace && { trace }),
      crashed: (host) => {
        this.#network.dropFrames(host);
      },
      enter: async (host) => {
        if (this.#invite !== null) return host.join(machine, this.#invite, options);
        const group = await host.create(machine, signalingUrl, options);
        this.#invite = group.invite;
        return group;
      },
      inflict: (what, begin) => this.inflict(what, begin),
      disconnect: (member) => this.disconnect(member),
    });
  }

  /** Returns the virtual time since the cluster was opened, in milliseconds. */
  now(): number {
    return this.#clock.now();
  }

  /** Advances virtual time by `milliseconds`, running the timers, timeouts and elections that fall due. */
  advance(milliseconds: number): Promise<void> {
    return this.#time.during(
      new Promise((resolve) => {
        this.#clock.after(milliseconds, resolve);
      }),
    );
  }

  protected override networkChanged(): void {
    this.#network.faultsChanged();
  }

  protected override stopSignaling(): Undo {
    this.#network.isSignalingDown = true;
    return () => {
      this.#network.isSignalingDown = false;
    };
  }

  /** Crashes the member. In a virtual cluster every member has its own process, so no other member is affected. */
  override kill(member: Member<State, Command, Result>): Promise<void> {
    return member.crash();
  }

  /** Returns a member's `group.status()`, even if the member is frozen. */
  protected override statusOf({ group }: Member<State, Command, Result>): Promise<GroupStatus> {
    return Promise.resolve(group.status());
  }

  protected override appliedStateOf({ group }: Member<State, Command, Result>): Promise<AppliedState<State>> {
    return Promise.resolve({ applied: group.status().member.applied, state: group.state });
  }

  protected override poll(holds: () => Promise<boolean>): Promise<boolean> {
    return this.#time.until(holds, this.timeoutMs);
  }

  /** Closes all members. Cleanup does not require this, because nothing runs unless a call is waiting. */
  async close(): Promise<void> {
    for (const member of this.members) await member.close();
  }
}
