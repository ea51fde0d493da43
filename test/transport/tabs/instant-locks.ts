/**
 * `navigator.locks` for tests in real time, with one manager for each browser. Real browser locks are tested in
 * e2e/tabs.spec.ts and e2e/rooms.spec.ts.
 */
import { SimLocks } from '../../../toolkit/world/tab-apis.ts';

/** Returns the locks of a new browser. They respond in a microtask, once `ready` has resolved. */
export function instantLocks(ready: Promise<void> = Promise.resolve()): LockManager {
  return new SimLocks().of({
    after: (_latencyMs, action) => void ready.then(action),
    atExit: () => undefined,
  });
}

/** Returns locks that do not respond until `resume` is called. */
export function pausedLocks(): { readonly locks: LockManager; readonly resume: () => void } {
  const { promise: resumed, resolve: resume } = Promise.withResolvers<void>();
  const locks = instantLocks(resumed);
  return { locks, resume };
}
