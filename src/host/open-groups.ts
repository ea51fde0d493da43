/**
 * The groups that are open on this host. Opens and closes them on behalf of `Host`, and routes each incoming frame to
 * its group.
 */
import type { Clock } from '../clock.ts';
import { OverLimit } from '../encoding/msgpack.ts';
import { RaftError } from '../errors.ts';
import type { Group } from '../group/group.ts';
import type { RoomKey } from '../identity/room-name.ts';
import { type GroupId, hostOf } from '../ids.ts';
import { statelessMachine } from '../machine/stateless-machine.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import type { SerialQueue } from '../queue.ts';
import type { StorageUse } from '../storage/browser-quota.ts';
import type { GroupRecord } from '../storage/database.ts';
import { RateLimit } from '../transport/rate-limit.ts';
import type { Connector, GroupFrame, Lane, PeerLink } from '../transport/transport.ts';
import { LocalGroup } from './local-group.ts';
import type { OpeningOptions } from './opening-options.ts';
import { closedError, type GroupPlatform, type Platform, type StoreLock } from './platform.ts';

/** The number of invalid frames after which a link is closed. */
const maxBadFrames = 10;

/** The rate limit for frames addressed to a group that is not open. Some are normal just after a group closes. */
const strayFrames = { burst: 1000, perSecond: 10 };

type AnyGroup = LocalGroup<unknown, never, unknown, unknown>;

/** Opens a stored group, with the signature of `Host.open`. */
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
  /** Serializes changes to stored members. Shared with `Host`, which creates members in the same queue. */
  readonly #changing: SerialQueue;
  /** The number of queued or running changes to stored members. */
  #changes = 0;
  #isClosed = false;

  /**
   * @param changing the queue that serializes changes to group records
   * @param groupClosed called when a group closes or a change completes, but not when the whole host closes
   */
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

  /** The number of open groups plus pending store changes. The host must stay open while this is above zero. */
  get size(): number {
    return this.#groups.size + this.#changes;
  }

  /** Returns whether the group is open or starting. */
  has(group: GroupId): boolean {
    return this.#groups.has(group);
  }

  /** Returns the replica of an open group, or null if the group is not open. */
  replicaOf(group: GroupId): AnyGroup['networked'] | null {
    return this.#groups.get(group)?.networked ?? null;
  }

  /** Records that an open group was found or created in a room. See `LocalGroup.foundIn`. */
  foundIn(group: GroupId, room: RoomKey): void {
    this.#groups.get(group)?.foundIn(room);
  }

  /** Merges the options of a further call into an open group. See `LocalGroup.mergeOptions`. */
  async mergeOptions<State, Command, Result, Value>(
    group: GroupId,
    machine: MachineDefinition<State, Command, Result>,
    options: OpeningOptions<Value>,
  ): Promise<void> {
    const open = this.#groups.get(group) as unknown as LocalGroup<State, Command, Result, Value> | undefined;
    await open?.mergeOptions(machine, options);
  }

  /**
   * Opens a group: as the stored member if `lock` is given, otherwise as a secondary tab. Takes ownership of the lock,
   * and releases it when the group stops or fails to open.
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
      if (machine.name !== record.machine && machine.name !== statelessMachine.name) {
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
    if (this.#isClosed) open.networked.stop(closedError());
    await open.start();
    observer?.groupOpened(open.group as unknown as Group<unknown, never, unknown>);
    return open.group;
  }

  /** @throws RaftError CLOSED */
  #checkOpen(): void {
    if (this.#isClosed) throw closedError();
  }

  /** Queues a change to a stored member, and keeps the host open until it completes. */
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
    open.detach();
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
    const isAccepted =
      open?.networked.connections?.received(link, message, { bytes: frame.byteLength, lane }) ?? this.#mayStray(link);
    if (!isAccepted) this.#countBad(link);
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

  /** Refuses the peer in every group that we share with it. The link closes after the peer has received the reason. */
  #refuseFrames(link: PeerLink, detail: string): void {
    const shared = [...this.#groups.keys()].filter((group) => link.admissionTo(group) !== null);
    for (const group of shared) link.refuse(group, 'malformed', detail);
    if (shared.length === 0) link.close({ reason: 'refused', detail });
  }

  /** Suspends all groups when the page enters the back-forward cache. See `Host.pause`. */
  pause(): void {
    for (const open of this.#groups.values()) open.pause();
  }

  resume(): void {
    for (const open of this.#groups.values()) open.resume();
  }

  /** Makes every member send its final messages while the page unloads. See `Host.leave`. */
  leave(): void {
    for (const { networked: linked } of this.#groups.values()) linked.member.leave();
  }

  /** Closes all groups and links. */
  close(reason: RaftError): void {
    this.#isClosed = true;
    const open = [...this.#groups.values()];
    this.#groups.clear();
    // Stop the members before closing the links, so that a leader can still transfer leadership. Closing the links then
    // notifies all peers immediately.
    for (const group of open) group.networked.stop(reason);
    this.connector.close();
    this.#storageWatch.close();
  }
}

const pollIntervalMs = 30_000;

/** Polls this host's storage usage and caches it for the status, because the measurement is asynchronous and slow. */
class StorageWatch {
  readonly #estimate: () => Promise<StorageUse | null>;
  readonly #changed: () => void;
  readonly #stop: () => void;
  /** The latest measurement. Null before the first one, and if the platform cannot measure storage. */
  latest: StorageUse | null = null;

  /** @param changed called when a measurement differs from the previous one */
  constructor(estimate: () => Promise<StorageUse | null>, clock: Clock, changed: () => void) {
    this.#estimate = estimate;
    this.#changed = changed;
    this.#stop = clock.every(pollIntervalMs, () => this.#poll());
    this.#poll();
  }

  #poll(): void {
    this.#estimate().then(
      (use) => {
        const hasChanged = use?.usage !== this.latest?.usage || use?.quota !== this.latest?.quota;
        this.latest = use;
        if (hasChanged) this.#changed();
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
 * A clock shared by all members on a host, which coalesces timers of the same interval into one. Messages that several
 * groups send to one peer in that task are batched, and a hidden tab wakes up only once.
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

  /** Adds `callback` to the shared timer for this interval. The first call may come early if that timer is running. */
  every(milliseconds: number, callback: () => void): () => void {
    const timer = this.#timers.get(milliseconds) ?? this.#start(milliseconds);
    // Wrap the callback, because two members may pass the same function and the set would merge them.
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

  /** Runs one timer callback and rethrows its error asynchronously, so that the other members still get their tick. */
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
