/** Keeps the sync status free of refused bookings that say nothing any more. */
import type { SyncNotice } from 'flotilla';
import { useSyncStatus } from 'flotilla/react';
import { useEffect } from 'react';
import { describe } from './texts.ts';

/** Returns the refusals of seats that are the user's by now, and those that a later one repeats. */
function outdatedRefusals(notices: readonly SyncNotice[], own: readonly string[]): readonly SyncNotice[] {
  const granted = own.map((seat) => describe({ op: 'book', seat, name: '' }));
  // A notice without actions is about a change that is still pending.
  const kept = notices.filter(({ kind, actions }) => kind === 'refused' && actions.length > 0);
  return kept.filter(
    ({ quote }, i) =>
      quote !== undefined && (granted.includes(quote) || kept.slice(i + 1).some((later) => later.quote === quote)),
  );
}

/** @param own the user's seats */
export function useCurrentRefusals(own: readonly string[]): void {
  const { notices } = useSyncStatus();
  useEffect(() => {
    // The last action of a refusal discards it.
    for (const { actions } of outdatedRefusals(notices, own)) void actions.at(-1)?.run();
  }, [notices, own]);
}
