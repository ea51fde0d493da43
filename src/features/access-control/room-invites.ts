/** Provides the invite of each room of an access-controlled group. Anyone who knows the room's name can derive it. */
import { RaftError } from '../../errors.ts';
import { editionOf, firstVersionOf, type GroupRoom } from '../../identity/group-room.ts';
import type { GroupId, InviteId } from '../../ids.ts';
import type { InviteKey } from '../../identity/stored-keys.ts';
import { SerialQueue } from '../../queue.ts';
import { openTo, roomInvite } from './invite-links.ts';
import type { Invite } from '../../group/users.ts';
import type { ReplicaView } from './replica-view.ts';

/** The delay before an owner proposes a room's invite again. */
const retryMs = 1000;

/** How many of a room's latest versions are searched for invites. Any editor can raise the version. */
const searchedVersions = 32;

export class RoomInvites {
  /** Returns whether the group admits visitors by invite only. */
  readonly isRequired: () => boolean;
  readonly #replica: ReplicaView;
  readonly #group: GroupId;
  /** The id of each room's invite, by room id. */
  readonly #ids = new Map<GroupId, InviteId>();
  /** The latest pending call of `whenApplied` for each waiter. */
  readonly #waits = new Map<string, symbol>();
  /** Lets a call of `whenApplied` skip its key derivations if it is replaced while it waits for its turn. */
  readonly #derivations = new SerialQueue();

  constructor(replica: ReplicaView, group: GroupId, isRequired: () => boolean) {
    this.isRequired = isRequired;
    this.#replica = replica;
    this.#group = group;
  }

  #inviteOf(room: GroupRoom): Invite | null {
    const id = this.#ids.get(room.id);
    return id === undefined ? null : (this.#replica.table?.invite(id) ?? null);
  }

  /**
   * Returns the invite key for a room, once the group has that room's invite or is closed. On an owner's browser,
   * creates the invite if necessary. The key of a revoked invite is returned too, so that new devices get an explicit
   * denial.
   */
  async keyOf(room: GroupRoom): Promise<InviteKey> {
    const replica = this.#replica;
    const { changes } = replica;
    const { id, key } = await roomInvite(this.#group, room);
    this.#ids.set(room.id, id);
    const isDone = (): boolean => changes.isClosed || (replica.table?.invite(id) ?? null) !== null;
    while (!isDone()) {
      await changes.until(() => isDone() || replica.role === 'owner');
      await replica.whenApplied();
      if (isDone() || replica.role !== 'owner') continue;
      await replica.act({ kind: 'invite', invite: openTo(id, 'editor') }).catch(() => undefined);
      await changes.until(isDone, retryMs);
    }
    return key;
  }

  /** Returns the ids that a room's invites can have in its edition: each listing has its own invite. */
  #idsOf(room: GroupRoom): Promise<readonly InviteId[]> {
    const first = firstVersionOf(editionOf(room));
    const latest = Array.from({ length: searchedVersions }, (_, age) => room.changes - age);
    const versions = [first, ...latest.filter((version) => version > first)];
    return Promise.all(versions.map(async (changes) => (await roomInvite(this.#group, { ...room, changes })).id));
  }

  /**
   * Resolves to true when this member has applied an invite of each room, even a revoked one. Resolves to false if the
   * group closes, or after a later call with the same `waiter`, which bounds the waits that a peer can cause.
   */
  async whenApplied(rooms: readonly GroupRoom[], waiter: string): Promise<boolean> {
    const replica = this.#replica;
    const wait = Symbol();
    if (this.#waits.has(waiter)) replica.changes.notify();
    this.#waits.set(waiter, wait);
    const isReplaced = (): boolean => this.#waits.get(waiter) !== wait;
    const isKnown = (id: InviteId): boolean => (replica.table?.invite(id) ?? null) !== null;
    const candidates = await this.#derivations.run(() =>
      Promise.all(isReplaced() ? [] : rooms.map((room) => this.#idsOf(room))),
    );
    await replica.changes.until(() => isReplaced() || candidates.every((ids) => ids.some(isKnown)));
    if (isReplaced()) return false;
    this.#waits.delete(waiter);
    return !replica.changes.isClosed;
  }

  /** Throws unless this browser may create and revoke invites. The apply loop checks that again. */
  checkMayManage(): void {
    const { table, role } = this.#replica;
    if (table?.isEnabled !== true)
      throw new RaftError('VERSION_NOT_IN_FORCE', 'access control is off: upgrade to a version with `may` first');
    if (!table.rules.hasRight({ role, right: 'manage' }))
      throw new RaftError('NOT_ALLOWED', 'only an owner can change the name of the room');
  }

  /** Creates the invite of `next`, and then revokes those of `previous`. */
  async replace(previous: readonly GroupRoom[], next: GroupRoom): Promise<void> {
    const replica = this.#replica;
    const { id } = await roomInvite(this.#group, next);
    const former = await Promise.all(previous.map((room) => this.#idsOf(room)));
    await replica.act({ kind: 'invite', invite: openTo(id, 'editor') });
    const valid = former.flat().filter((invite) => replica.table?.invite(invite)?.endedBy === null);
    await Promise.all(valid.map((invite) => replica.act({ kind: 'revoke', invite })));
  }

  /**
   * Returns whether a room's invite was revoked. Its name then admits no new devices until an owner relists the room.
   */
  hasEnded(room: GroupRoom): boolean {
    const invite = this.#inviteOf(room);
    return invite !== null && invite.endedBy !== null;
  }
}
