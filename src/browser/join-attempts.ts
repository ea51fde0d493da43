/**
 * Records the joins that `openInApp` has begun and not completed, and decides which of them the user has abandoned.
 * That only lowers an invite's priority. Nothing is deleted, so its link or its group's id resumes the join.
 */
import type { GroupId } from '../ids.ts';
import { isRevisit } from './invite-address.ts';
import { originStorage, tabStorage } from './web-storage.ts';

/**
 * Holds the time at which the join began, or `renewed` if the user has followed a link to the group since. Release
 * 0.6.0 writes an empty value, and reads only whether the key exists.
 */
const joinKey = (id: GroupId): string => `flotilla.joining.${id}`;
const renewed = 'renewed';
/** Marks a tab that has waited for the group. The tab in which a sign-in ends has followed no link itself. */
const tabKey = (id: GroupId): string => `flotilla.tab-joining.${id}`;
/**
 * Exists while the join waits for a sign-in. It repeats the value of `joinKey`, because earlier releases do not delete
 * it, and it must not apply to a later join.
 */
const signInKey = (id: GroupId): string => `flotilla.signing-in.${id}`;
const begunInPage = /* @__PURE__ */ new Set<GroupId>();

/** How long after the start of a join a new visit may be the return from a sign-in. */
const signInMs = 60 * 60 * 1000;

export const hasBegunJoin = (id: GroupId): boolean => originStorage.get(joinKey(id)) !== null;

export function beginJoin(id: GroupId): void {
  const begun = originStorage.get(joinKey(id));
  if (begun === null || begun === renewed) originStorage.set(joinKey(id), String(Date.now()));
  tabStorage.set(tabKey(id), '');
  begunInPage.add(id);
}

/** Gives the invite its priority back, because the user has followed its link again. */
export function renewJoin(id: GroupId): void {
  if (hasBegunJoin(id)) originStorage.set(joinKey(id), renewed);
}

/** Records whether a join waits for a sign-in. Does nothing once the join is complete. */
export function setAwaitsSignIn(id: GroupId, awaitsSignIn: boolean): void {
  const begun = originStorage.get(joinKey(id));
  if (awaitsSignIn && begun !== null) originStorage.set(signInKey(id), begun);
  else originStorage.delete(signInKey(id));
}

export function completeJoin(id: GroupId): void {
  originStorage.delete(signInKey(id));
  originStorage.delete(joinKey(id));
  tabStorage.delete(tabKey(id));
  begunInPage.delete(id);
}

interface JoinEvidence {
  readonly capturedAt: number;
  readonly isLinkOfTab: boolean;
  readonly isOpenInAnyTab: boolean;
}

export function isJoinAbandoned(id: GroupId, { capturedAt, isLinkOfTab, isOpenInAnyTab }: JoinEvidence): boolean {
  const begun = originStorage.get(joinKey(id));
  // An invite that has not been tried may still be waiting for the user to sign in.
  if (begun === null || begun === renewed || begunInPage.has(id)) return false;
  const hasWaitedHere = isLinkOfTab || tabStorage.get(tabKey(id)) !== null;
  if (hasWaitedHere && isRevisit(window)) return false;
  // A sign-in by email ends in a new tab, and the user may have closed the first one.
  const awaitsSignIn = originStorage.get(signInKey(id)) === begun;
  if (!hasWaitedHere && !isOpenInAnyTab && !awaitsSignIn) return true;
  // Users also give up without closing the tab.
  const begunAt = begun === '' ? capturedAt : Number(begun);
  return Date.now() - begunAt >= signInMs;
}
