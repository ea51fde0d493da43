/** Finds the commands whose outcome a recovery may change, because they run again in another history (I13). */
import type { Index } from '../../../core/types.ts';
import { commonIndex, outlineOf } from '../../../features/recovery/log-parts.ts';
import { type HostId, hostOf } from '../../../ids.ts';
import type { SessionId } from '../../../machine/log/log-command.ts';
import type { Merge } from './merge-logs.ts';
import type { Replayed, ReplayedProposal } from './store-replay.ts';

/** Consecutive commands of one session. */
export interface RerunRange {
  /** `SESSION#SEQUENCE` or `SESSION#FIRST-LAST`. */
  readonly id: string;
  /** The device that has proposed them; null if the log does not show it. */
  readonly device: HostId | null;
}

/** Includes the commands that a reducer or `may` has rejected, which a server cannot tell from the applied ones. */
const reachesMachine = ({ content, outcome }: ReplayedProposal): boolean =>
  content.kind === 'command' && outcome !== 'rejected';

/**
 * Returns the commands that the merge appends, and those that were resent and have run on both sides of a fork. Only
 * the base's run of those remains, and the proposer may have received the other outcome.
 * @param isRolledBack whether the server's store was rolled back
 */
export function findReruns(
  { base, appended }: Merge,
  branches: readonly Replayed[],
  isRolledBack: boolean,
): readonly RerunRange[] {
  const resent = branches.flatMap((branch) => {
    const fork = forkOf(base, branch);
    // Within one history, a leader overwrites only entries that have had no outcome.
    const last = isRolledBack || appended.length > 0 ? Infinity : branch.log.state.hardState.commit;
    return branch.proposals.filter((one) => one.index > fork && one.index <= last && isIn(base, one));
  });
  return toRanges([...resent, ...appended].filter(reachesMachine));
}

const isIn = ({ machine }: Replayed, { head }: ReplayedProposal): boolean =>
  head.sequence <= machine.lastOf(head.session);

/** Returns the index after which a branch is known to differ from the base. */
function forkOf(base: Replayed, branch: Replayed): Index {
  const shared = commonIndex(outlineOf(base.log.state), outlineOf(branch.log.state));
  if (shared > 0) return shared;
  // Where the base is compacted, the branch may merely be behind.
  const missing = branch.proposals.find((one) => !isIn(base, one) && !base.machine.isForgotten(one.head.session));
  return Math.min(base.log.state.start.index, missing?.index ?? Infinity);
}

function toRanges(proposals: readonly ReplayedProposal[]): readonly RerunRange[] {
  const sessions = new Map<SessionId, { first: number; last: number; device: HostId | null }[]>();
  for (const { head, proposer } of proposals.toSorted((one, other) => one.head.sequence - other.head.sequence)) {
    const { session, sequence } = head;
    const ranges = sessions.get(session) ?? [];
    sessions.set(session, ranges);
    const previous = ranges.at(-1);
    if (previous !== undefined && sequence <= previous.last + 1) previous.last = sequence;
    else ranges.push({ first: sequence, last: sequence, device: proposer === null ? null : hostOf(proposer) });
  }
  return [...sessions].flatMap(([session, ranges]) =>
    ranges.map(({ first, last, device }) => ({
      id: first === last ? `${session}#${first}` : `${session}#${first}-${last}`,
      device,
    })),
  );
}
