/** The places of a page outside its database, for `deleteStored`. */
import type { PagePlaces } from '../host/platform.ts';
import { eraseKeptText } from './kept-text.ts';
import { discardInvitesOf } from './pending-invites.ts';
import { unloadTimes } from './unload-times.ts';

export const pagePlaces: PagePlaces = {
  drafts: (group) => eraseKeptText(group),
  idleTime: (group) => unloadTimes.delete(group),
  pendingInvite: (group) => discardInvitesOf({ group, serverKey: null }),
};
