/**
 * Advertises a group in its rooms. Every member with full access stores all of the group's rooms and advertises in
 * each, however it joined, so the name resolves while any of them is online. Members exchange the list when they
 * connect and after each change. Every tab advertises, not only the primary: otherwise the room would be empty during a
 * failover, and a visitor could create a second group.
 */
import { type Clock, pause } from '../../clock.ts';
import type { RoomGroup } from '../../errors.ts';
import type { InviteKey } from '../access-control/invite-key.ts';
import { type GroupRoom, isOpenRoom, maxRooms } from '../../identity/room-name.ts';
import type { GroupId, NodeId } from '../../ids.ts';
import type { Database, GroupRecord } from '../../storage/database.ts';
import type { Connector, RoomOffer } from '../../transport/transport.ts';
import { roomOf } from './room-discovery.ts';

export interface GroupRoomsInit {
  /** The data that a visitor needs to join the group. */
  readonly offer: Omit<RoomOffer, 'about' | 'key'>;
  /** Supplies each room's invite in an access-controlled group. Null otherwise. */
  readonly invites: RoomInvites | null;
  readonly describe: () => RoomGroup;
  readonly connector: Connector;
  readonly clock: Clock;
  /** The member id that this host uses in rooms. */
  readonly member: NodeId;
  readonly save: (rooms: readonly GroupRoom[]) => Promise<void>;
  /** Sends the rooms to all connected members with full access. Returns whether there was any. */
  readonly broadcast: (rooms: readonly GroupRoom[]) => boolean;
  /** Called when another group is advertised in one of this group's rooms. */
  readonly conflictsWith: (other: GroupId, groups: readonly RoomGroup[]) => void;
  readonly database: Pick<Database, 'group'>;
  /** Opens another group that is stored on this host. */
  readonly open: (stored: GroupRecord) => Promise<{ close(): void }>;
}

export interface RoomInvites {
  /** Resolves with the room's invite key, once the group has created that invite. */
  keyOf(room: GroupRoom): Promise<InviteKey>;
  /** Returns whether the room's invite was revoked. */
  hasEnded(room: GroupRoom): boolean;
}

/** How long `setOpen` waits for another member to confirm a change. Members that run release 0.1 never confirm. */
const confirmMs = 2000;

/** How long an unlisted group is reopened so that it can connect to, and notify, a member that still advertises it. */
const notifyRivalMs = 10_000;

export class GroupRooms {
  readonly #init: GroupRoomsInit;
  readonly #known = new Map<GroupId, GroupRoom>();
  /** The rooms in which we advertise, each with the function that leaves it. */
  readonly #entered = new Map<GroupId, () => void>();
  /**
   * The invite key of each room, with the room's `changes` counter that it belongs to, because relisting a room creates
   * a new invite. `key` is null until the group has that invite.
   */
  readonly #keys = new Map<GroupId, { readonly changes: number; readonly key: InviteKey | null }>();
  /** The rival groups in our rooms that `#handleRival` is currently handling. */
  readonly #rivals = new Set<GroupId>();
  #isAttached = false;
  /** Called when another member reports a room list that includes all our changes. */
  #confirmed: () => void = () => undefined;

  /** @param stored the rooms in this host's group record */
  constructor(init: GroupRoomsInit, stored: readonly GroupRoom[]) {
    this.#init = init;
    for (const room of stored) this.#known.set(room.id, room);
  }

  get all(): readonly GroupRoom[] {
    return [...this.#known.values()];
  }

  /** Merges rooms that this host has found or another member has sent. The higher `changes` counter wins. */
  merge(rooms: readonly GroupRoom[]): void {
    const updates = rooms.filter(({ id, changes }) => {
      const known = this.#known.get(id);
      return known === undefined ? this.#known.size < maxRooms : changes > known.changes;
    });
    if (this.all.every(({ id, changes }) => rooms.some((room) => room.id === id && room.changes >= changes)))
      this.#confirmed();
    // If the write fails, the change is not sent to peers. Another member will send it to us again.
    if (updates.length > 0) this.#change(updates).catch(() => undefined);
  }

  /**
   * Lists the group in all of its rooms, or unlists it from all. If another member is connected, waits up to
   * `confirmMs` for it to store the change, so that this page can close right afterwards.
   */
  async setOpen(isOpen: boolean): Promise<void> {
    const { invites } = this.#init;
    const others = this.all.filter((room) => isOpenRoom(room) !== isOpen);
    const ended = this.all.filter((room) => isOpen && isOpenRoom(room) && invites?.hasEnded(room) === true);
    const wasSent = await this.#change([
      ...others.map((room) => ({ ...room, changes: room.changes + 1 })),
      // Adding 2 unlists and relists the room, which gives it a new invite.
      ...ended.map((room) => ({ ...room, changes: room.changes + 2 })),
    ]);
    if (!wasSent) return;
    const confirmed = new Promise<void>((resolve) => (this.#confirmed = resolve));
    await Promise.race([confirmed, pause(this.#init.clock, confirmMs)]);
  }

  /** Applies, persists and broadcasts changed rooms. Returns whether they were sent to at least one member. */
  async #change(rooms: readonly GroupRoom[]): Promise<boolean> {
    const { save, broadcast } = this.#init;
    for (const room of rooms) this.#known.set(room.id, room);
    this.#reconcile();
    await save(this.all);
    return broadcast(this.all);
  }

  enter(): void {
    this.#isAttached = true;
    this.#reconcile();
  }

  leave(): void {
    this.#isAttached = false;
    this.#reconcile();
  }

  #reconcile(): void {
    for (const room of this.#known.values()) {
      const leave = this.#entered.get(room.id);
      const isWanted = this.#isAttached && isOpenRoom(room) && this.#hasKey(room);
      if (isWanted && leave === undefined) this.#entered.set(room.id, this.#enter(room));
      if (isWanted || leave === undefined) continue;
      this.#entered.delete(room.id);
      leave();
    }
  }

  /** Returns whether the room's invite key is available, and requests it if not. Always true without access control. */
  #hasKey(room: GroupRoom): boolean {
    const { invites } = this.#init;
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
    const { offer, describe } = this.#init;
    const invite = this.#keys.get(key.id)?.key;
    const room = roomOf({ ...this.#init, key });
    return room.visit({
      signaling: offer.signaling,
      offer: () => ({ ...offer, about: describe(), ...(invite && { key: invite }) }),
      changed: () => {
        for (const { group, about } of room.offers) {
          if (group !== offer.group)
            void this.#handleRival(group, about === undefined ? [describe()] : [describe(), about]);
        }
      },
    });
  }

  /**
   * Handles another group that is advertised in one of our rooms, by reporting a conflict. If this host has stored that
   * group as unlisted, its advertiser missed the change, and may never meet a member that knows of it. In that case we
   * reopen our member of that group briefly to notify the advertiser.
   */
  async #handleRival(other: GroupId, groups: readonly RoomGroup[]): Promise<void> {
    const { conflictsWith, database, open, clock } = this.#init;
    if (this.#rivals.has(other)) return;
    this.#rivals.add(other);
    const stored = await database.group(other).catch(() => null);
    if (stored?.rooms?.some((room) => !isOpenRoom(room)) !== true) {
      this.#rivals.delete(other);
      conflictsWith(other, groups);
      return;
    }
    const member = await open(stored).catch(() => null);
    await pause(clock, notifyRivalMs);
    this.#rivals.delete(other);
    member?.close();
  }
}
