/** The latest sign-outs of this origin, in `localStorage`, for the pages and history entries that have missed them. */
import { crc32c } from '../encoding/crc32c.ts';
import type { SignOutTarget } from '../host/signing-out.ts';
import type { GroupId } from '../ids.ts';

/** The name of the channel, the key in `localStorage`, and the prefix of the locks. */
export const signOutName = 'flotilla.sign-out';

const maxRecent = 100;

export interface SignOutRequest {
  /** A `cancel` has no answer. Tabs with a release before 0.6 ignore it. */
  readonly kind: 'check' | 'stop' | 'cancel';
  readonly id: string;
  readonly target: SignOutTarget;
  readonly discard: boolean;
  /** Whether a `check` also makes the host give up its votes. Tabs with an earlier release ignore it. */
  readonly resigns?: boolean;
}

export interface RecentSignOut extends SignOutRequest {
  /** The `checksumOf` each stored group that it has covered. Releases before 1.0.0-rc.4 omit it. */
  readonly stored?: readonly string[];
}

export const checksumOf = (text: string): string => crc32c(new TextEncoder().encode(text)).toString(16);

/** Returns the latest `stop` requests, oldest first. */
export function recentSignOuts(): readonly RecentSignOut[] {
  try {
    return [...(JSON.parse(localStorage.getItem(signOutName) ?? '[]') as RecentSignOut[])];
  } catch {
    // `localStorage` is blocked or missing.
    return [];
  }
}

export function recordSignOut(request: SignOutRequest, stored: readonly GroupId[]): void {
  // Earlier releases compare `group` with the `origin` that only a copy has, so without it they stop all groups too.
  const target = request.target.isEverything ? { ...request.target, group: undefined } : request.target;
  const recent = [...recentSignOuts(), { ...request, target, stored: stored.map(checksumOf) }];
  try {
    localStorage.setItem(signOutName, JSON.stringify(recent.slice(-maxRecent)));
  } catch {
    // `localStorage` is full, blocked or missing.
  }
}
