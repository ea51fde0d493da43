/**
 * Decides when `joinGroup` in Node stops waiting for the state, if no `waiting` callback is given. The wait is bounded
 * because the pages that have the state may be served by this process, and only after the call resolves.
 */
import type { GroupStatus } from '../group/status.ts';

const periodMs = 10_000;

/** The number of periods that a download may take for one snapshot chunk or command, of up to 1 MiB. */
const maxStalledPeriods = 9;

/** Resolves after a period at whose end no state is being downloaded, or when the download has stalled. */
export async function joinDeadline(
  group: { status(): GroupStatus },
  sleep: (ms: number) => Promise<unknown>,
): Promise<void> {
  let last = '';
  for (let stalled = 0; stalled < maxStalledPeriods; stalled++) {
    await sleep(periodMs);
    const { cause, member } = group.status();
    if (cause?.kind !== 'loading') return;
    const progress = `${member.applied} ${member.loading} ${member.download?.receivedBytes}`;
    if (progress !== last) stalled = 0;
    last = progress;
  }
}
