/** One member of a virtual cluster: a real `Host` that can be opened, frozen, crashed and reopened. */
import { flag, object, text, validateFunction, type Validator } from '../../../src/arguments.ts';
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { Index } from '../../../src/core/types.ts';
import { errorFactoryFor, RaftError } from '../../../src/errors.ts';
import type { GroupMetrics } from '../../../src/group/metrics.ts';
import type { CommandOptions } from '../../../src/group/proposing.ts';
import type { Group } from '../../../src/group/group.ts';
import type { GroupStatus } from '../../../src/group/status.ts';
import { Host } from '../../../src/host/host.ts';
import type { LinkQuestion } from '../../../src/group/personal-links.ts';
import { readInvite } from '../../../src/identity/invite.ts';
import type { HostId } from '../../../src/ids.ts';
import { type MachineDefinition, validateMachine } from '../../../src/machine/machine.ts';
import { featuresWith, type OptionalCode } from '../../../src/features/feature-set.ts';
import { createHistory } from '../../../src/features/history/history-feature.ts';
import { optionalCode } from '../../../src/features/index.ts';
import type { Connector, ConnectorFactory } from '../../../src/transport/transport.ts';
import type { ClusterMember, Fault, Undo } from '../cluster.ts';
import { Interruptions } from '../interruptions.ts';
import { type LogExcerpt, logExcerptOf } from '../machine-chaos/log-excerpt.ts';
import type { PassingTime } from './passing-time.ts';
import { ProcessClock } from '../../world/process-clock.ts';
import type { VirtualClock } from '../../world/virtual-clock.ts';
import { VirtualDatabase, VirtualStores } from './virtual-database.ts';
import type { VirtualLocks } from './virtual-locks.ts';
import type { MemoryHost } from '../links/memory-connector.ts';
import type { HostSigner } from '../../../src/identity/host-keys.ts';
import type { SeededIdentity } from './seeded-identities.ts';
import type { ServerAccess } from './server/virtual-server.ts';
import { supportedOptions } from './unsupported-options.ts';

/** The optional code of a member's page. @internal */
export const memberCode: Required<OptionalCode> = {
  ...optionalCode,
  history: () => Promise.resolve({ createHistory }),
};
const features = featuresWith(memberCode);

/** The minimum timer delay in a hidden tab, in milliseconds. It models the worker timers that Flotilla uses. */
const hiddenPauseMs = 50;

/** What a member's page opens the group with. An option also applies to the member's later reloads. */
export interface VirtualMemberOptions {
  /** The version of the machine that this page has. Default: the cluster's machine. */
  readonly machine?: Pick<MachineDefinition<unknown, never, unknown>, 'name' | 'version'> | undefined;
  /** With a server: the user who is signed in on this browser. `authorize` receives it as the bearer token. */
  readonly user?: string | undefined;
  /** Whether the page opens the group with `guest: true`, and so gets no vote. */
  readonly guest?: boolean | undefined;
  /** The `earlyCommit` with which the page opens the group. Default: the cluster's option. */
  readonly earlyCommit?: boolean | undefined;
}

export const validateUser: Validator = text(4096);
const validateOptions = object<VirtualMemberOptions>({
  machine: validateMachine,
  user: validateUser,
  guest: flag,
  earlyCommit: flag,
});

export function readMemberOptions(given: VirtualMemberOptions, hasServer: boolean): VirtualMemberOptions {
  const supported = ['machine', 'guest', 'earlyCommit', ...(hasServer ? ['user'] : [])];
  return validateOptions(supportedOptions(given, (name) => supported.includes(name)));
}

/** Options of `VirtualMember.join`. */
export interface VirtualJoinOptions {
  /** Answers the questions of a personal link. By default, the user confirms an enrolment and declines a recovery. */
  readonly confirmLink?: ((question: LinkQuestion) => boolean | Promise<boolean>) | undefined;
}

const validateJoinOptions = object<VirtualJoinOptions>({ confirmLink: validateFunction });
const confirmEnrolment = ({ kind }: LinkQuestion): boolean => kind === 'enrol';

/** The link with which a page is loaded. */
export interface FollowedLink extends VirtualJoinOptions {
  readonly invite: string;
}

export type Device = 'phone' | 'computer';

export interface VirtualMemberInit<State, Command, Result> {
  readonly name: string;
  /** What the page runs on. If omitted, the member always reports a visible page on a computer. */
  readonly device?: Device | undefined;
  readonly clock: VirtualClock;
  readonly time: Pick<PassingTime, 'during' | 'stopped'>;
  readonly connector: (host: MemoryHost) => ConnectorFactory;
  readonly fillRandom: (bytes: Uint8Array) => void;
  /** The identity and the storage of the member's browser. */
  readonly identity: SeededIdentity;
  readonly stores: VirtualStores;
  /** Creates the identity of a browser whose storage was wiped. */
  readonly newIdentity: () => Promise<SeededIdentity>;
  /** Set if the tab shares a browser: the key that it uses for links, and the browser's lock manager. */
  readonly tab?: { readonly links: HostSigner; readonly locks: VirtualLocks };
  /** Receives each trace event, with the name of the member instance, for example `a2`. */
  readonly trace?: (event: TraceEvent, run: string) => void;
  /** Called when the host crashes, so that the network discards its undelivered frames. */
  readonly crashed: (host: HostId) => void;
  /** Opens the group on `host`: creates it, joins it, or resumes from stored data. */
  readonly enter: (host: Host, link?: FollowedLink) => Promise<Group<State, Command, Result>>;
  /** Crashes all tabs of the member's browser, and replaces their storage. */
  readonly loseBrowser: () => Promise<void>;
  /** Changes what `enter` opens the group with. */
  readonly configure: (options: VirtualMemberOptions) => void;
  /** Connects a page to the cluster's server, if it has one. */
  readonly serverAccess: (host: HostId, clock: ProcessClock) => ServerAccess | undefined;
  /** Injects a fault that stays active until it is undone. */
  readonly inflict: (name: string, begin: () => Promise<Undo> | Undo) => Promise<Fault>;
  /** Disconnects the member from all other members. */
  readonly disconnect: (member: VirtualMember<State, Command, Result>) => Promise<Undo>;
}

/** One instance of the member, from opening its host until it closes or crashes. */
interface Run<State, Command, Result> {
  readonly clock: ProcessClock;
  readonly host: Host;
  /** The number of active `hide` faults. */
  readonly hiding: { count: number };
  readonly group: Group<State, Command, Result>;
  /** Rejects when the member has crashed. */
  readonly crashed: Promise<never>;
  readonly crash: (reason: RaftError) => void;
}

/** A member of a `VirtualCluster`: one simulated tab. */
export class VirtualMember<State, Command, Result> implements ClusterMember<State, Command, Result> {
  readonly name: string;
  /** For `runChaos`. @internal */
  readonly interruptions: Interruptions = new Interruptions();
  readonly #init: VirtualMemberInit<State, Command, Result>;
  #database: VirtualDatabase;
  #owner: HostSigner;
  #run: Run<State, Command, Result> | null = null;
  /** The clock of the simulated page; null while the page is closed or crashed. */
  #clock: ProcessClock | null = null;
  /** The page's connectors. After a crash they stay open until `reopen`, so peers still consider it connected. */
  readonly #remains: Connector[] = [];
  #wallOffsetMs = 0;
  #runs = 0;

  constructor(init: VirtualMemberInit<State, Command, Result>) {
    this.name = init.name;
    this.#init = init;
    this.#database = new VirtualDatabase(init.identity, init.stores);
    this.#owner = init.identity.signer;
  }

  /** The host id under which this member connects to its peers. */
  get host(): HostId {
    return this.#init.tab?.links.id ?? this.#database.host;
  }

  get isOpen(): boolean {
    return this.#run !== null;
  }

  get isAwake(): boolean {
    return this.#run?.clock.isFrozen === false;
  }

  /** Whether the simulated page is loaded and not frozen. It may still be opening the group. */
  get isAnswering(): boolean {
    return this.#clock?.isFrozen === false;
  }

  /**
   * This member's `Group`, for testing application code against it.
   * @throws RaftError CLOSED while the member is closed
   */
  get group(): Group<State, Command, Result> {
    return this.#opened.group;
  }

  get #opened(): Run<State, Command, Result> {
    if (this.#run === null) throw new RaftError('CLOSED', `${this.name} is not open: reopen it first`);
    return this.#run;
  }

  async #call<Value>(ask: (group: Group<State, Command, Result>) => Promise<Value> | Value): Promise<Value> {
    const { clock, group, crashed } = this.#opened;
    const answer = new Promise<Value>((resolve, reject) => {
      // A frozen member runs the call when it resumes.
      clock.run(() => {
        Promise.resolve(ask(group)).then(resolve, reject);
      });
    });
    return this.#init.time.during(Promise.race([answer, crashed]));
  }

  propose(command: Command, options: Omit<CommandOptions, 'signal'> = {}): Promise<Result> {
    return this.#call((group) => group.propose(command, options));
  }

  async read(options: { readonly timeoutMs?: number } = {}): Promise<State> {
    return this.#call(async (group) => (await group.read(undefined, options)).value);
  }

  state(): Promise<State> {
    return this.#call(({ state }) => state);
  }

  status(): Promise<GroupStatus> {
    return this.#call((group) => group.status());
  }

  metrics(): Promise<GroupMetrics> {
    return this.#call((group) => group.metrics());
  }

  /** For `runChaos`. @internal */
  logExcerpt(from: Index | null): Promise<LogExcerpt<State, Command, Result>> {
    return this.#call((group) => logExcerptOf(group, from));
  }

  promote(member: VirtualMember<State, Command, Result>): Promise<void> {
    return this.#call(({ members }) => members.promote(member.group.memberId));
  }

  demote(member: VirtualMember<State, Command, Result>): Promise<void> {
    return this.#call(({ members }) => members.demote(member.group.memberId));
  }

  remove(member: VirtualMember<State, Command, Result>): Promise<void> {
    return this.#call(({ members }) => members.remove(member.group.memberId));
  }

  transferLeadership(to: VirtualMember<State, Command, Result>): Promise<void> {
    return this.#call(({ members }) => members.transferLeadership(to.group.memberId));
  }

  /** Reloads the page, optionally with another machine version or user. */
  async reload(options: VirtualMemberOptions = {}): Promise<void> {
    this.#init.configure(options);
    await this.close();
    await this.reopen();
  }

  close(): Promise<void> {
    this.interruptions.count++;
    this.#run?.host.close();
    this.#run = null;
    this.#clock = null;
    return Promise.resolve();
  }

  crash(): Promise<void> {
    this.interruptions.count++;
    const run = this.#run;
    const clock = this.#clock;
    this.#run = null;
    this.#clock = null;
    this.#database.crash();
    if (clock !== null) {
      clock.end();
      this.#init.tab?.locks.gone(clock);
    }
    this.#init.crashed(this.host);
    run?.crash(errorFactoryFor(new RaftError('CLOSED', `${this.name} has crashed`))('unknown'));
    return Promise.resolve();
  }

  /** Runs `event` on the simulated page. It is deferred while the page is frozen, and dropped if the page is closed. */
  handle(event: () => void): void {
    this.#clock?.run(event);
  }

  /** Reopens a closed or crashed member, optionally with another machine version or user. */
  async reopen(options: VirtualMemberOptions = {}): Promise<void> {
    this.#init.configure(options);
    if (this.#run === null) await this.#load();
  }

  /**
   * Loads the page with a link: an invite of any role, a device link or a personal link. Resolves when the member has
   * the group's state. A browser that has already joined stays its user, so call `loseBrowser` first.
   * @throws RaftError as `joinGroup` does, or Error after the cluster's `timeoutMs`. The member is then closed.
   */
  async join(link: string, options: VirtualJoinOptions = {}): Promise<void> {
    readInvite(link);
    const { confirmLink = confirmEnrolment } = validateJoinOptions(options);
    await this.close();
    await this.#load({ invite: link, confirmLink });
  }

  async #load(link?: FollowedLink): Promise<void> {
    for (const remains of this.#remains.splice(0)) remains.close();
    const { clock: world, time, connector, fillRandom, enter, tab, trace, device } = this.#init;
    const run = `${this.name}${++this.#runs}`;
    const clock = new ProcessClock(world.queue);
    clock.wallOffset += this.#wallOffsetMs;
    const database = this.#database;
    this.#clock = clock;
    database.clock = clock;
    const server = this.#init.serverAccess(this.host, clock);
    const connect = connector({ identity: tab?.links ?? this.#owner, owner: this.#owner, clock, dial: server?.dial });
    const hiding = { count: 0 };
    const host = new Host({
      database,
      ...(tab && { shared: { database, durability: 'strict', locks: tab.locks.of(clock) } }),
      clock,
      features,
      ...(device && { page: () => ({ isHidden: hiding.count > 0, isPhone: device === 'phone' }) }),
      fetch: server?.fetch,
      connector: (received, keys) => {
        const created = connect(received, keys);
        this.#remains.push(created);
        return created;
      },
      fillRandom,
      ...(trace && {
        observer: {
          groupOpened: () => undefined,
          trace: (event) => {
            trace(event, run);
          },
        },
      }),
      idle: () => undefined,
      release: () => {
        // Suspend the timers but keep the clock running, so that calls ended by the close still receive their error.
        clock.clampTimers(Number.POSITIVE_INFINITY);
      },
    });
    const { promise: crashed, reject: crash } = Promise.withResolvers<never>();
    crashed.catch(() => undefined);
    try {
      // A secondary tab waits for the primary tab, an account for the server, and a link for a peer, which takes time.
      const group = await (tab || server || link ? time.during(enter(host, link)) : time.stopped(enter(host)));
      this.#run = { clock, host, hiding, group, crashed, crash };
    } catch (error) {
      host.close();
      if (this.#clock === clock) this.#clock = null;
      throw error;
    }
  }

  #inflict(what: string, begin: () => Promise<Undo> | Undo): Promise<Fault> {
    return this.#init.inflict(`${what} ${this.name}`, begin);
  }

  freeze(): Promise<Fault> {
    const { clock } = this.#opened;
    return this.#inflict('freeze', () => {
      this.interruptions.count++;
      clock.freeze();
      return () => {
        clock.thaw();
      };
    });
  }

  /** Simulates navigating away with the page in the back-forward cache. Undoing the fault navigates back. */
  leaveForAWhile(): Promise<Fault> {
    const { clock, host } = this.#opened;
    return this.#inflict('leave', () => {
      this.interruptions.count++;
      host.pause();
      clock.freeze();
      return () => {
        clock.thaw();
        host.resume();
      };
    });
  }

  hide(): Promise<Fault> {
    const { clock, host, hiding } = this.#opened;
    const changeBy = (count: number): void => {
      hiding.count += count;
      // A frozen page receives the event when it resumes, and a crashed one never does.
      if (this.#init.device !== undefined) clock.later(() => host.pageChanged());
    };
    return this.#inflict('hide', () => {
      changeBy(1);
      clock.clampTimers(hiddenPauseMs);
      return () => {
        changeBy(-1);
        clock.clampTimers(0);
      };
    });
  }

  offline(): Promise<Fault> {
    return this.#inflict('offline', () => this.#init.disconnect(this));
  }

  async wipeStorage(): Promise<void> {
    if (this.#init.tab) throw new RaftError('NOT_SUPPORTED', `${this.name} shares its storage with other tabs`);
    await this.close();
    const identity = await this.#init.time.stopped(this.#init.newIdentity());
    this.replaceStorage(identity, new VirtualStores());
    await this.reopen();
  }

  /**
   * Simulates a lost phone: all tabs of the browser crash, and its storage and identity are gone. The member stays
   * closed. `join` brings it back by a link, and `reopen` as a new user, or with its account.
   */
  loseBrowser(): Promise<void> {
    return this.#init.loseBrowser();
  }

  /** Call it while the page is closed. @internal */
  replaceStorage(identity: SeededIdentity, stores: VirtualStores): void {
    this.#database = new VirtualDatabase(identity, stores);
    this.#owner = identity.signer;
  }

  fillStorage(): Promise<Fault> {
    const database = this.#database;
    return this.#inflict('fill the storage of', () => {
      database.isFull = true;
      return () => {
        database.isFull = false;
      };
    });
  }

  #stepWall(milliseconds: number): void {
    this.#wallOffsetMs += milliseconds;
    if (this.#clock !== null) this.#clock.wallOffset += milliseconds;
  }

  jumpClock(milliseconds: number): Promise<Fault> {
    return this.#inflict(`jump by ${milliseconds} ms the clock of`, () => {
      this.#stepWall(milliseconds);
      return () => {
        this.#stepWall(-milliseconds);
      };
    });
  }
}
