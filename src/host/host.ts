/**
 * One tab or process: it has an identity, a database, links to other hosts, and replicas of groups. The tabs of a
 * browser share the identity and the database. The entries for browsers and Node open one host and call it to create,
 * join, restore and open groups.
 */
import { orNull, whole } from '../arguments.ts';
import { emptyState } from '../core/initial-state.ts';
import { RaftError } from '../errors.ts';
import { Closable } from '../group/closable.ts';
import type { Group } from '../group/group.ts';
import { accessKindOf, newAccess } from '../identity/derived-keys.ts';
import { noKeys } from '../identity/stored-keys.ts';
import { type Invite, readInvite, serverKeyOf } from '../identity/invite.ts';
import { type GroupRoom, isOpenRoom, type RoomKey } from '../identity/room-name.ts';
import { aGroupId, type GroupId, type HostId, type RandomBytes, roomMember } from '../ids.ts';
import { aMachine, type MachineDefinition } from '../machine/machine.ts';
import { aRecord, type Database, type GroupChange, type GroupRecord, storeOf } from '../storage/database.ts';
import { newGroupId, storeNewMember } from '../storage/new-member.ts';
import { SerialQueue } from '../queue.ts';
import { noWebRtc, refusedAddress } from '../transport/transport.ts';
import { closedError, type Platform, type StoreLock, unsharedLock, randomOf } from './platform.ts';
import type { GroupReplica } from './group-replica.ts';
import { OpenGroups } from './open-groups.ts';
import { anAddress, type OpeningOptions, readOpening } from './opening-options.ts';
import type { Room, RoomRequest } from './rooms/room.ts';
import { forgetMember, newReplicaId } from './stored-member.ts';

export interface HostParts extends Platform {
  /** Called when the last open group is closed and no room is left. */
  readonly idle: () => void;
  /** Called when the host is closed. */
  readonly release: () => void;
}

type AnyGroup = Group<unknown, never, unknown>;

interface EnteredRoom {
  /** Until it has found the group. */
  readonly room: Pick<Room<never, never, never, never>, 'end' | 'pause' | 'resume'>;
  readonly entered: Promise<AnyGroup>;
}

/** The member of a group that is about to be opened. */
interface StoredMember {
  readonly record: GroupRecord;
  readonly isNew: boolean;
}

const aTime = whole(0);

/** Whether a room leads to a stored group, or has, if it is the one that is wanted. */
function isFoundIn({ group, room, rooms = [] }: GroupRecord, id: GroupId, wanted: GroupId | null): boolean {
  const known = rooms.find((one) => one.id === id);
  return known === undefined ? room === id : isOpenRoom(known) || group === wanted;
}

export class Host extends Closable {
  readonly id: HostId;
  readonly #parts: HostParts;
  readonly #groups: OpenGroups;
  /** Rooms whose groups this host is looking for. */
  readonly #rooms = new Map<GroupId, EnteredRoom>();
  /** Creates members one at a time: a second member of the same group would take the first one's record. */
  readonly #creating = new SerialQueue();
  /** Groups that are open here, or are being opened: each is opened once. */
  readonly #opened = new Map<GroupId, Promise<AnyGroup>>();
  #isClosed = false;

  constructor(parts: HostParts) {
    super();
    this.id = parts.database.host;
    this.#parts = parts;
    this.#groups = new OpenGroups(
      parts,
      this.#creating,
      () => this.#idleIfUnused(),
      (...given) => this.open(...given),
    );
  }

  /** Returns the replica behind an open group, for the upkeep of a server; null if the group is not open. @internal */
  replicaOf(group: GroupId): GroupReplica<unknown, never, unknown> | null {
    return this.#groups.replicaOf(group);
  }

  get openGroups(): number {
    return this.#groups.size;
  }

  /** Returns the records of all groups stored on this host, whether open or not. */
  async groups(): Promise<readonly GroupRecord[]> {
    this.#checkOpen();
    // A member may be moving into another generation.
    return this.#creating.run(() => this.#parts.database.groups());
  }

  /** Counts the commands in this host's outboxes for a group. */
  async waiting(record: GroupRecord): Promise<number> {
    this.#checkOpen();
    const { group } = aRecord(record, 'record');
    return this.#parts.database.waiting(group, storeOf(record));
  }

  /**
   * Deletes the local data of groups that have not been opened on this host since `before`. To avoid data loss, it
   * skips groups with pending commands and groups that were never seen on another browser.
   * @param before a time in milliseconds since the Unix epoch
   * @returns the records of the deleted groups
   */
  async forgetUnused(before: number): Promise<readonly GroupRecord[]> {
    this.#checkOpen();
    aTime(before, 'before');
    const forgotten: GroupRecord[] = [];
    for (const record of await this.groups()) {
      const { group, usedAt = Infinity, seen = {} } = record;
      const isElsewhere = Object.values(seen).some(({ isSameBrowser }) => !isSameBrowser);
      if (usedAt >= before || !isElsewhere || (await this.waiting(record)) > 0) continue;
      try {
        await this.forget(group);
        forgotten.push(record);
      } catch (error) {
        // Another tab has it open.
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
    aMachine(machine, 'machine');
    orNull(anAddress)(signaling, 'signaling');
    return this.#create(machine, { signaling }, readOpening(options));
  }

  async #create<State, Command, Result, Value>(
    machine: MachineDefinition<State, Command, Result>,
    how: Pick<GroupRecord, 'signaling' | 'room'>,
    options: OpeningOptions<Value>,
    room?: GroupRoom,
  ): Promise<Group<State, Command, Result, Value>> {
    const group = newGroupId(randomOf(this.#parts));
    const access = newAccess(randomOf(this.#parts));
    const hasPeople = machine.hasPeople?.(machine.version) === true;
    const random = randomOf(this.#parts);
    const keys = hasPeople ? { keys: await (await import('./people-access.ts')).firstKeys(group, random) } : {};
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
   * Opens a group with its lock, or gives the one that is open here: it closes when its last caller has closed it.
   * @param prepare stores the member, or what has changed in its record. It gets the lock, or null when another tab of
   * this browser runs the member: then this one follows it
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
        // No other host has heard of a new member. The caller needs the first error; a record that is left does no
        // harm.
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

  /** Gives a group that another call has opened here, and that follows these options as well; null if it has ended. */
  async #share<State, Command, Result, Value>(
    opened: Promise<AnyGroup>,
    machine: MachineDefinition<State, Command, Result>,
    options: OpeningOptions<Value>,
  ): Promise<Group<State, Command, Result, Value> | null> {
    const shared = (await opened) as unknown as Group<State, Command, Result, Value>;
    if (!shared.hold()) return null;
    try {
      await this.#groups.follow(shared.id, machine, options);
      return shared;
    } catch (error) {
      shared.close();
      throw error;
    }
  }

  async #lockOf(group: GroupId): Promise<StoreLock | null> {
    const { shared } = this.#parts;
    if (shared === undefined) return unsharedLock;
    // A group that was just closed in this tab holds its lock until its last write is done.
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
    aMachine(machine, 'machine');
    return this.#join(machine, readInvite(invite), readOpening(options));
  }

  async #join<State, Command, Result, Value>(
    machine: MachineDefinition<State, Command, Result>,
    { group, signaling, access, key }: Invite,
    options: OpeningOptions<Value>,
    room?: GroupId,
  ): Promise<Group<State, Command, Result, Value>> {
    const inRoom = room && { room };
    return this.#openOnce(machine, group, options, async (lock) => {
      // The member may be moving into another generation.
      const stored = await this.#creating.run(() => this.#parts.database.group(group));
      // Who was removed and is invited again comes back as another member.
      const isOut = key !== undefined && stored?.keys?.isOut === true && stored.keys.cameBy !== key;
      if (isOut && lock !== null) await forgetMember(this.#parts, stored);
      const known = isOut ? null : stored;
      const isSpare = known?.keys?.isSpare === true || (known !== null && known.keys?.cameBy !== key);
      const keys = key && { keys: { ...(known?.keys ?? noKeys), cameBy: key, isSpare } };
      if (known === null) {
        const record = { group, signaling, access, machine: machine.name, ...inRoom, ...keys };
        return this.#storeNew(record, 'newcomer', lock);
      }
      // An invite can extend the stored access, but a read-only one, or one without a server, takes nothing away.
      return this.#storeChange(known, {
        signaling: signaling ?? known.signaling,
        access: accessKindOf(access) === 'full' ? access : known.access,
        ...inRoom,
        ...keys,
      });
    });
  }

  /**
   * Enters a room and opens its group: the member that this host has of it, or the group that another host in the room
   * offers, or a new one if there is none. From then on all members of the group offer it there. Called by `enterRoom`.
   * @param Rooms the class `Room`, which is no part of the pages that open none
   * @throws RaftError ROOM_CONFLICT, ABORTED, BANNED, REMOVED, and what `create`, `join` and `open` throw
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
    const opening = readOpening(options);
    const { signaling, meant, ...search } = request;
    const { clock } = this.#parts;
    const known = this.#rooms.get(key.id);
    if (known !== undefined) {
      const shared = await this.#share(known.entered, machine, opening);
      if (shared !== null) return shared;
    }
    type Found = Group<State, Command, Result, Value>;
    const foundHere = async (opening: Promise<Found>): Promise<Found> => {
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
        foundHere(
          this.#openOnce(machine, record.group, opening, () =>
            this.#storeChange(record, { signaling: signaling ?? record.signaling, room: key.id }),
          ),
        ),
      create: async () =>
        foundHere(
          meant === undefined
            ? this.#create(machine, { signaling, room: key.id }, opening, { ...key, changes: 0 })
            : this.openRoom(Rooms, machine, await meant(), { ...search, signaling }, options),
        ),
      join: (invite) => foundHere(this.#join(machine, invite, opening, key.id)),
      left: () => {
        this.#rooms.delete(key.id);
        this.#idleIfUnused();
      },
    });
    const entered = room.enter();
    // A room that ended at once is not in the list any more.
    if (!room.isOver) this.#rooms.set(key.id, { room, entered: entered as unknown as Promise<AnyGroup> });
    return entered;
  }

  /**
   * Called by `restoreMember`. Stores a member that is made from a backup; it is not opened.
   * @param restore writes the member into the database
   * @internal
   */
  async restore(restore: (database: Database, random: RandomBytes) => Promise<GroupRecord>): Promise<GroupRecord> {
    this.#checkOpen();
    return this.#creating.run(() => restore(this.#parts.database, randomOf(this.#parts)));
  }

  /**
   * Deletes this host's member of a group and all its stored data. The group is not notified, so remove a voter from
   * the group first.
   * @throws RaftError INVALID_ARGUMENT if the group is open in any tab; NO_SUCH_GROUP, STORAGE_FAILED
   */
  async forget(group: GroupId): Promise<void> {
    this.#checkOpen();
    aGroupId(group, 'group');
    const lock = this.#groups.has(group) ? null : await this.#lockOf(group);
    if (lock === null) throw new RaftError('INVALID_ARGUMENT', 'the group is open in this browser: close it first');
    try {
      // A group with a damaged record exists as well.
      const record = await this.#parts.database.group(group).catch(() => undefined);
      if (record === null) throw new RaftError('NO_SUCH_GROUP', 'no such group is stored on this host');
      await forgetMember(this.#parts, record ?? { group });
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
    aMachine(machine, 'machine');
    aRecord(record, 'record');
    const opening = readOpening(options);
    return this.#openOnce(machine, record.group, opening, () => Promise.resolve({ record, isNew: false }));
  }

  /**
   * Stores a member of a group that this host has none of, before any other host hears of it: a member that others know
   * and that is then lost cannot be replaced. The `first` member of a group begins as its only voter (M15). A
   * `newcomer` begins without a configuration, and learns it from the log.
   * @param lock null when another tab is becoming the member: nothing is stored here
   */
  async #storeNew(
    group: Omit<GroupRecord, 'member'>,
    kind: 'first' | 'newcomer',
    lock: StoreLock | null,
  ): Promise<StoredMember> {
    const member = newReplicaId(this.#parts);
    const record = { ...group, member };
    if (lock === null) return { record, isNew: false };
    if (kind === 'newcomer') this.#checkReach(group.signaling);
    const state = emptyState(kind === 'first' ? [member] : []);
    await this.#creating.run(() => storeNewMember(this.#parts.database, record, state));
    return { record, isNew: true };
  }

  async #storeChange(before: GroupRecord, change: GroupChange): Promise<StoredMember> {
    const record = { ...before, ...change };
    const { signaling, access, room, keys } = record;
    const isNew = signaling !== before.signaling || access !== before.access || room !== before.room;
    if (isNew || keys?.cameBy !== before.keys?.cameBy) {
      await this.#parts.database.updateGroup(before.group, change);
    }
    return { record, isNew: false };
  }

  /**
   * Checks that this host can reach members of a group that it has not stored.
   * @throws RaftError NOT_SUPPORTED
   */
  #checkReach(signaling: string | null): void {
    const { tabs, others, refuses } = this.#groups.connector.reach;
    // Where each tab has a store of its own, or none, another tab may have the group.
    const mayBeInTab = tabs && (signaling === null || this.#parts.shared === undefined);
    if (!mayBeInTab && signaling !== null && refuses?.(signaling) === true) {
      throw new RaftError('NOT_SUPPORTED', refusedAddress);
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
    if (this.#groups.size === 0 && this.#rooms.size === 0) this.#parts.idle();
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
    this.#parts.release();
  }
}
