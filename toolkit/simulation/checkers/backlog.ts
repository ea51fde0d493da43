/**
 * Deadlines that allow for a replication backlog. With a small window on a slow network, a leader replicates as little
 * as one entry per round trip, so the time that a correct group needs depends on how many entries are queued.
 */
import { entryBytes, type Index, type NodeId } from '../../../src/core/types.ts';
import type { AnyGroup, AnyProcess } from '../faults/fault-context.ts';

/** The maximum extension of a deadline, in election timeouts. A backlog that never ends is still a violation. */
const maxBacklogTimeouts = 200;

/**
 * Runs events until `holds` returns true. Returns false if that does not happen within `milliseconds`. An election
 * timeout does not count if it begins with entries queued behind a member's full window, and that member advances.
 * @param observers the observers that `holds` waits for. The window of an observer is one response per `Fetch`.
 */
export function untilExceptBacklog(
  group: AnyGroup,
  holds: () => boolean,
  milliseconds: number,
  maxExtensions: number = maxBacklogTimeouts,
  observers: readonly AnyProcess[] = [],
): boolean {
  let remainingMs = milliseconds;
  let extensions = 0;
  while (remainingMs > 0) {
    const periodMs = Math.min(remainingMs, group.electionMs);
    const limited = windowLimitedMembers(group);
    const fetching = observers
      .filter((one) => exceedsOneResponse(group, one))
      .map((one) => ({ one, at: applied(one) }));
    if (group.until(holds, periodMs)) return true;
    const hasAdvanced =
      limited.some(({ id, match }) => (group.leader?.raft?.progressOf(id)?.match ?? 0) > match) ||
      fetching.some(({ one, at }) => applied(one) > at);
    if (hasAdvanced && extensions < maxExtensions) extensions++;
    else remainingMs -= periodMs;
  }
  return false;
}

/** Returns the members for which the leader has entries that flow control does not let it send yet. */
function windowLimitedMembers(group: AnyGroup): readonly { readonly id: NodeId; readonly match: Index }[] {
  const leader = group.leader?.raft ?? null;
  if (leader === null) return [];
  return group.processes.flatMap(({ id }) => {
    const progress = leader.progressOf(id);
    const isLimited = progress?.state === 'replicate' && progress.paused && progress.next <= leader.lastIndex;
    return isLimited ? [{ id, match: progress.match }] : [];
  });
}

function applied({ raft }: AnyProcess): Index {
  return raft?.appliedIndex ?? 0;
}

/** Returns whether the entries that an observer lacks are in the leader's log, and do not fit in one message. */
function exceedsOneResponse(group: AnyGroup, observer: AnyProcess): boolean {
  const leader = group.leader?.raft ?? null;
  if (leader === null) return false;
  const first = applied(observer) + 1;
  let bytes = 0;
  for (let index = first; index <= leader.appliedIndex; index++) {
    const entry = leader.entryAt(index);
    if (entry === undefined) return false;
    bytes += entryBytes(entry);
    if (index > first && bytes > group.limits.raft.maxMessageBytes) return true;
  }
  return false;
}
