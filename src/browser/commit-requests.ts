/**
 * Makes a page persist its members' commit indexes at once (D14): when it is hidden, after which a phone may discard it
 * without an event, and when any tab is about to read the stores.
 */
import type { Database } from '../storage/database.ts';

const channelName = 'flotilla.save-commit';

/** Asks all hosts of this origin, including that of this page, to persist their commit indexes. */
export function requestCommitIndexes(): void {
  const channel = new BroadcastChannel(channelName);
  channel.postMessage(null);
  channel.close();
}

/** Returns a function that stops listening. Call it before the page enters the back-forward cache. */
export function serveCommitRequests(database: Database): () => void {
  // A failed store also fails its member's next write.
  const flush = (): void => void database.flush?.().catch(() => undefined);
  const channel = new BroadcastChannel(channelName);
  channel.onmessage = flush;
  const { document } = globalThis as Partial<typeof globalThis>;
  document?.addEventListener('visibilitychange', flush);
  return () => {
    channel.close();
    document?.removeEventListener('visibilitychange', flush);
  };
}
