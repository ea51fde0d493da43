/**
 * Chooses the group for an address without an invite: the one that this browser last had there, or else a new one.
 *
 * With `member: 'tab'` or `storage: 'memory'`, a tab cannot open what another tab has stored, and must join it. Such a
 * tab therefore offers its invite as the name of a Web Lock, which a frozen tab still shows, and which ends with it.
 */
import { browserRequests } from '../browser-requests.ts';
import { RaftError } from '../errors.ts';
import { unlessAborted } from '../group/calls.ts';
import type { GroupId } from '../ids.ts';
import { successorKey } from './kept-text.ts';
import { forgetIfExcluded, type LastGroup, offerEarlier, type RememberedAddress } from './remembered-group.ts';
import { usableLocks } from './required-features.ts';
import { currentTabDatabase, preferTabDatabase } from './tab-database.ts';
import { requestLock } from './web-locks.ts';
import { tabStorage } from './web-storage.ts';

export interface OpeningCalls<Opened> {
  create(): Promise<Opened>;
  join(invite: string): Promise<Opened>;
  open(id: GroupId): Promise<Opened>;
}

/** How long a tab waits for another one that creates a group, and may have frozen. */
const creationWaitMs = 5000;
/** A write to `localStorage` can reach another process later than the release of a lock. */
const propagationMs = 250;

const offerPrefix = (id: GroupId): string => `flotilla.offer.${id}`;

/** Lets other tabs find the invite of an open group, until `signal` aborts. */
export async function offerInvite(id: GroupId, invite: string, signal: AbortSignal): Promise<void> {
  const locks = await usableLocks();
  const lock = locks && (await requestLock(locks, offerPrefix(id) + invite, { mode: 'shared' }, () => () => undefined));
  if (signal.aborted) lock?.release();
  else signal.addEventListener('abort', () => lock?.release());
}

async function offeredInvite(id: GroupId): Promise<string | undefined> {
  const locks = await usableLocks();
  const snapshot = locks && (await browserRequests.retry('locks', () => locks.query()).catch(() => null));
  const offer = snapshot?.held?.find(({ name }) => name?.startsWith(offerPrefix(id)));
  return offer?.name?.slice(offerPrefix(id).length);
}

/** Returns null if neither this tab's storage nor another tab has the group. */
async function reopen<Opened>(calls: OpeningCalls<Opened>, last: LastGroup): Promise<Opened | null> {
  if (last.kind !== 'known') return null;
  const { id, tabDatabase } = last;
  if (tabDatabase !== null && (await offeredInvite(id)) === undefined) preferTabDatabase(tabDatabase);
  try {
    return await calls.open(id);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    forgetIfExcluded(id, error);
    if (!['NO_SUCH_GROUP', 'WRONG_MACHINE'].includes(error.code)) throw error;
  } finally {
    preferTabDatabase(null);
  }
  const invite = await offeredInvite(id);
  return invite === undefined ? null : calls.join(invite);
}

/** Runs `action` while no other tab does so at this address. */
async function inTurn<Result>(
  address: RememberedAddress,
  signal: AbortSignal | undefined,
  action: () => Promise<Result>,
): Promise<Result> {
  const locks = await unlessAborted(signal, usableLocks());
  if (locks === null) return action();
  const turn = requestLock(locks, address.key, { signal: AbortSignal.timeout(creationWaitMs) }, () => () => undefined);
  try {
    await unlessAborted(signal, browserRequests.track('locks', turn));
    return await action();
  } finally {
    const release = async (): Promise<void> => (await turn.catch(() => null))?.release();
    setTimeout(() => void release(), propagationMs);
  }
}

interface ChosenGroup {
  readonly id: GroupId;
  status(): { readonly member: { readonly durability: string } };
}

/** Notes for the sync status that the browser has a group at this path, which another query has hidden. */
async function noteEarlier(created: ChosenGroup, earlier: LastGroup): Promise<void> {
  if (earlier.kind !== 'known') return;
  const isGone = created.status().member.durability === 'memory' && (await offeredInvite(earlier.id)) === undefined;
  if (!isGone) offerEarlier(created.id, earlier.id, earlier.tabDatabase);
}

/** @param prefersTab whether this is the page's first group, so that it continues with the one before a reload */
export async function openLastOrNew<Opened extends ChosenGroup>(
  calls: OpeningCalls<Opened>,
  address: RememberedAddress,
  { prefersTab, signal }: { readonly prefersTab: boolean; readonly signal: AbortSignal | undefined },
): Promise<Opened> {
  const own = prefersTab ? await reopen(calls, address.ofTab) : null;
  if (own !== null) return own;
  for (;;) {
    const last = address.ofBrowser;
    const createUnlessOvertaken = async (): Promise<Opened | null> => {
      const now = address.ofBrowser;
      if (now.kind === 'known' && (last.kind !== 'known' || last.id !== now.id)) return null;
      const created = await calls.create();
      if (now.kind === 'none') await noteEarlier(created, address.ofPath);
      else tabStorage.set(successorKey(created.id), '');
      address.rememberInBrowser(created.id, currentTabDatabase());
      return created;
    };
    const group = (await reopen(calls, last)) ?? (await inTurn(address, signal, createUnlessOvertaken));
    if (group !== null) return group;
  }
}
