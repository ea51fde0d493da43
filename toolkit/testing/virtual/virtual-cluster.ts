/**
 * An in-memory cluster for application unit tests: real hosts and groups, with simulated links, a virtual clock, and
 * stores that survive a restart. Time advances only while a test waits for a call, so minutes of virtual time take
 * milliseconds.
 */
import {
  flag,
  integerInRange,
  invalid,
  object,
  validateFunction,
  validator,
  type Validator,
  type Validators,
} from '../../../src/arguments.ts';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import { enterRoom } from '../../../src/features/rooms/enter-room.ts';
import { openByAccount } from '../../../src/features/server-client/account-room.ts';
import type { Group } from '../../../src/group/group.ts';
import type { GroupStatus } from '../../../src/group/status.ts';
import type { Host } from '../../../src/host/host.ts';
import {
  type OpeningOptions,
  openingOptionsExcept,
  openOptionValidators,
  type AutopilotOption,
} from '../../../src/host/opening-options.ts';
import { joinByInvite, signalingIn } from '../../../src/host/public-api.ts';
import type { VoterPolicy } from '../../../src/member/member-options.ts';
import type { HostSigner } from '../../../src/identity/host-keys.ts';
import type { GroupId, HostId } from '../../../src/ids.ts';
import { validateMachine, type MachineDefinition } from '../../../src/machine/machine.ts';
import { type AppliedState, Cluster, memberName, type Undo } from '../cluster.ts';
import { type VoterOptions, voterOptionValidators } from '../voter-options.ts';
import { serverHost, VirtualNetwork } from './network.ts';
import { PassingTime } from './passing-time.ts';
import { VirtualClock } from '../../world/virtual-clock.ts';
import { VirtualStores } from './virtual-database.ts';
import { VirtualLocks } from './virtual-locks.ts';
import {
  type Device,
  type FollowedLink,
  readMemberOptions,
  validateUser,
  VirtualMember,
  type VirtualMemberOptions,
} from './virtual-member.ts';
import { SeededIdentities, type SeededIdentity } from './seeded-identities.ts';
import type { VirtualServerOptions } from './server/server-options.ts';
import { VirtualServer } from './server/virtual-server.ts';
import { supportedOptions } from './unsupported-options.ts';

/** A cluster has no type for presence values, has its own rule for `autopilot`, and sets `guest` for each member. */
const notForClusters = ['presence', 'autopilot', 'guest'] as const;
const openingOptions = openingOptionsExcept(notForClusters);

/** Options of `openCluster`. */
export interface VirtualClusterOptions<State, Command, Result>
  extends VoterOptions, Omit<OpeningOptions<unknown>, (typeof notForClusters)[number]> {
  /** Your application's machine. */
  readonly machine: MachineDefinition<State, Command, Result>;
  /** Applies only if it has `minVoters`, and is otherwise ignored with a warning. `voterPolicy` takes any policy. */
  readonly autopilot?: AutopilotOption | undefined;
  /** The machine version of each member, in order. Further members have `machine`. */
  readonly machines?: readonly Pick<MachineDefinition<unknown, never, unknown>, 'name' | 'version'>[];
  /** Runs a server whose backend creates the group. The members open it with their accounts. */
  readonly server?: boolean | VirtualServerOptions;
  /**
   * Runs a server without accounts or a backend, like the hosting Worker. The first member creates the group and is its
   * owner. Cannot be combined with `server`. Default: false.
   */
  readonly hosted?: boolean;
  /**
   * Whether the partitions, cuts, slow links and lossy links of `runChaos` and `clusterFaults` also affect the links to
   * the group's server, which carry its commands. It changes nothing in a group without a server. Default: true.
   */
  readonly serverLinkFaults?: boolean;
  /** With `server`: the user of each browser, in order. By default a user is named after the browser's first member. */
  readonly users?: readonly string[];
  /**
   * The initial number of members, from 1 to 26. Default: enough for `users` and `machines`, or else 3. The group
   * chooses its voters as it would in production.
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

const validateList = validator(
  `an array of 1 to ${maxMembers} items`,
  (given) => Array.isArray(given) && given.length > 0 && given.length <= maxMembers,
);

const listOf =
  (validateItem: Validator): Validator =>
  (given, name) =>
    (validateList(given, name) as unknown[]).map((item, i) => validateItem(item, `${name}[${i}]`)) as typeof given;

const validators: Validators<VirtualClusterOptions<unknown, unknown, unknown>> = {
  machine: validateMachine,
  machines: listOf(validateMachine),
  members: integerInRange(1, maxMembers),
  tabs: integerInRange(1, maxMembers),
  seed: integerInRange(0),
  // The server validates its own options. An address, as a page passes it, is ignored.
  server: (given) => (isServerOption(given) ? given : false) as typeof given,
  hosted: flag,
  serverLinkFaults: flag,
  users: listOf(validateUser),
  ...openingOptions.validators,
  ...voterOptionValidators,
  // Released tests may pass the policy of their page, and rely on the default one.
  autopilot: (given, name) => (hasMinVoters(given) ? openOptionValidators.autopilot(given, name) : given),
  trace: validateFunction,
};

const isServerOption = (given: unknown): boolean => typeof given === 'boolean' || typeof given === 'object';

const hasMinVoters = (given: unknown): given is Partial<VoterPolicy> =>
  (given as Partial<VoterPolicy> | null | undefined)?.minVoters !== undefined;

function readOptions<State, Command, Result>(given: VirtualClusterOptions<State, Command, Result>): typeof given {
  const read = object(validators, 'machine')(given);
  if (read.hosted && read.server) throw invalid('pass either `hosted` or `server`: a cluster has only one server');
  supportedOptions(given, (name, value) => {
    if (name === 'server') return isServerOption(value);
    if (name === 'autopilot') return hasMinVoters(value) && read.voterPolicy === undefined;
    return name === 'users' ? Boolean(read.server) : name in validators;
  });
  return read;
}

const signalingUrl = 'ws://signaling.example';

/** A hosting server admits pages anonymously, and runs no machine. */
const hostingOptions: VirtualServerOptions = { authorize: () => true, machines: () => undefined };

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
  readonly #server: VirtualServer | null = null;
  /** Where the members find the backend's group. */
  #room: { readonly name: string; readonly server: string } | null = null;
  /** By the index of the member. */
  readonly #machines: Pick<MachineDefinition<unknown, never, unknown>, 'name' | 'version'>[];
  /** By the index of the browser. */
  readonly #users: string[];
  /** Where the first member creates the group, unless a backend does. */
  #address: { readonly server?: string } = {};
  #invite: string | null = null;
  /** The group that a browser has joined by a link of the test's choice, by the browser's host id. */
  readonly #joinedByLink = new Map<HostId, GroupId>();
  readonly #areGuests: boolean[] = [];
  /** By the index of the member. Overrides the cluster's `earlyCommit`. */
  readonly #earlyCommits: boolean[] = [];
  readonly #browsers: VirtualBrowser[] = [];

  constructor(options: VirtualClusterOptions<State, Command, Result>, identities: SeededIdentities) {
    super();
    this.#options = options;
    this.serverLinkFaults = options.serverLinkFaults ?? true;
    this.#identities = identities;
    this.#machines = [...(options.machines ?? [])];
    this.#users = options.server ? [...(options.users ?? [])] : [];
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
        if (from === serverHost && receiver) return this.faultsBetween(this.server, receiver);
        if (to === serverHost && sender) return this.faultsBetween(sender, this.server);
        if (sender === undefined || receiver === undefined) return [];
        // Tabs of one browser do not use the network, so network faults do not affect them.
        return this.#browserOf(sender) === this.#browserOf(receiver) ? [] : this.faultsBetween(sender, receiver);
      },
    });
    const server = options.hosted ? hostingOptions : options.server;
    if (!server) return;
    this.#server = new VirtualServer({
      options: server === true ? {} : server,
      machine: options.machine,
      seed: options.seed ?? 1,
      clock: this.#clock,
      time: this.#time,
      network: this.#network,
      wait: (promise) => this.wait(promise),
      inflict: (what, begin) => this.inflict(what, begin),
    });
  }

  /**
   * The cluster's server and backend.
   * @throws RaftError INVALID_ARGUMENT without the option `server` or `hosted`
   */
  get server(): VirtualServer {
    if (this.#server === null) throw invalid('this cluster has no server: pass `server: true` to `openCluster`');
    return this.#server;
  }

  /** @internal */
  protected override awakeServer(): VirtualServer | null {
    return this.#server?.isAwake === true ? this.#server : null;
  }

  /** Opens the initial members. Called once by `openCluster`. */
  async begin(): Promise<void> {
    const listed = Math.max(this.#machines.length, this.#users.length * this.#tabs);
    const { members: count = listed || 3, minDurableCopies, hosted = false } = this.#options;
    validators.members(count, 'members');
    if (hosted) this.#address = { server: await this.server.beginHosting() };
    else if (this.#server !== null) this.#room = await this.#server.begin(minDurableCopies);
    const members = Array.from({ length: count }, () => this.addMember());
    for (const member of members) await member.reopen();
    // Which browsers vote beside a backend depends on their roles.
    await (this.#room === null ? this.untilFormed(hosted, this.#autopilot) : this.untilLeader());
  }

  /** Adds a member, and resolves when it has joined. */
  override async join(options: VirtualMemberOptions = {}): Promise<Member<State, Command, Result>> {
    while (this.#identities.isLow) await this.#time.stopped(this.#identities.refill());
    this.#configure(this.members.length, options);
    return super.join();
  }

  #configure(index: number, options: VirtualMemberOptions): void {
    const { machine, user, guest, earlyCommit } = readMemberOptions(options, this.#room !== null);
    if (guest !== undefined) this.#areGuests[index] = guest;
    if (earlyCommit !== undefined) this.#earlyCommits[index] = earlyCommit;
    if (machine !== undefined) this.#machines[index] = machine;
    if (user !== undefined) this.#users[Math.floor(index / this.#tabs)] = user;
  }

  /** Opens the group in the page of the member with this index and name. */
  async #enter(host: Host, index: number, name: string, link?: FollowedLink): Promise<Group<State, Command, Result>> {
    const machine = (this.#machines[index] ?? this.#options.machine) as MachineDefinition<State, Command, Result>;
    const guest = this.#areGuests[index];
    const earlyCommit = this.#earlyCommits[index] ?? this.#options.earlyCommit;
    const token = (): string => (this.#users[Math.floor(index / this.#tabs)] ??= name);
    const options = {
      ...openingOptions.pick(this.#options),
      ...(this.#room === null ? this.#address : { token }),
      guest,
      earlyCommit,
      autopilot: this.#autopilot,
    };
    if (link !== undefined) {
      const group = await this.wait(joinByInvite({ ...options, ...link, machine }, (action) => action(host)));
      this.#joinedByLink.set(host.id, group.id);
      return group;
    }
    const joined = this.#joinedByLink.get(host.id);
    // The cluster's own invite could give this browser another role.
    const record = joined && (await host.groups()).find(({ group }) => group === joined);
    if (record) return host.open(machine, record, options);
    if (this.#room !== null) {
      const call = { ...options, ...this.#room, machine };
      return this.wait(
        enterRoom(
          call,
          (action) => action(host),
          () => Promise.resolve(openByAccount),
        ),
      );
    }
    if (this.#invite !== null) return host.join(machine, this.#invite, options);
    const group = await host.create(machine, signalingIn(this.#address) ?? signalingUrl, options);
    this.#invite = group.invite;
    return group;
  }

  get #autopilot(): Partial<VoterPolicy> | undefined {
    const { voterPolicy, autopilot } = this.#options;
    return voterPolicy ?? (hasMinVoters(autopilot) ? autopilot : undefined);
  }

  /** Returns the device of the member with this index; undefined if members do not report their visibility. */
  #deviceOf(index: number): Device | undefined {
    const { phones, voterPolicy } = this.#options;
    // Released tests rely on a hidden member keeping its vote.
    if (phones === undefined && voterPolicy === undefined) return undefined;
    const firstTab = index - (index % this.#tabs);
    const tabs = Array.from({ length: this.#tabs }, (_, i) => memberName(firstTab + i));
    return tabs.some((name) => phones?.includes(name)) ? 'phone' : 'computer';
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

  async #loseBrowser(place: number): Promise<void> {
    const tabs = this.members.filter((member) => this.#browserOf(member) === place);
    for (const tab of tabs) await tab.crash();
    const identity = await this.#time.stopped(this.#identities.derive());
    const stores = new VirtualStores();
    const shared = this.#browsers[place];
    if (shared !== undefined) this.#browsers[place] = { ...shared, identity, stores };
    for (const tab of tabs) tab.replaceStorage(identity, stores);
  }

  protected override newMember(name: string): Member<State, Command, Result> {
    const { trace } = this.#options;
    const index = this.members.length;
    const tab = this.#newTab();
    return new VirtualMember<State, Command, Result>({
      name,
      device: this.#deviceOf(index),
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
      enter: (host, link) => this.#enter(host, index, name, link),
      loseBrowser: () => this.#loseBrowser(Math.floor(index / this.#tabs)),
      configure: (options) => this.#configure(index, options),
      serverAccess: (host, clock) => this.#server?.accessFor(host, clock),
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

  /**
   * Advances virtual time until `promise` settles, for example `a.group.upgrade()`, and returns its result.
   * @throws Error after `timeoutMs`, with the status of all members
   */
  wait<Value>(promise: Promise<Value>): Promise<Value> {
    const { timeoutMs } = this;
    let stopTimer = (): void => undefined;
    const timeout = new Promise<void>((resolve) => (stopTimer = this.#clock.after(timeoutMs, resolve)));
    const failure = timeout.then(async () => {
      throw new Error(`timed out after ${timeoutMs} ms waiting for a call\n\n${await this.describe()}`);
    });
    return this.#time.during(Promise.race([promise, failure]).finally(stopTimer));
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

  /** @internal */
  protected override monotonicMs(): number {
    return this.now();
  }

  /** Only the test reloads a member, and it may do so after any other call that it still awaits. @internal */
  protected override mayBeReloaded(): boolean {
    return this.#time.waits > 1;
  }

  protected override poll(holds: () => Promise<boolean>, timeoutMs: number = this.timeoutMs): Promise<boolean> {
    return this.#time.until(holds, timeoutMs);
  }

  /** Closes all members and the server. This is optional, because nothing runs unless a call is waiting. */
  async close(): Promise<void> {
    for (const member of this.members) await member.close();
    await this.#server?.close();
  }
}
