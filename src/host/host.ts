/**
 * A host is one tab or process, with an identity, a database, links to other hosts, and replicas of groups. The tabs of
 * a browser share the identity and the database. The browser and Node entry points use a host to create, join, restore
 * and open groups.
 */
import { orNull, integerInRange } from '../arguments.ts';
import { emptyState } from '../core/initial-state.ts';
import { RaftError } from '../errors.ts';
import { Closable } from '../group/closable.ts';
import type { Group } from '../group/group.ts';
import { accessKindOf, newAccess } from '../identity/derived-keys.ts';
import { noKeys } from '../identity/stored-keys.ts';
import { type Invite, readInvite, serverKeyOf } from '../identity/invite.ts';
import { type GroupRoom, isOpenRoom, type RoomKey } from '../identity/room-name.ts';
import { validateGroupId, type GroupId, type HostId, type RandomBytes, roomMember } from '../ids.ts';
import { validateMachine, type MachineDefinition } from '../machine/machine.ts';
import {
  validateGroupRecord,
  type Database,
  type GroupChange,
  type GroupRecord,
  storeOf,
} from '../storage/database.ts';
import { newGroupId, storeNewMember } from '../storage/new-member.ts';
import { SerialQueue } from '../queue.ts';
import { noWebRtc, insecureAddressProblem } from '../transport/transport.ts';
import { closedError, type Platform, type StoreLock, unsharedLock, randomOf } from './platform.ts';
import type { GroupReplica } from './group-replica.ts';
import { OpenGroups } from './open-groups.ts';
import { validateAddress, type OpeningOptions, validateOpenOptions } from './opening-options.ts';
import type { Room, RoomRequest } from '../features/rooms/room.ts';
import { deleteMember, newReplicaId } from './stored-member.ts';

export interface HostDeps extends Platform {
  /** Called when the host has no open group and no room search left. */
  readonly idle: () => void;
  /** Called when the host closes, to release the platform's resources. */
  readonly release: () => void;
}

type AnyGroup = Group<unknown, never, unknown>;

interface EnteredRoom {
  /** The search for the room's group. */
  readonly room: Pick<Room<never, never, never, never>, 'end' | 'pause' | 'resume'>;
  readonly entered: Promise<AnyGroup>;
}

/** The record of a group that is about to be opened, and whether its member was just created. */
interface StoredMember {
  readonly record: GroupRecord;
  readonly isNew: boolean;
}

const validateTime = integerInRange(0);

/**
 * Returns whether room `id` resolves to this stored group. A group that was unlisted from the room matches only if it
 * is the `wanted` one.
 */
function isFoundIn({ group, room, rooms = [] }: GroupRecord, id: GroupId, wanted: GroupId | null): boolean {
  const known = rooms.find((one) => one.id === id);
  return known === undefined ? room === id : isOpenRoom(known) || group === wanted;
}

export class Host extends Closable {
  readonly id: HostId;
  readonly #deps: HostDeps;
  readonly #groups: OpenGroups;
  /** The rooms in which this host is searching for a group, by room id. */
  readonly #rooms = new Map<GroupId, EnteredRoom>();
  /**
   * Serializes the creation and modification of stored members, so that two calls cannot overwrite one group's record.
   */
  readonly #creating = new SerialQueue();
  /** The groups that are open or opening. Concurrent calls for one group share its promise. */
  readonly #opened = new Map<GroupId, Promise<AnyGroup>>();
  #isClosed = false;

  constructor(deps: HostDeps) {
    super();
    this.id = deps.database.host;
    this.#deps = deps;
    this.#groups = new OpenGroups(
      deps,
      this.#creating,
      () => this.#idleIfUnused(),
      (...given) => this.open(...given),
    );
  }

  /** Returns the replica of an open group, for server maintenance, or null if the group is not open. @internal */
  replicaOf(group: GroupId): GroupReplica<unknown, never, unknown> | null {
    return this.#groups.replicaOf(group);
  }

  get openGroups(): number {
    return this.#groups.size;
  }

  /** Returns the records of all groups stored on this host, whether open or not. */
  async groups(): Promise<readonly GroupRecord[]> {
    this.#checkOpen();
    // Wait for queued changes: a member may be moving to another generation.
    return this.#creating.run(() => this.#deps.database.groups());
  }

  /** Counts the commands in this host's outboxes for a group. */
  async waiting(record: GroupRecord): Promise<number> {
    this.#checkOpen();
    const { group } = validateGroupRecord(record, 'record');
    return this.#deps.database.waiting(group, storeOf(record));
  }

  /**
   * Deletes the local data of groups that have not been opened on this host since `before`. To avoid data loss, it
   * skips groups with pending commands and groups that were never seen on another browser.
   * @param before a time in milliseconds since the Unix epoch
   * @returns the records of the deleted groups
   */
  async forgetUnused(before: number): Promise<readonly GroupRecord[]> {
    this.#checkOpen();
    validateTime(before, 'before');
    const forgotten: GroupRecord[] = [];
    for (const record of await this.groups()) {
      const { group, usedAt = Infinity, seen = {} } = record;
      const isElsewhere = Object.values(seen).some(({ isSameBrowser }) => !isSameBrowser);
      if (usedAt >= before || !isElsewhere || (await this.waiting(record)) > 0) continue;
      try {
        await this.forget(group);
        forgotten.push(record);
      } catch (error) {
        // INVALID_ARGUMENT means that the group is open in some tab, so skip it.
        if (!(error instanceof RaftError) || error.code !== 'INVALID_ARGUMENT') throw error;
      }
    }
    return forgotten;
  }

  /**
   * Creates a group with this host as its only member. Resolves when that member has become leader and committed its
   * first entry.
   * @param signaling the URL of the signaling server; null to limit the group to the tabs of this browser
   * @throws RaftError with the same codes as `open`
   */
  async create<State, Command, Result, Value = unknown>(
    machine: MachineDefinition<State, Command, Result>,
    signaling: string | null,
    options: OpeningOptions<Value> = {},
  ): Promise<Group<State, Command, Result, Value>> {
    this.#checkOpen();
    validateMachine(machine, 'machine');
    orNull(validateAddress)(signaling, 'signaling');
    return this.#create(machine, { signaling }, validateOpenOptions(options));
  }

  async #create<State, Command, Result, Value>(
    machine: MachineDefinition<State, Command, Result>,
    how: Pick<GroupRecord, 'signaling' | 'room'>,
    options: OpeningOptions<Value>,
    room?: GroupRoom,
  ): Promise<Group<State, Command, Result, Value>> {
    const group = newGroupId(randomOf(this.#deps));
    const access = newAccess(randomOf(this.#deps));
    const hasPeople = machine.hasPeople?.(machine.version) === true;
    const random = randomOf(this.#deps);
    const keys = hasPeople
      ? { keys: await (await import('../features/access-control/people-access.ts')).firstKeys(group, random) }
      : {};
    const record = {
      ...how,
      group,
      access,
      machine: machine.name,
      ...keys,
      ...(hasPeople && room && { rooms: [room] }),
    };
    return this.#openOnce(machine, group, options, (lock) => this.#storeNew(record, 'first', lock));
  }

  /**
   * Opens a group, or returns the instance that is already open on this host. A shared instance closes when its last
   * caller closes it.
   * @param prepare stores a new member or updates the existing record. It receives the store lock, or null if another
   *   tab holds the lock and this tab becomes a secondary.
   */
  async #openOnce<State, Command, Result, Value>(
    machine: MachineDefinition<State, Command, Result>,
    group: GroupId,
    options: OpeningOptions<Value>,
    prepare: (lock: StoreLock | null) => Promise<StoredMember>,
  ): Promise<Group<State, Command, Result, Value>> {
    const known = this.#opened.get(group);
    if (known !== undefined) {
      const shared = await this.#share(known, machine, options);
      if (shared !== null) return shared;
    }
    const open = async (): Promise<Group<State, Command, Result, Value>> => {
      const lock = await this.#lockOf(group);
      const { record, isNew } = await prepare(lock).catch((error: unknown) => {
        lock?.release();
        throw error;
      });
      try {
        return await this.#groups.open(machine, record, options, lock);
      } catch (error) {
        // Delete the new member, which no other host knows yet. Ignore a cleanup failure: the caller needs the original
        // error, and a leftover record is harmless.
        if (isNew) await this.forget(group).catch(() => undefined);
        throw error;
      }
    };
    const opening = open();
    const opened = opening as unknown as Promise<AnyGroup>;
    this.#opened.set(group, opened);
    const forget = (): void => {
      if (this.#opened.get(group) === opened) this.#opened.delete(group);
    };
    opened.then((result) => result.on('stopped', forget), forget);
    return opening;
  }

  /**
   * Acquires a reference to a group that another call has opened, and merges `options` into it. Returns null if that
   * group has stopped.
   */
  async #share<State, Command, Result, Value>(
    opened: Promise<AnyGroup>,
    machine: MachineDefinition<State, Command, Result>,
    options: OpeningOptions<Value>,
  ): Promise<Group<State, Command, Result, Value> | null> {
    const shared = (await opened) as unknown as Group<State, Command, Result, Value>;
    if (!shared.retain()) return null;
    try {
      await this.#groups.mergeOptions(shared.id, machine, options);
      return shared;
    } catch (error) {
      shared.close();
      throw error;
    }
  }

  async #lockOf(group: GroupId): Promise<StoreLock | null> {
    const { shared } = this.#deps;
    if (shared === undefined) return unsharedLock;
    // A group that was just closed in this tab holds its lock until its last write completes.
    await shared.database.flush?.();
    return shared.locks.take(group);
  }

  /**
   * Joins a group: opens this host's existing member, or creates a new one that requests admission.
   * @param invite the invite, or a URL that contains it
   * @throws RaftError INVALID_INVITE; NOT_SUPPORTED if this host cannot connect to the group's members; any error of
   * `open`
   */
  async join<State, Command, Result, Value = unknown>(
    machine: MachineDefinition<State, Command, Result>,
    invite: string | Invite,
    options: OpeningOptions<Value> = {},
  ): Promise<Group<State, Command, Result, Value>> {
    this.#checkOpen();
    validateMachine(machine, 'machine');
    return this.#join(machine, readInvite(invite), validateOpenOptions(options));
  }

  async #join<State, Command, Result, Value>(
    machine: MachineDefinition<State, Command, Result>,
    { group, signaling, access, key }: Invite,
    options: OpeningOptions<Value>,
    room?: GroupId,
  ): Promise<Group<State, Command, Result, Value>> {
    const inRoom = room && { room };
    return this.#openOnce(machine, group, options, async (lock) => {
      // Wait for queued changes: the member may be moving to another generation.
      const stored = await this.#creating.run(() => this.#deps.database.group(group));
      // A removed browser that has a new invite rejoins under a new member id.
      const isOut = key !== undefined && stored?.keys?.isOut === true && stored.keys.cameBy !== key;
      if (isOut && lock !== null) await deleteMember(this.#deps, stored);
      const known = isOut ? null : stored;
      const isSpare = known?.keys?.isSpare === true || (known !== null && known.keys?.cameBy !== key);
      const keys = key && { keys: { ...(known?.keys ?? noKeys), cameBy: key, isSpare } };
      if (known === null) {
        const record = { group, signaling, access, machine: machine.name, ...inRoom, ...keys };
        return this.#storeNew(record, 'newcomer', lock);
      }
      // An invite can add access or a server address, but never downgrades or removes the stored ones.
      return this.#storeChange(known, {
        signaling: signaling ?? known.signaling,
        access: accessKindOf(access) === 'full' ? access : known.access,
        ...inRoom,
        ...keys,
      });
    });
  }

  /**
   * Resolves a room to its group and opens it. Prefers a stored group, then one that another host advertises, and
   * otherwise creates one. Members with full access then advertise the group in the room. Called by `enterRoom`.
   * @param Rooms the `Room` class, injected so that pages without rooms do not bundle it
   * @throws RaftError ROOM_CONFLICT, ABORTED, BANNED, REMOVED, and any error of `create`, `join` and `open`
   * @internal
   */
  async openRoom<State, Command, Result, Value = unknown>(
    Rooms: typeof Room,
    machine: MachineDefinition<State, Command, Result>,
    key: RoomKey,
    request: RoomRequest,
    options: OpeningOptions<Value> = {},
  ): Promise<Group<State, Command, Result, Value>> {
    this.#checkOpen();
    const opening = validateOpenOptions(options);
    const { signaling, meant, ...search } = request;
    const { clock } = this.#deps;
    const known = this.#rooms.get(key.id);
    if (known !== undefined) {
      const shared = await this.#share(known.entered, machine, opening);
      if (shared !== null) return shared;
    }
    type Found = Group<State, Command, Result, Value>;
    const registerInRoom = async (opening: Promise<Found>): Promise<Found> => {
      const group = await opening;
      this.#groups.foundIn(group.id, key);
      return group;
    };
    const room = new Rooms<State, Command, Result, Value>({
      ...request,
      connector: this.#groups.connector,
      clock,
      key,
      member: roomMember(this.id),
      stored: async () => (await this.groups()).filter((record) => isFoundIn(record, key.id, request.wanted)),
      open: (record) =>
        registerInRoom(
          this.#openOnce(machine, record.group, opening, () =>
            this.#storeChange(record, { signaling: signaling ?? record.signaling, room: key.id }),
          ),
        ),
      create: async () =>
        registerInRoom(
          meant === undefined
            ? this.#create(machine, { signaling, room: key.id }, opening, { ...key, changes: 0 })
            : this.openRoom(Rooms, machine, await meant(), { ...search, signaling }, options),
        ),
      join: (invite) => registerInRoom(this.#join(machine, invite, opening, key.id)),
      left: () => {
        this.#rooms.delete(key.id);
        this.#idleIfUnused();
      },
    });
    const entered = room.enter();
    // If the search ended synchronously, `left` has already run, and nothing would remove this entry.
    if (!room.isOver) this.#rooms.set(key.id, { room, entered: entered as unknown as Promise<AnyGroup> });
    return entered;
  }

  /**
   * Stores a member restored from a backup, without opening it. Called by `restoreMember`.
   * @param restore writes the member to the database
   * @internal
   */
  async restore(restore: (database: Database, random: RandomBytes) => Promise<GroupRecord>): Promise<GroupRecord> {
    this.#checkOpen();
    return this.#creating.run(() => restore(this.#deps.database, randomOf(this.#deps)));
  }

  /**
   * Deletes this host's member of a group and all its stored data. The group is not notified, so remove a voter from
   * the group first.
   * @throws RaftError INVALID_ARGUMENT if the group is open in any tab; NO_SUCH_GROUP, STORAGE_FAILED
   */
  async forget(group: GroupId): Promise<void> {
    this.#checkOpen();
    validateGroupId(group, 'group');
    const lock = this.#groups.has(group) ? null : await this.#lockOf(group);
    if (lock === null) throw new RaftError('INVALID_ARGUMENT', 'the group is open in this browser: close it first');
    try {
      // A record that cannot be read still counts as existing, so that a damaged group can be deleted.
      const record = await this.#deps.database.group(group).catch(() => undefined);
      if (record === null) throw new RaftError('NO_SUCH_GROUP', 'no such group is stored on this host');
      await deleteMember(this.#deps, record ?? { group });
    } finally {
      lock.release();
    }
  }

  /**
   * Opens a stored group by its record and starts this host's member.
   * @throws RaftError CLOSED, WRONG_MACHINE, STORAGE_CORRUPT, STORAGE_FAILED
   */
  async open<State, Command, Result, Value = unknown>(
    machine: MachineDefinition<State, Command, Result>,
    record: GroupRecord,
    options: OpeningOptions<Value> = {},
  ): Promise<Group<State, Command, Result, Value>> {
    this.#checkOpen();
    validateMachine(machine, 'machine');
    validateGroupRecord(record, 'record');
    const opening = validateOpenOptions(options);
    return this.#openOnce(machine, record.group, opening, () => Promise.resolve({ record, isNew: false }));
  }

  /**
   * Creates and persists this host's member of a group. This happens before any peer learns its id, because a member
   * that loses its store cannot return under that id. The `first` member bootstraps the group as its only voter (M15).
   * A `newcomer` starts without a configuration and learns it from the log.
   * @param lock null if another tab holds the store lock and creates the member; nothing is stored then
   */
  async #storeNew(
    group: Omit<GroupRecord, 'member'>,
    kind: 'first' | 'newcomer',
    lock: StoreLock | null,
  ): Promise<StoredMember> {
    const member = newReplicaId(this.#deps);
    const record = { ...group, member };
    if (lock === null) return { record, isNew: false };
    if (kind === 'newcomer') this.#checkReach(group.signaling);
    const state = emptyState(kind === 'first' ? [member] : []);
    await this.#creating.run(() => storeNewMember(this.#deps.database, record, state));
    return { record, isNew: true };
  }

  async #storeChange(before: GroupRecord, change: GroupChange): Promise<StoredMember> {
    const record = { ...before, ...change };
    const { signaling, access, room, keys } = record;
    const isNew = signaling !== before.signaling || access !== before.access || room !== before.room;
    if (isNew || keys?.cameBy !== before.keys?.cameBy) {
      await this.#deps.database.updateGroup(before.group, change);
    }
    return { record, isNew: false };
  }

  /**
   * Checks that this host has a transport that can reach the members of a group that it is about to join.
   * @throws RaftError NOT_SUPPORTED
   */
  #checkReach(signaling: string | null): void {
    const { tabs, others, refuses } = this.#groups.connector.reach;
    // If tabs do not share a database, another tab may have the group even though this one has no record of it.
    const mayBeInTab = tabs && (signaling === null || this.#deps.shared === undefined);
    if (!mayBeInTab && signaling !== null && refuses?.(signaling) === true) {
      throw new RaftError('NOT_SUPPORTED', insecureAddressProblem);
    }
    if (mayBeInTab || (signaling !== null && others) || serverKeyOf(signaling) !== null) return;
    const message =
      signaling === null
        ? 'the invite is for the tabs of one browser, which this page cannot find: create the group with a signaling server'
        : noWebRtc;
    throw new RaftError('NOT_SUPPORTED', message);
  }

  /** @throws RaftError CLOSED */
  #checkOpen(): void {
    if (this.#isClosed) throw closedError();
  }

  #idleIfUnused(): void {
    if (this.#groups.size === 0 && this.#rooms.size === 0) this.#deps.idle();
  }

  /**
   * Suspends the host when the page enters the back-forward cache. Other tabs take over its members, and it leaves all
   * rooms and closes all connections. Its groups stay open.
   */
  pause(): void {
    for (const { room } of this.#rooms.values()) room.pause();
    this.#groups.pause();
  }

  resume(): void {
    this.#groups.resume();
    for (const { room } of this.#rooms.values()) room.resume();
  }

  /** Sends the final messages that let other hosts fail over quickly while the page unloads. See `Member.leave`. */
  leave(): void {
    this.#groups.leave();
  }

  /** Closes all groups, rooms and connections of this host. Members on other hosts keep running. */
  close(reason: RaftError = closedError()): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const { room } of [...this.#rooms.values()]) room.end(reason);
    this.#groups.close(reason);
    this.#deps.release();
  }
}
