/**
 * The groups that are open on this host. Opens and closes them on behalf of `Host`, and routes each incoming frame to
 * its group.
 */
import { OverLimit } from '../encoding/msgpack.ts';
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { statelessName } from '../machine/define/stateless-machine.ts';
import type { SerialQueue } from '../queue.ts';
import type { StorageUse } from '../storage/browser-quota.ts';
import type { GroupRecord } from '../storage/database.ts';
import { RateLimit } from '../transport/rate-limit.ts';
import type { Connector, GroupFrame, Lane, PeerLink } from '../transport/transport.ts';
import type { Features } from './feature-context.ts';
import type { AnyGroup, AnyMachine } from './feature.ts';
import { type GroupContainer, type LoadRequest, LocalGroup } from './local-group.ts';
import { MemberClock } from './member-clock.ts';
import type { OpeningOptions } from './opening-options.ts';
import { closedError, type GroupPlatform, type Platform, type StoreLock } from './platform.ts';
import { StorageWatch } from './storage-watch.ts';

/** The number of invalid frames after which a link is closed. */
const maxBadFrames = 10;

/** The rate limit for frames addressed to a group that is not open. Some are normal just after a group closes. */
const strayFrames = { burst: 1000, perSecond: 10 };

/** The host, as its open groups use it. */
export interface OpenGroupsOwner {
  /** Opens a stored group, or shares the open instance. */
  open(machine: AnyMachine, record: GroupRecord, options: OpeningOptions<unknown>): Promise<{ close(): void }>;
  /** Called when a group closes or a change to a store completes, but not when the whole host closes. */
  released(): void;
}

export class OpenGroups implements GroupContainer {
  readonly connector: Connector;
  readonly features: Features;
  readonly platform: GroupPlatform;
  /** The groups that are open or starting. Only this class changes the map. */
  readonly byId: Map<GroupId, LocalGroup> = new Map();
  readonly #owner: OpenGroupsOwner;
  readonly #storageWatch: StorageWatch;
  readonly #ignoreRequests: (() => void) | undefined;
  readonly #badFrames = new WeakMap<PeerLink, number>();
  readonly #strayFrames = new WeakMap<PeerLink, RateLimit>();
  /** Serializes changes to stored members. Shared with `Host`, which creates members in the same queue. */
  readonly #changing: SerialQueue;
  /** The number of queued or running changes to stored members. */
  #changes = 0;
  #isClosed = false;

  /** @param changing the queue that serializes changes to group records */
  constructor(platform: Platform, features: Features, changing: SerialQueue, owner: OpenGroupsOwner) {
    const { estimateStorage = () => Promise.resolve(null), clock, connector } = platform;
    this.platform = { ...platform, memberClock: new MemberClock(clock) };
    this.features = features;
    this.#owner = owner;
    this.#changing = changing;
    const changed = (): void => {
      for (const { group } of this.byId.values()) group.control.changed();
    };
    this.#storageWatch = new StorageWatch(estimateStorage, clock, changed);
    this.#ignoreRequests = platform.requests?.subscribe(changed);
    this.connector = connector((link, frame, lane) => this.#received(link, frame, lane));
  }

  /** The number of open groups plus pending store changes. The host must stay open while this is above zero. */
  get size(): number {
    return this.byId.size + this.#changes;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get storageUse(): StorageUse | null {
    return this.#storageWatch.latest;
  }

  /** Returns a group that is open or starting. */
  get(group: GroupId): LocalGroup | undefined {
    return this.byId.get(group);
  }

  /**
   * Opens a group: as the stored member if `lock` is given, otherwise as a secondary tab. Takes ownership of the lock,
   * and releases it when the group stops or fails to open.
   * @throws RaftError CLOSED, WRONG_MACHINE, STORAGE_CORRUPT, STORAGE_FAILED
   */
  async open(request: LoadRequest, lock: StoreLock | null): Promise<AnyGroup> {
    const { machine, record } = request;
    const { observer } = this.platform;
    let open: LocalGroup;
    try {
      this.#checkOpen();
      if (machine.name !== record.machine && machine.name !== statelessName) {
        throw new RaftError('WRONG_MACHINE', `the group replicates the machine ${record.machine}, not ${machine.name}`);
      }
      open = await LocalGroup.load(this, request, lock);
    } catch (error) {
      lock?.release();
      throw error;
    }
    if (request.addFeature) open.features.push(request.addFeature(open));
    this.byId.set(record.group, open);
    if (this.#isClosed) open.replicas.networked.stop(closedError());
    await open.start(request);
    observer?.groupOpened(open.group);
    return open.group;
  }

  /** @throws RaftError CLOSED */
  #checkOpen(): void {
    if (this.#isClosed) throw closedError();
  }

  openStored(machine: AnyMachine, record: GroupRecord, options: OpeningOptions<unknown>): Promise<{ close(): void }> {
    // A group that is already open would warn about the options of another one.
    return this.#owner.open(machine, record, this.get(record.group)?.options ?? options);
  }

  async changeStore(action: () => Promise<void>): Promise<void> {
    this.#changes++;
    try {
      await this.#changing.run(action);
    } finally {
      this.#changes--;
      if (!this.#isClosed) this.#owner.released();
    }
  }

  groupStopped(group: GroupId): void {
    const open = this.byId.get(group);
    if (open === undefined) return;
    this.byId.delete(group);
    open.attachment.detach();
    this.#owner.released();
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
    const open = this.byId.get(group);
    const isAccepted =
      open?.attachment.connections.received(link, message, { bytes: frame.byteLength, lane }) ?? this.#mayStray(link);
    if (!isAccepted) this.#countBad(link);
  }

  #mayStray(link: PeerLink): boolean {
    const now = this.platform.clock.now();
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
    const shared = [...this.byId.keys()].filter((group) => link.admissionTo(group) !== null);
    for (const group of shared) link.refuse(group, 'malformed', detail);
    if (shared.length === 0) link.close({ reason: 'refused', detail });
  }

  /** Suspends all groups when the page enters the back-forward cache. See `Host.pause`. */
  pause(): void {
    for (const open of this.byId.values()) open.pause();
  }

  resume(): void {
    for (const open of this.byId.values()) open.resume();
  }

  /** Makes every member send its final messages while the page unloads. See `Host.leave`. */
  leave(): void {
    for (const open of this.byId.values()) open.leaving();
    for (const { replicas } of this.byId.values()) replicas.networked.member.leave();
  }

  /** Closes all groups and links. */
  close(reason: RaftError): void {
    this.#isClosed = true;
    const open = [...this.byId.values()];
    for (const group of open) group.leaving();
    this.byId.clear();
    // Stop the members before closing the links, so that a leader can still transfer leadership. Closing the links then
    // notifies all peers immediately.
    for (const group of open) group.replicas.networked.stop(reason);
    this.connector.close();
    this.#storageWatch.close();
    this.#ignoreRequests?.();
  }
}
