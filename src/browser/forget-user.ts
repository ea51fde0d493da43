/**
 * Implements `signOut` with `forgetUser`: signs out of every group, and then deletes the host keys, so that the next
 * visitor is a new user. A group that outlives its key never opens again. Three things prevent that:
 *
 * - A host shares `keysLock` from before it reads its key until it has closed. This code deletes under that lock, and
 *   queues for it before it stops the tabs, so a tab that opens a group meanwhile waits, and gets a new key.
 * - A host of an earlier release takes no such lock, and ignores the request although it answers. Its own locks show
 *   it, and the call then fails.
 * - A key is deleted last, in a transaction that finds no group. After a crash, the call can therefore be repeated.
 */
import { pause } from '../clock.ts';
import { type Outcome, RaftError } from '../errors.ts';
import { deleteInPage } from '../host/delete-stored.ts';
import { type StoreLock, unsharedLock } from '../host/platform.ts';
import type { SignOutTarget } from '../host/signing-out.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { keysLock, sharedDatabase, tabDatabaseLock } from '../storage/indexeddb/database-names.ts';
import { deleteUnusedDatabase } from '../storage/indexeddb/delete-database.ts';
import { systemClock } from '../system-clock.ts';
import { isWorker } from '../transport/transport.ts';
import { earlierReleaseStays } from './earlier-releases.ts';
import { pagePlaces } from './page-places.ts';
import { discardInvites } from './pending-invites.ts';
import { forgetAllAddresses } from './remembered-group.ts';
import { forgettingListener } from './sign-out-listener.ts';
import {
  type Answers,
  locksOfPage,
  SignOut,
  type SignOutInit,
  storedDatabases,
  tabInUse,
  waitMs,
  withPlaces,
} from './sign-out.ts';
import { requestLock } from './web-locks.ts';
import { originStorage } from './web-storage.ts';

type ForgetInit = Pick<SignOutInit, 'discard' | 'customDatabases' | 'iceServers' | 'signal'>;

/** Makes concurrent calls take turns. */
const turnLock = 'flotilla.forget-user';
/** Longer than all the waits of one call. */
const turnMs = 45_000;
const pollMs = 100;
/** A host of an earlier release takes its lock a few milliseconds after it has read its key. */
const lateHostMs = 250;

function lockWithin(locks: LockManager | null, name: string, timeoutMs: number): Promise<StoreLock | null> {
  if (locks === null) return Promise.resolve(unsharedLock);
  return requestLock(locks, name, { signal: AbortSignal.timeout(timeoutMs) }, () => () => undefined);
}

async function refuseEarlierReleases(locks: LockManager | null, outcome: Outcome): Promise<void> {
  if (await earlierReleaseStays(locks, forgettingListener, waitMs)) throw tabInUse(outcome);
}

/** Stops the tabs until `granted` settles. The request is repeated, because a host that is opening cannot hear it. */
async function stopUntil(signOut: SignOut, listed: readonly GroupId[], granted: Promise<unknown>): Promise<Answers> {
  const settled = granted.then(
    () => true,
    () => true,
  );
  let answers = await signOut.stop(listed);
  while (!answers.hasSilentTab && !(await Promise.race([settled, pause(systemClock, pollMs).then(() => false)]))) {
    const next = await signOut.stop(listed);
    answers = {
      ...next,
      losses: [...answers.losses, ...next.losses],
      failures: [...answers.failures, ...next.failures],
    };
  }
  return answers;
}

/** Also covers the groups that are not stored: those in memory, and those of an interrupted call. */
async function deleteFromPage(): Promise<void> {
  discardInvites();
  forgetAllAddresses();
  const named = originStorage.keys().map((key) => /^flotilla\.[a-z-]+\.(.+)/.exec(key)?.[1]);
  for (const group of new Set(named.filter(isGroupId))) await deleteInPage(pagePlaces, 'signOut', group);
}

async function deleteKeys(locks: LockManager | null): Promise<void> {
  for (const name of await storedDatabases(locks)) {
    await refuseEarlierReleases(locks, 'unknown');
    const lock = name === sharedDatabase ? unsharedLock : await lockWithin(locks, tabDatabaseLock(name), waitMs);
    const isDeleted = lock !== null && (await deleteUnusedDatabase(name, waitMs).finally(() => lock.release()));
    if (!isDeleted) throw tabInUse('unknown');
  }
}

async function signOutAndForget(locks: LockManager | null, init: ForgetInit): Promise<void> {
  const { discard, customDatabases } = init;
  const startedAt = Date.now();
  const everything: SignOutTarget = { isEverything: true, startedAt, group: null, rooms: [], serverKey: null };
  // A browser that cannot store keys leaves a database that no host can open.
  const places = { locks, customDatabases, skipsUnusable: true };
  await refuseEarlierReleases(locks, 'not-done');
  const checked = await withPlaces(places, async (before) => {
    const signOut = new SignOut(locks, before, everything, discard);
    await signOut.requireRenewal();
    if (discard) await signOut.requireAnswers();
    await signOut.prepare(init);
    return { signOut, listed: await signOut.list() };
  });

  const granted = lockWithin(locks, keysLock, waitMs);
  try {
    const answers = await stopUntil(checked.signOut, checked.listed, granted);
    if ((await granted) === null || answers.hasSilentTab) throw tabInUse('unknown');
    await refuseEarlierReleases(locks, 'unknown');
    // A tab may have created a database since the check.
    await withPlaces(places, (now) => new SignOut(locks, now, everything, discard).delete(answers, checked.listed));
    await deleteFromPage();
    await deleteKeys(locks);
    // A host of an earlier release that has just read a key fails only for as long as no tab creates its database anew.
    await pause(systemClock, lateHostMs);
    await refuseEarlierReleases(locks, 'unknown');
  } finally {
    (await granted.catch(() => null))?.release();
  }
}

/** See `signOut` in `index.ts`. */
export async function forgetUser(init: ForgetInit): Promise<void> {
  if (isWorker) {
    throw new RaftError('NOT_SUPPORTED', "a worker cannot delete the user's drafts and links: call signOut in a page");
  }
  const locks = await locksOfPage();
  const turn = await lockWithin(locks, turnLock, turnMs);
  if (turn === null) throw tabInUse('not-done');
  await signOutAndForget(locks, init).finally(() => turn.release());
}
