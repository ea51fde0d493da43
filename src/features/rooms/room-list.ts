/** Merges the room lists of a group's members, for `GroupRooms`. */
import { currentRooms, editionOf, type GroupRoom, isOpenRoom, maxRooms } from '../../identity/group-room.ts';

/**
 * Returns the merged list, in which an unchanged room is the same object as in `known`. The higher `changes` counter
 * wins, and rooms of earlier editions are unlisted. Beyond `maxRooms`, the earliest edition loses its newest rooms.
 */
export function mergeRooms(known: readonly GroupRoom[], received: readonly GroupRoom[]): readonly GroupRoom[] {
  const byId = new Map(known.map((room) => [room.id, room]));
  for (const room of received) {
    if (room.changes > (byId.get(room.id)?.changes ?? -1)) byId.set(room.id, room);
  }
  const rooms = [...byId.values()].sort((one, other) => editionOf(other) - editionOf(one)).slice(0, maxRooms);
  const current = currentRooms(rooms);
  return rooms.map((room) =>
    isOpenRoom(room) && !current.includes(room) ? { ...room, changes: room.changes + 1 } : room,
  );
}
