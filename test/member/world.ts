/**
 * Members in virtual time: real drivers with a simulated network and disks whose delays the test sets. Nothing sleeps;
 * a test advances time, or runs until a condition holds.
 */
import { emptyState } from '../../src/core/initial-state.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { NodeId } from '../../src/core/types.ts';
import { RaftError } from '../../src/errors.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import type { MemberInit } from '../../src/member/member-components.ts';
import type { MemberOptions } from '../../src/member/member-options.ts';
import type { ProposalOutcome } from '../../src/member/commands/proposal.ts';
import type { AccessPolicyInit } from '../../src/features/access-control/member/signed-commands.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';
import { highWaterBytes } from '../../src/transport/link.ts';
import type { Lane, LinkProgress } from '../../src/transport/transport.ts';
import { messageBytes } from '../../toolkit/simulation/cluster/delivery.ts';
import { Bandwidth } from '../../toolkit/world/bandwidth.ts';
import { EventQueue } from '../../toolkit/world/event-queue.ts';
import { Network, type Path } from '../../toolkit/world/network.ts';
import { SimDisk } from '../../toolkit/world/sim-disk.ts';
import { SimMember } from '../../toolkit/world/sim-member.ts';
import { type DiskFaults, healthyDisk, SimStorage } from '../../toolkit/world/sim-storage.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';

/** One instance of a member, with the disk that outlives it. */
export interface Process<State, Command, Result> {
  readonly id: NodeId;
  readonly member: SimMember<State, Command, Result>;
  readonly clock: VirtualClock;
  readonly disk: SimDisk;
  readonly faults: DiskFaults;
  readonly storage: SimStorage;
  statusChanges: number;
  /** Called when its state or its status has changed. */
  changed: () => void;
}

export class World<State, Command, Result> extends Network<MemberMessage> {
  readonly clock: VirtualClock = new VirtualClock(this.queue);
  /** How many milliseconds each member's wall clock is ahead, by member name. */
  readonly wallOffsets: Map<string, number> = new Map();
  /** The server that owns the group, as in a backend's group. */
  owner: string | null = null;
  /** Members whose pages are hidden. */
  readonly hidden: Set<string> = new Set();
  readonly phones: Set<string> = new Set();
  readonly processes: Map<string, Process<State, Command, Result>> = new Map();
  /** The machine that a member runs at its next start, by member name. Others run the default machine. */
  readonly code: Map<string, MachineDefinition<State, Command, Result>> = new Map();
  readonly #machine: MachineDefinition<State, Command, Result>;
  readonly #options: Partial<MemberOptions>;
  /** Whether members that start from now on persist their commands in an outbox. */
  keepsCommands: boolean;
  #runs = 0;
  networkDelay: () => number = () => 5;
  diskDelay: () => number = () => 2;
  /** Returns whether the network drops a message. */
  loses: (message: MemberMessage) => boolean = () => false;
  /** Returns whether the transport refuses to send a message. */
  refuses: (message: MemberMessage) => boolean = () => false;
  readonly sent: MemberMessage[] = [];
  /** The bulk bytes that a control message may have to wait for on a link with limited bandwidth. */
  fragmentBytes = 4096;
  readonly #rates = new Map<Path, number>();
  readonly #bandwidths = new Map<Path, Bandwidth>();

  constructor(
    machine: MachineDefinition<State, Command, Result>,
    names: readonly string[] = ['a', 'b', 'c'],
    options: Partial<MemberOptions> = {},
    keepsCommands = false,
  ) {
    super(new EventQueue(), () => ({}));
    this.#machine = machine;
    this.#options = options;
    this.keepsCommands = keepsCommands;
    for (const name of names) this.#bootstrap(name, names);
  }

  #bootstrap(name: string, founders: readonly string[]): void {
    this.#start(name, new SimDisk(emptyState(founders as NodeId[]).start));
  }

  /** Starts a host that is not a member yet, and can be added to the group. */
  join(name: string): void {
    this.#bootstrap(name, []);
  }

  #start(name: string, disk: SimDisk): void {
    const clock = new VirtualClock(this.clock.queue);
    clock.wallTime = () => this.clock.wallTime() + (this.wallOffsets.get(name) ?? 0);
    const faults = healthyDisk(() => this.diskDelay());
    const storage = new SimStorage({ clock, disk, faults });
    const persistent = disk.state;
    if (persistent === null) throw new Error('the disk is empty');
    const id = name as NodeId;
    const news = { statusChanges: 0, changed: () => undefined };
    const accessControl = this.usersOf(id, clock);
    const member = new SimMember<State, Command, Result>({
      id,
      persistent,
      storage,
      clock,
      isOwner: () => this.owner === name,
      random: seededRandom(++this.#runs),
      keepsCommands: this.keepsCommands,
      machine: this.codeOf(name),
      ...(accessControl && { accessControl }),
      options: this.#options,
      ...this.storedTimesOf(name),
      ...this.sealing(),
      page: () => ({ isHidden: this.hidden.has(name), isPhone: this.phones.has(name) }),
      transport: {
        send: (to, message, lane) => this.send(name, to, message, lane),
        progress: (to) => this.#progress(name, to),
      },
      listener: {
        stateChanged: () => {
          news.changed();
        },
        statusChanged: () => {
          news.statusChanges++;
          news.changed();
        },
      },
    });
    this.processes.set(name, Object.assign(news, { id, member, clock, disk, faults, storage }));
    this.add({ name });
  }

  /** Returns the access-control dependencies of a member, or null for the defaults. */
  protected usersOf(_id: NodeId, _clock: VirtualClock): AccessPolicyInit | null {
    return null;
  }

  /** Returns what a host would have stored about the group time. Without `carriedTimes`, C18 does not apply. */
  protected storedTimesOf(_name: string): Pick<MemberInit<State, Command, Result>, 'carriedTimes'> {
    return {};
  }

  /** Returns the region with which members seal the group. Without one, it stays unsealed, and has no receipts. */
  protected sealing(): Pick<MemberInit<State, Command, Result>, 'region'> {
    return {};
  }

  protected codeOf(name: string): MachineDefinition<State, Command, Result> {
    return this.code.get(name) ?? this.#machine;
  }

  protected override connect({ from, to }: Path): void {
    const one = this.process(from.name);
    const other = this.process(to.name);
    if (other.member.stopped !== null) return;
    one.member.peerConnected(other.id, this.codeOf(to.name).version);
    other.member.peerConnected(one.id, this.codeOf(from.name).version);
  }

  /** Limits the bandwidth from one member to another. The other direction keeps its rate, by default unlimited. */
  limit(from: string, to: string, bytesPerSecond: number): void {
    const path = this.path(from, to);
    this.#rates.set(path, bytesPerSecond);
    if (!this.#bandwidths.has(path)) this.#resetBandwidths(path);
  }

  #resetBandwidths(one: Path): void {
    for (const path of [one, this.back(one)]) {
      const bandwidth = new Bandwidth({
        queue: this.queue,
        bytesPerSecond: () => this.#rates.get(path) ?? Infinity,
        roundTripMs: () => 2 * this.networkDelay(),
        fragmentBytes: this.fragmentBytes,
      });
      this.#bandwidths.set(path, bandwidth);
    }
  }

  /** Replaces a link with limited bandwidth by a new link. The messages that it had not transmitted are lost. */
  replaceLink(one: string, other: string): void {
    const path = this.path(one, other);
    this.#resetBandwidths(path);
    this.member(one).peerDisconnected(other as NodeId);
    this.member(other).peerDisconnected(one as NodeId);
    this.connect(path);
  }

  /**
   * Like `replaceLink`, but notifies neither member. A host does this when the newer of two links to a member closes,
   * and the older one takes over.
   */
  switchLink(one: string, other: string): void {
    this.#resetBandwidths(this.path(one, other));
  }

  #progress(from: string, to: string): LinkProgress | null {
    const path = this.pathsFrom(from).find((one) => one.to.name === to);
    const [out, back] = path === undefined ? [] : [path, this.back(path)].map((one) => this.#bandwidths.get(one));
    return out === undefined || back === undefined ? null : out.progress(back);
  }

  protected override transmit(path: Path, message: MemberMessage, lane: Lane): boolean {
    const { to } = path;
    const bandwidth = this.#bandwidths.get(path);
    if (this.refuses(message) || (bandwidth?.queuedBytes[lane] ?? 0) >= highWaterBytes[lane]) return false;
    this.sent.push(message);
    if (this.loses(message)) return true;
    const receiver = this.process(to.name);
    const carry = (): void => {
      if (this.#bandwidths.get(path) !== bandwidth) return;
      // Deliver only to the instance that was running at send time, not to a restarted one.
      receiver.clock.after(this.networkDelay(), () => {
        if (this.process(to.name) === receiver) receiver.member.receive(message);
      });
    };
    if (bandwidth === undefined) carry();
    else bandwidth.send(messageBytes(message), lane, carry);
    return true;
  }

  process(name: string): Process<State, Command, Result> {
    const process = this.processes.get(name);
    if (process === undefined) throw new Error(`no member ${name}`);
    return process;
  }

  member(name: string): SimMember<State, Command, Result> {
    return this.process(name).member;
  }

  /** Breaks a member's links silently: sending fails, and no member is notified. */
  isolate(name: string): void {
    for (const path of this.around(name)) path.isFull = true;
  }

  heal(): void {
    for (const path of this.paths) path.isFull = false;
  }

  /** Closes a member gracefully, and notifies its peers of the disconnection. */
  close(name: string): void {
    this.member(name).close();
    for (const { to } of this.pathsFrom(name)) this.member(to.name).peerDisconnected(name as NodeId, true);
  }

  /** Restarts a member from its disk. */
  reopen(name: string): void {
    this.#start(name, this.process(name).disk);
  }

  get leader(): string | null {
    const members = [...this.processes.values()].map(({ member }) => member);
    const leaders = members.filter(({ role, stopped }) => role === 'leader' && stopped === null);
    return leaders.sort((a, b) => b.term - a.term)[0]?.id ?? null;
  }

  elect(): string {
    this.clock.until(() => this.leader !== null, 'a leader');
    this.clock.until(
      () => [...this.processes.values()].every(({ member }) => member.status().leader === this.leader),
      'agreement on the leader',
    );
    return this.leader ?? '';
  }

  followers(): string[] {
    return [...this.processes.keys()].filter((name) => name !== this.leader);
  }

  /** Proposes a command, and returns a handle that records its outcome. */
  propose(name: string, command: Command): Proposal<Result> {
    const proposal: Proposal<Result> = {
      outcome: null,
      withdraw: () => made.withdraw(new RaftError('TIMEOUT', 'nobody waits any more')),
      get sequence() {
        return made.sequence;
      },
    };
    const made = this.member(name).propose(command, (outcome) => {
      if (proposal.outcome !== null) throw new Error('a proposal ended twice');
      proposal.outcome = outcome;
    });
    return proposal;
  }
}

export interface Proposal<Result> {
  outcome: ProposalOutcome<Result> | null;
  readonly sequence: number | null;
  /** Withdraws the command if it was not sent, and returns whether it did. */
  readonly withdraw: () => boolean;
}
