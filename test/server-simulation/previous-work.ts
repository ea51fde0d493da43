/** What a simulated user does who finds the unsaved work of a browser's previous account. */
import { RaftError } from '../../src/errors.ts';
import type { Host } from '../../src/host/host.ts';
import { discardFor, rethrowWithDiscard } from '../../src/host/unsaved-work.ts';

/** Opens a group, and takes the way out of each refusal that the sync status offers. */
export async function discardingPreviousWork<Opened>(host: Host, open: () => Promise<Opened>): Promise<Opened> {
  for (;;) {
    try {
      return await open().catch((error: unknown) => rethrowWithDiscard(error, (action) => action(host)));
    } catch (error) {
      const discard = error instanceof RaftError ? discardFor(error) : undefined;
      if (discard === undefined) throw error;
      await discard().catch((failure: unknown) => {
        // The next attempt waits for the other tab.
        if ((failure as RaftError).code !== 'STORAGE_IN_USE') throw failure;
      });
    }
  }
}
