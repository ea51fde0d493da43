/** Remembers the group of `openFromUrl` in this tab, for a reload at an address that lacks the invite. */
import { type GroupId, isGroupId } from '../ids.ts';
import { isRevisit } from './invite-address.ts';
import { tabStorage } from './web-storage.ts';

/** The frames of a tab share `sessionStorage`, so their keys include their query and position. */
function storageKey(): string {
  const key = `flotilla group at ${location.pathname}`;
  if (parent === window) return key;
  const siblings = Array.from({ length: parent.length }, (_, index) => parent[index]);
  return `${key}${location.search} in frame ${siblings.indexOf(window)}`;
}

export function rememberGroup(id: GroupId): void {
  tabStorage.set(storageKey(), id);
}

export function clearRememberedGroup(id: GroupId): void {
  for (const key of tabStorage.keys()) {
    if (key.startsWith('flotilla group at ') && tabStorage.get(key) === id) tabStorage.delete(key);
  }
}

/** A reload of the embedding page loads a frame from its `src`, which the frame sees as a first visit. */
function mayBeReloadedFrame(): boolean {
  if (parent === window) return false;
  const { navigation } = globalThis as { navigation?: { activation?: { from: { url: string | null } | null } | null } };
  const previous = navigation?.activation ? (navigation.activation.from?.url ?? '') : document.referrer;
  const hasFollowedLink = previous.startsWith(`${location.origin}/`);
  try {
    return isRevisit(parent) && (!hasFollowedLink || previous === parent.location.href.split('#')[0]);
  } catch {
    // How a page of another origin was loaded is unknown.
    return !hasFollowedLink;
  }
}

/** Returns this tab's group after a reload or Back. A new visit has none. */
export function rememberedGroup(): GroupId | null {
  const id = tabStorage.get(storageKey());
  return isGroupId(id) && (isRevisit(window) || mayBeReloadedFrame()) ? id : null;
}
