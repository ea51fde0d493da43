/** Tells all tabs of the writes that can change the list of groups, for `watchGroups`. */
import type { GroupId } from '../../ids.ts';

/** The name of the channel. Each message is the id of a group. */
export const listChangesName = 'flotilla.groups';

/** @param store a group, or one of its outboxes */
export function announceListChange(store: GroupId): void {
  // An open channel can cost a page its place in the back-forward cache.
  const channel = new BroadcastChannel(listChangesName);
  channel.postMessage(store.split('.', 1)[0]);
  channel.close();
}
