/** The places of a page outside its database, for `deleteStored`. */
import type { PagePlaces } from '../host/platform.ts';
import { deleteDrafts, type DraftPlaces, memoryErasers, passDrafts, textStorage } from './kept-text.ts';
import { discardInvitesOf } from './pending-invites.ts';
import { forgetAtAddresses } from './remembered-group.ts';
import { unloadTimes } from './unload-times.ts';

const draftPlaces: DraftPlaces = {
  localStorage: textStorage(() => localStorage),
  sessionStorage: textStorage(() => sessionStorage),
  memory: {
    erase(group) {
      for (const erase of memoryErasers) erase(group);
    },
  },
};

export const pagePlaces: PagePlaces = {
  drafts: (group, deletion) => deleteDrafts(draftPlaces, group, deletion),
  passDrafts: (group, next, seemsLast) => passDrafts(draftPlaces, group, next, seemsLast),
  idleTime: (group) => unloadTimes.delete(group),
  pendingInvite: (group) => discardInvitesOf({ group, serverKey: null }),
  lastAtAddress: forgetAtAddresses,
};
