/**
 * The groups that are open on this host. `Host` opens and closes them here, and the links of the host hand over every
 * frame, which goes to the group that it names.
 */
import type { Clock } from '../clock.ts';
import { OverLimit } from '../encoding/msgpack.ts';
import { RaftError } from '../errors.ts';
import type { Group } from '../group/group.ts';
import type { RoomKey } from '../identity/room-name.ts';
import { type GroupId, hostOf } from '../ids.ts';
import { anyMachine } from '../machine/stateless-machine.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import type { SerialQueue } from '../queue.ts';
import type { StorageUse } from '../storage/browser-quota.ts';
import type { GroupRecord } from '../storage/database.ts';
import { RateLimit } from '../transport/rate-limit.ts';
import type { Connector, GroupFrame, Lane, PeerLink } from '../transport/transport.ts';
import { LocalGroup } from './local-group.ts';
import type { OpeningOptions } from './opening-options.ts';
import { closedError, type GroupPlatform, type Platform, type StoreLock } from './platform.ts';

/** A link is closed after so many invalid frames. */
const maxBadFrames = 10;

/** Frames for a group that is not open here: after a group is closed, some frames for it still arrive. */
const strayFrames = { burst: 1000, perSecond: 10 };

type AnyGroup = LocalGroup<unknown, never, unknown, unknown>;

/** See `Host.open`. */
type OpenStored = <State, Command, Result, Value>(
  machine: MachineDefinition<State, Command, Result>,
  record: GroupRecord,
  options: OpeningOptions<Value>,
) => Promise<{ close(): void }>;

export class OpenGroups {
  readonly connector: Connector;
  readonly #platform: GroupPlatform;
  readonly #groupClosed: () => void;
  readonly #openStored: OpenStored;
  readonly #storageWatch: StorageWatch;
  readonly #groups = new Map<GroupId, AnyGroup>();
  readonly #badFrames = new WeakMap<PeerLink, number>();
  readonly #strayFrames = new WeakMap<PeerLink, RateLimit>();
  /** Changes stored members, one at a time, and not while one is being created. */
  readonly #changing: SerialQueue;
  /** Members that are being changed now. */
  #changes = 0;
  #isClosed = false;

  /** @param changing runs changes of the records of groups
   * @param groupClosed called when a group was closed, but not when all are closed with the host */
  constructor(platform: Platform, changing: SerialQueue, groupClosed: () => void, openStored: OpenStored) {
    const { estimateStorage = () => Promise.resolve(null), clock, connector } = platform;
    this.#platform = { ...platform, memberClock: new MemberClock(clock) };
    this.#groupClosed = groupClosed;
    this.#openStored = openStored;
    this.#changing = changing;
    this.#storageWatch = new StorageWatch(estimateStorage, clock, () => {
      for (const { group } of this.#groups.values()) group.changed();
    });
    this.connector = connector((link, frame, lane) => this.#received(link, frame, lane));
  }

  /** Number of groups that need this host. */
  get size(): number {
    return this.#groups.size + this.#changes;
  }

  /** Whether the group is open, or is starting. */
  has(group: GroupId): boolean {
    return this.#groups.has(group);
  }

  /** See `Host.replicaOf`. */
  replicaOf(group: GroupId): AnyGroup['linked'] | null {
    return this.#groups.get(group)?.linked ?? null;
  }

  /** See `LocalGroup.foundIn`. */
  foundIn(group: GroupId, room: RoomKey): void {
    this.#groups.get(group)?.foundIn(room);
  }

  /** See `LocalGroup.follow`. */
  async follow<State, Command, Result, Value>(
    group: GroupId,
    machine: MachineDefinition<State, Command, Result>,
    options: OpeningOptions<Value>,
  ): Promise<void> {
    const open = this.#groups.get(group) as unknown as LocalGroup<State, Command, Result, Value> | undefined;
    await open?.follow(machine, options);
  }

  /**
   * Opens a group: as the member that is stored, or, without the lock, following the tab that has it. The lock is
   * released in the end, also when this fails.
   * @throws RaftError CLOSED, WRONG_MACHINE, STORAGE_CORRUPT, STORAGE_FAILED
   */
  async open<State, Command, Result, Value>(
    machine: MachineDefinition<State, Command, Result>,
    record: GroupRecord,
    options: OpeningOptions<Value>,
    lock: StoreLock | null,
  ): Promise<Group<State, Command, Result, Value>> {
    const { observer, database } = this.#platform;
    let open: LocalGroup<State, Command, Result, Value>;
    try {
      this.#checkOpen();
      if (machine.name !== record.machine && machine.name !== anyMachine.name) {
        throw new RaftError('WRONG_MACHINE', `the group replicates the machine ${record.machine}, not ${machine.name}`);
      }
      if (hostOf(record.member) !== database.host) {
        const message = `member ${record.member} has no host key in this database; rejoin as a new member`;
        throw new RaftError('STORAGE_CORRUPT', message);
      }
      open = await LocalGroup.create({
        machine,
        record,
        options,
        lock,
        platform: this.#platform,
        connector: this.connector,
        storageUse: () => this.#storageWatch.latest,
        change: (action) => this.#change(action),
        openAnother: (stored) => this.#openStored(machine, stored, options),
        ended: () => this.#ended(record.group),
      });
    } catch (error) {
      lock?.release();
      throw error;
    }
    this.#groups.set(record.group, open as unknown as AnyGroup);
    if (this.#isClosed) open.linked.stop(closedError());
    await open.start();
    observer?.groupOpened(open.group as unknown as Group<unknown, never, unknown>);
    return open.group;
  }

  /** @throws RaftError CLOSED */
  #checkOpen(): void {
    if (this.#isClosed) throw closedError();
  }

  /** Changes a stored member, while this host stays open for it. */
  async #change(action: () => Promise<void>): Promise<void> {
    this.#changes++;
    try {
      await this.#changing.run(action);
    } finally {
      this.#changes--;
      if (!this.#isClosed) this.#groupClosed();
    }
  }

  #ended(group: GroupId): void {
    const open = this.#groups.get(group);
    if (open === undefined) return;
    this.#groups.delete(group);
    open.leave();
    this.#groupClosed();
  }

  #received(link: PeerLink, frame: Uint8Array, lane: Lane): void {
    let addressed: GroupFrame | null;
    try {
      addressed = link.decode(frame);
    } catch (error) {
      if (error instanceof OverLimit) this.#refuseFrames(link, error.message);
      else this.#countBad(link);
      return;
    }
    if (addressed === null) return;
    const { group, message } = addressed;
    const open = this.#groups.get(group);
    const isTaken =
      open?.linked.peers?.received(link, message, { bytes: frame.byteLength, lane }) ?? this.#mayStray(link);
    if (!isTaken) this.#countBad(link);
  }

  #mayStray(link: PeerLink): boolean {
    const now = this.#platform.clock.now();
    const rateLimit = this.#strayFrames.get(link) ?? new RateLimit(strayFrames.burst, strayFrames.perSecond, now);
    this.#strayFrames.set(link, rateLimit);
    return rateLimit.take(now);
  }

  #countBad(link: PeerLink): void {
    const count = (this.#badFrames.get(link) ?? 0) + 1;
    this.#badFrames.set(link, count);
    if (count >= maxBadFrames) this.#refuseFrames(link, 'too many invalid frames');
  }

  /** Refuses the other end in every group that both are in, which ends the link once it has read why. */
  #refuseFrames(link: PeerLink, detail: string): void {
    const shared = [...this.#groups.keys()].filter((group) => link.admissionTo(group) !== null);
    for (const group of shared) link.refuse(group, 'malformed', detail);
    if (shared.length === 0) link.close({ reason: 'refused', detail });
  }

  /** See `Host.pause`. */
  pause(): void {
    for (const open of this.#groups.values()) open.pause();
  }

  resume(): void {
    for (const open of this.#groups.values()) open.resume();
  }

  /** See `Host.leave`. */
  leave(): void {
    for (const { linked } of this.#groups.values()) linked.member.leave();
  }

  /** Closes all groups and links. */
  close(reason: RaftError): void {
    this.#isClosed = true;
    const open = [...this.#groups.values()];
    this.#groups.clear();
    // Members say their last word while they still have links: a leader asks another voter to take over. The closed
    // links tell the rest at once that this host is gone.
    for (const group of open) group.linked.stop(reason);
    this.connector.close();
    this.#storageWatch.close();
  }
}

const askEveryMs = 30_000;

/** Measures now and then how much storage this host uses, which takes time. The status shows the latest. */
class StorageWatch {
  readonly #ask: () => Promise<StorageUse | null>;
  readonly #changed: () => void;
  readonly #stop: () => void;
  /** Null before the first measurement, and where the platform cannot tell. */
  latest: StorageUse | null = null;

  /** @param changed called when the latest measurement differs from the one before */
  constructor(ask: () => Promise<StorageUse | null>, clock: Clock, changed: () => void) {
    this.#ask = ask;
    this.#changed = changed;
    this.#stop = clock.every(askEveryMs, () => this.#look());
    this.#look();
  }

  #look(): void {
    this.#ask().then(
      (use) => {
        const isNews = use?.usage !== this.latest?.usage || use?.quota !== this.latest?.quota;
        this.latest = use;
        if (isNews) this.#changed();
      },
      () => {
        // Keep the last measurement.
      },
    );
  }

  close(): void {
    this.#stop();
  }
}

interface SharedTimer {
  readonly callbacks: Set<() => void>;
  readonly stop: () => void;
}

/**
 * The clock of all members on a host: the timers of one interval are one timer, which calls them in one event. What the
 * groups send to the same peer in that event travels together, and a hidden tab wakes up once for all of them.
 */
export class MemberClock implements Clock {
  readonly #clock: Clock;
  readonly #timers = new Map<number, SharedTimer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  wallTime(): number {
    return this.#clock.wallTime();
  }

  /** The first call may come early, since the timer may be running. */
  every(milliseconds: number, callback: () => void): () => void {
    const timer = this.#timers.get(milliseconds) ?? this.#start(milliseconds);
    // Two members may pass the same function.
    const call = (): void => {
      callback();
    };
    timer.callbacks.add(call);
    return () => {
      if (!timer.callbacks.delete(call) || timer.callbacks.size > 0) return;
      this.#timers.delete(milliseconds);
      timer.stop();
    };
  }

  #start(milliseconds: number): SharedTimer {
    const callbacks = new Set<() => void>();
    const stop = this.#clock.every(milliseconds, () => {
      for (const call of callbacks) this.#isolated(call);
    });
    const timer = { callbacks, stop };
    this.#timers.set(milliseconds, timer);
    return timer;
  }

  /** An error in one member must not take the tick from the others. */
  #isolated(call: () => void): void {
    try {
      call();
    } catch (error) {
      this.#clock.defer(() => {
        throw error;
      });
    }
  }

  defer(callback: () => void): void {
    this.#clock.defer(callback);
  }

  later(callback: () => void): void {
    this.#clock.later(callback);
  }
}
