/** Provides the invite of each room of an access-controlled group. Anyone who knows the room's name can derive it. */
import type { GroupRoom } from '../../identity/group-room.ts';
import type { GroupId, InviteId } from '../../ids.ts';
import type { InviteKey } from '../../identity/stored-keys.ts';
import { openTo, roomInvite } from './invite-links.ts';
import type { Invite } from '../../group/users.ts';
import type { ReplicaView } from './replica-view.ts';

/** The delay before an owner proposes a room's invite again. */
const retryMs = 1000;

export class RoomInvites {
  /** Returns whether the group admits visitors by invite only. */
  readonly isRequired: () => boolean;
  readonly #replica: ReplicaView;
  readonly #group: GroupId;
  /** The id of each room's invite, by room id. */
  readonly #ids = new Map<GroupId, InviteId>();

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

  /**
   * Returns whether a room's invite was revoked. Its name then admits no new devices until an owner relists the room.
   */
  hasEnded(room: GroupRoom): boolean {
    const invite = this.#inviteOf(room);
    return invite !== null && invite.endedBy !== null;
  }
}
