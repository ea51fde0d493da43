/** The rooms of a group, as they are stored and sent. `features/rooms/room-key.ts` derives their keys. */
import type { FieldReader } from '../encoding/field-reader.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { type AccessSecret, isFullAccess } from './derived-keys.ts';

/** The id and secret of a room, derived from its name and password. */
export interface RoomKey {
  /** The room's id. */
  readonly id: GroupId;
  /** The room's access secret. */
  readonly access: AccessSecret;
}

/** A room that resolves to a group. Every member with full access stores it. */
export interface GroupRoom extends RoomKey {
  /**
   * The room's version. It starts at `firstVersionOf` its edition, and increases whenever the room is unlisted or
   * listed again. When members disagree, the higher version wins.
   */
  readonly changes: number;
}

/** Returns whether the group is currently listed in the room, which is the case after an even number of changes. */
export const isOpenRoom = ({ changes }: GroupRoom): boolean => changes % 2 === 0;

const versionsPerEdition = 2 ** 20;

/**
 * Returns the edition of a room: 0 for the group's original names, and a higher number for each `setRoomName`. It is
 * the high part of `changes`, so that members of every release store and forward it.
 */
export const editionOf = ({ changes }: GroupRoom): number => Math.floor(changes / versionsPerEdition);

export const firstVersionOf = (edition: number): number => edition * versionsPerEdition;

export const latestEdition = (rooms: readonly GroupRoom[]): number => Math.max(0, ...rooms.map(editionOf));

/** Returns the rooms, listed or not, that no later name has replaced. */
export function currentRooms(rooms: readonly GroupRoom[]): readonly GroupRoom[] {
  const latest = latestEdition(rooms);
  return rooms.filter((room) => editionOf(room) === latest);
}

/** The maximum number of rooms per group. Each room costs every member one signaling subscription. */
export const maxRooms = 16;

/** Flattens the first `maxRooms` rooms into array fields, for storage and for the wire. */
export function roomFields(rooms: readonly GroupRoom[]): unknown[] {
  return rooms.slice(0, maxRooms).flatMap(({ id, access, changes }) => [id, access, changes]);
}

/**
 * Decodes the rooms that `roomFields` has encoded.
 * @throws RangeError for malformed fields
 */
export function readRooms(fields: FieldReader): readonly GroupRoom[] {
  const rooms: GroupRoom[] = [];
  while (fields.remaining > 0) {
    if (rooms.length === maxRooms) throw new RangeError(`more than ${maxRooms} rooms`);
    rooms.push({ id: fields.text(isGroupId), access: fields.text(isFullAccess), changes: fields.integer() });
  }
  return rooms;
}
