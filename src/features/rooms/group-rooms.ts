/**
 * Advertises a group in its rooms. Every member with full access stores all of the group's rooms and advertises in
 * each, however it joined, so the name resolves while any of them is online. Members exchange the list when they
 * connect and after each change. Every tab advertises, not only the primary: otherwise the room would be empty during a
 * failover, and a visitor could create a second group.
 *
 * `rename` replaces all rooms by one of a later edition. Under access control, a member accepts and sends such a room
 * only once it has applied the room's invite. The invite proves that an owner has chosen the name, and it follows every
 * earlier removal in the log, so a lagging member cannot pass the room's key to a removed user.
 */
import { pause } from '../../clock.ts';
import { RaftError, type RoomGroup } from '../../errors.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { FeatureMessage, GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import {
  currentRooms,
  firstVersionOf,
  type GroupRoom,
  isOpenRoom,
  latestEdition,
  type RoomKey,
} from '../../identity/group-room.ts';
import { type GroupId, roomMember } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import { describeGroup } from './describe-group.ts';
import { roomOf } from './room-discovery.ts';
import { mergeRooms } from './room-list.ts';
import type { InviteKey } from '../../identity/stored-keys.ts';

/** Supplies each room's invite in an access-controlled group. */
export interface RoomInviteSource {
  /** Returns whether a visitor needs an invite. False for a log-only member of a group without access control. */
  isRequired(): boolean;
  /** Resolves with the room's invite key, once the group has created that invite. */
  keyOf(room: GroupRoom): Promise<InviteKey>;
  /** Returns whether the room's invite was revoked. */
  hasEnded(room: GroupRoom): boolean;
  /** Throws unless this browser may create and revoke invites. */
  checkMayManage(): void;
  /** Creates the invite of `next`, and revokes those of `previous`. */
  replace(previous: readonly GroupRoom[], next: GroupRoom): Promise<void>;
  /** Resolves to true when the rooms' invites are applied here, or to false after a later call with this `waiter`. */
  whenApplied(rooms: readonly GroupRoom[], waiter: string): Promise<boolean>;
}

/** How long `#publish` waits for another member to confirm a change. Members that run release 0.1 never confirm. */
const confirmMs = 2000;

/** How long an unlisted group is reopened so that it can connect to, and notify, a member that still advertises it. */
const notifyRivalMs = 10_000;

/** The delay before a failed write of the rooms is retried. */
const retryMs = 1000;

/** The maximum number of conflicts that a group reports, because anyone in a room can advertise groups. */
const maxConflicts = 8;

export class GroupRooms implements GroupFeature {
  readonly #context: FeatureContext;
  /** Null if the group's secret alone admits a visitor. */
  #invites: RoomInviteSource | null;
  #all: readonly GroupRoom[];
  /** The rooms in which we advertise, each with the function that leaves it. */
  readonly #entered = new Map<GroupId, () => void>();
  /**
   * The invite key of each room, with the room's `changes` counter that it belongs to, because relisting a room creates
   * a new invite. `key` is null until the group has that invite.
   */
  readonly #keys = new Map<GroupId, { readonly changes: number; readonly key: InviteKey | null }>();
  /** The rival groups in our rooms that `#handleRival` is currently handling. */
  readonly #rivals = new Set<GroupId>();
  /** Called when another member reports a room list that includes all our changes. */
  #confirmed: () => void = () => undefined;
  #cancelRetry: () => void = () => undefined;
  /** Ends the waits of `#publish`, whose timers no longer fire once the host has closed. */
  readonly #closed = Promise.withResolvers<void>();

  constructor(context: FeatureContext, invites: RoomInviteSource | null) {
    this.#context = context;
    this.#invites = invites;
    this.#all = mergeRooms([], context.record.rooms ?? []);
  }

  start(): void {
    if (this.#invites?.isRequired() === false) this.#invites = null;
  }

  close(): void {
    this.#closed.resolve();
  }

  onAttached(): void {
    this.#reconcile();
  }

  onDetached(): void {
    this.#reconcile();
  }

  onPeerConnected(peer: AdmittedLink): void {
    if (this.#all.length > 0) this.#send([peer]);
  }

  onMessage(message: FeatureMessage, { link }: AdmittedLink): boolean {
    if (message.kind === 'Rooms')
      this.#whenVerified(message.rooms, `from ${link.peer}`, () => this.merge(message.rooms));
    return true;
  }

  /** Runs `action` once this member has applied the invite of a new name in `rooms`. See the top of this file. */
  #whenVerified(rooms: readonly GroupRoom[], waiter: string, action: () => void): void {
    if (this.#invites === null || latestEdition(rooms) === 0) {
      action();
      return;
    }
    void this.#invites.whenApplied(currentRooms(rooms), waiter).then((isApplied) => {
      if (isApplied) action();
    });
  }

  /** Merges rooms that this host has found or another member has sent, then persists and broadcasts any change. */
  merge(rooms: readonly GroupRoom[]): void {
    const updates = mergeRooms(this.#all, rooms).filter((room) => !this.#all.includes(room));
    if (this.#all.every(({ id, changes }) => rooms.some((room) => room.id === id && room.changes >= changes)))
      this.#confirmed();
    if (updates.length > 0) this.#changeWithRetry(updates);
  }

  /** Retries a failed write, because `merge` ignores a room that it already knows when a peer sends it again. */
  #changeWithRetry(rooms: readonly GroupRoom[]): void {
    const { platform, replicas } = this.#context;
    this.#change(rooms).catch(() => {
      this.#cancelRetry();
      this.#cancelRetry = platform.clock.after(retryMs, () => {
        if (!replicas.isStopped()) this.#changeWithRetry([]);
      });
    });
  }

  /** Lists the group in its current rooms, or unlists it from them. Listing also replaces a room's revoked invite. */
  async setOpen(isOpen: boolean): Promise<void> {
    const invites = this.#invites;
    const current = currentRooms(this.#all);
    const others = current.filter((room) => isOpenRoom(room) !== isOpen);
    const ended = current.filter((room) => isOpen && isOpenRoom(room) && invites?.hasEnded(room) === true);
    await this.#publish([
      ...others.map((room) => ({ ...room, changes: room.changes + 1 })),
      // Adding 2 unlists and relists the room, which gives it a new invite.
      ...ended.map((room) => ({ ...room, changes: room.changes + 2 })),
    ]);
  }

  /** @throws RaftError NOT_ALLOWED, VERSION_NOT_IN_FORCE */
  checkMayRename(): void {
    this.#invites?.checkMayManage();
  }

  /**
   * Lists the group in the room `key`, and unlists it from all others.
   * @param index the commit index, which orders this name after those that this member has not received yet
   */
  async rename({ id, access }: RoomKey, index: number): Promise<void> {
    const edition = Math.max(index, latestEdition(this.#all) + 1);
    const room = { id, access, changes: firstVersionOf(edition) };
    await this.#invites?.replace(this.#all, room);
    await this.#publish([room]);
  }

  /**
   * Changes rooms. If another member with full access is connected, waits up to `confirmMs` for it to store the change,
   * so that this page can close right afterwards.
   */
  async #publish(rooms: readonly GroupRoom[]): Promise<void> {
    const wasSent = await this.#change(rooms);
    if (!wasSent) return;
    const confirmed = new Promise<void>((resolve) => (this.#confirmed = resolve));
    await Promise.race([confirmed, this.#closed.promise, pause(this.#context.platform.clock, confirmMs)]);
  }

  /** Applies, persists and broadcasts changed rooms. Returns whether they were sent to at least one member. */
  async #change(rooms: readonly GroupRoom[]): Promise<boolean> {
    const { record, platform, attachment } = this.#context;
    this.#all = mergeRooms(this.#all, rooms);
    this.#reconcile();
    await platform.database.updateGroup(record.group, { rooms: this.#all });
    return this.#send([...attachment.connections.links]);
  }

  /** Sends the rooms to those of `peers` that have full access, and returns whether there was any. */
  #send(peers: readonly AdmittedLink[]): boolean {
    const { attachment } = this.#context;
    const rooms = this.#all;
    const hasFullAccess = ({ admission }: AdmittedLink): boolean =>
      attachment.connections.access.kindOf(admission) === 'full';
    const recipients = peers.filter(hasFullAccess);
    for (const peer of recipients) {
      this.#whenVerified(rooms, `to ${peer.link.peer}`, () => {
        // The peer may have been removed or demoted during the wait, and `sendOver` filters only admitted links.
        const { links } = attachment.connections;
        const admitted = [...links].find(({ link }) => link === peer.link);
        if (admitted !== undefined && hasFullAccess(admitted))
          links.sendOver(peer.link, { kind: 'Rooms', rooms }, 'control');
      });
    }
    return recipients.length > 0;
  }

  #reconcile(): void {
    const { isAttached } = this.#context.attachment;
    const wanted = this.#all.filter((room) => isAttached && isOpenRoom(room) && this.#hasKey(room));
    for (const [id, leave] of this.#entered) {
      if (wanted.some((room) => room.id === id)) continue;
      this.#entered.delete(id);
      leave();
    }
    for (const room of wanted) if (!this.#entered.has(room.id)) this.#entered.set(room.id, this.#enter(room));
  }

  /** Returns whether the room's invite key is available, and requests it if not. Always true without access control. */
  #hasKey(room: GroupRoom): boolean {
    const invites = this.#invites;
    const known = this.#keys.get(room.id);
    if (invites === null || known?.changes === room.changes) return known?.key !== null;
    const { id, changes } = room;
    this.#keys.set(id, { changes, key: null });
    void invites.keyOf(room).then((key) => {
      if (this.#keys.get(id)?.changes !== changes) return;
      this.#keys.set(id, { changes, key });
      this.#reconcile();
    });
    return false;
  }

  #enter(key: GroupRoom): () => void {
    const { record, connector, platform, machine } = this.#context;
    const offer = { group: record.group, access: record.access, signaling: record.signaling };
    const describe = (): RoomGroup => describeGroup(this.#context.group);
    const invite = this.#keys.get(key.id)?.key;
    const room = roomOf({ key, connector, clock: platform.clock, member: roomMember(platform.database.host) });
    return room.visit({
      signaling: offer.signaling,
      isLogOnly: isLogOnly(machine.version),
      offer: () => ({ ...offer, about: describe(), ...(invite && { key: invite }) }),
      changed: () => {
        for (const { group, about } of room.offers) {
          if (group !== offer.group)
            void this.#handleRival(key.id, group, about === undefined ? [describe()] : [describe(), about]);
        }
      },
    });
  }

  /**
   * Handles another group that is advertised in one of our rooms, by reporting a conflict. If this host has stored that
   * group as unlisted, its advertiser missed the change, and may never meet a member that knows of it. In that case we
   * reopen our member of that group briefly to notify the advertiser.
   */
  async #handleRival(roomId: GroupId, other: GroupId, groups: readonly RoomGroup[]): Promise<void> {
    const { database, clock } = this.#context.platform;
    if (this.#rivals.has(other)) return;
    this.#rivals.add(other);
    const stored = await database.group(other).catch(() => null);
    if (stored?.rooms?.some((room) => room.id === roomId && !isOpenRoom(room)) !== true) {
      this.#rivals.delete(other);
      this.#reportConflict(other, groups);
      return;
    }
    const member = await this.#context.openAnother(stored).catch(() => null);
    await pause(clock, notifyRivalMs);
    this.#rivals.delete(other);
    member?.close();
  }

  #reportConflict(other: GroupId, groups: readonly RoomGroup[]): void {
    const { group } = this.#context;
    if (group.status().conflicts.length >= maxConflicts) return;
    const message =
      `group ${other} was created under the same room name as this group, ${group.id}, and they cannot be ` +
      'merged: choose one and open it by its id';
    group.control.reportConflict(other, new RaftError('ROOM_CONFLICT', message, { cause: [group.id, other], groups }));
  }
}
