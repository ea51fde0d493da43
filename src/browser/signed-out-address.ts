/**
 * Keeps the invite in a page's address from opening a group for the person after a sign-out. The invite may be in
 * another tab, in a cached or discarded page, or in a history entry, which no script can reach until it is current.
 *
 * A tab therefore notes which sign-out was the latest when an invite arrived. If a later one covers the group, the
 * invite is removed whenever it shows up again, unless a user has followed or pasted its link again.
 */
import { signedOut } from '../host/group-identity.ts';
import { covers, type SignOutTarget } from '../host/signing-out.ts';
import { inviteField, withoutInvite } from '../identity/invite-link.ts';
import { type DecodedInvite, decodeInvite, encodeInvite } from '../identity/invite.ts';
import { isRevisit, page, replaceAddress } from './invite-address.ts';
import { checksumOf, recentSignOuts, signOutName } from './recent-sign-outs.ts';
import { tabStorage } from './web-storage.ts';

/** Returns null for a damaged invite, and for a personal link, which never stays in an address. */
function inviteIn(text: string): DecodedInvite | null {
  try {
    const invite = decodeInvite(text);
    return invite.personalKey === undefined ? invite : null;
  } catch {
    return null;
  }
}

const noteKey = (invite: DecodedInvite): string => `flotilla invite since ${checksumOf(encodeInvite(invite))}`;

/** The note of an invite that this tab has removed. It outlasts `localStorage`, which applications often clear next. */
const removedMark = 'removed';

/** Notes that the invite in `text` is the current user's. */
export function acceptInvite(text: string): void {
  const invite = inviteIn(text);
  if (invite !== null) tabStorage.set(noteKey(invite), recentSignOuts().at(-1)?.id ?? '');
}

/** Returns whether this tab has had the invite in `text` from before a sign-out of its group. */
export function isSignedOut(text: string): boolean {
  const invite = inviteIn(text);
  if (invite === null) return false;
  const { group, signaling } = invite;
  const recent = recentSignOuts();
  const since = tabStorage.get(noteKey(invite));
  if (since === removedMark) return true;
  // Without a note, the invite may be newer than any sign-out. It is suspect only if this browser had its group.
  if (since === null) return recent.some(({ stored }) => stored?.includes(checksumOf(group)));
  const later = recent.slice(recent.findIndex(({ id }) => id === since) + 1);
  return later.some(
    ({ target, stored }) => covers(target, { group, signaling }) || stored?.includes(checksumOf(group)),
  );
}

function removeInvite(invite: DecodedInvite): void {
  tabStorage.set(noteKey(invite), removedMark);
  replaceAddress(withoutInvite(location.href));
}

/** Removes the invite from the address if a sign-out covers it. This needs no storage, which may be blocked. */
export function removeSignedOutInvite(target: SignOutTarget): void {
  const invite = typeof history === 'undefined' ? null : inviteIn(location.href);
  if (invite !== null && covers(target, { group: invite.group, signaling: invite.signaling })) removeInvite(invite);
}

function review(): void {
  const invite = inviteIn(location.href);
  if (invite !== null && isSignedOut(location.href)) removeInvite(invite);
}

interface EntryChange extends Event {
  readonly navigationType: string | null;
  readonly from: { readonly url: string | null };
}

/** Without the Navigation API, a link that is pasted into the same page looks like Back, and is removed too. */
function acceptIfNew({ navigationType, from }: EntryChange): void {
  const isNew = navigationType === 'push' || navigationType === 'replace';
  if (isNew && inviteField(location.href) !== inviteField(from.url ?? '')) acceptInvite(location.href);
}

let isGuarding = false;

/** Reviews the address at the first call, and then at each event that can outdate it. Call it before you read it. */
export function guardAddress(): void {
  if (isGuarding || typeof history === 'undefined') return;
  isGuarding = true;
  if (isSignedOut(location.href) && isRevisit(globalThis)) review();
  else acceptInvite(location.href);
  page.navigation?.addEventListener('currententrychange', (event) => acceptIfNew(event as EntryChange));
  // Unlike a channel, these keep no page out of the back-forward cache.
  addEventListener('storage', ({ key }) => key === signOutName && review());
  for (const type of ['popstate', 'pageshow']) addEventListener(type, review, true);
}

/**
 * Accepts the invite of a call, unless the application has just read it from an address that was due to lose it.
 * @throws RaftError SIGNED_OUT
 */
export function admitInvite(text: string): void {
  if (typeof history === 'undefined') return;
  const before = location.href;
  guardAddress();
  if (location.href !== before && inviteField(text) === inviteField(before)) throw signedOut();
  acceptInvite(text);
}
