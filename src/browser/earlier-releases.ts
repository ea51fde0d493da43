/** Finds the tabs whose release would go on using a key that a sign-out takes away. Their locks show them. */
import { pause } from '../clock.ts';
import { systemClock } from '../system-clock.ts';
import { signOutName } from './recent-sign-outs.ts';

const pollMs = 100;

/** @param listenerPrefix starts the names of the locks of the listeners that are recent enough */
async function hasEarlierRelease(locks: LockManager | null, listenerPrefix: string): Promise<boolean> {
  const { held = [], pending = [] } = (await locks?.query()) ?? {};
  return [...held, ...pending].some(
    ({ name = '' }) => name.startsWith(signOutName) && !name.startsWith(listenerPrefix),
  );
}

/** Returns whether such a tab is still there after `waitMs`. One that only lists its groups has a host for a moment. */
export async function earlierReleaseStays(
  locks: LockManager | null,
  listenerPrefix: string,
  waitMs: number,
): Promise<boolean> {
  let deadline: AbortSignal | undefined;
  while (await hasEarlierRelease(locks, listenerPrefix)) {
    deadline ??= AbortSignal.timeout(waitMs);
    if (deadline.aborted) return true;
    await pause(systemClock, pollMs);
  }
  return false;
}
