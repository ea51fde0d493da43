/** Decides whether a group needs a forced recovery, and whether this replica is the one to recover it from. */
import type { NodeId } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { checkMayPropose, hasQuorum, notJoinedError, type SomeReplica } from '../../group/replica.ts';

type RecoveringReplica = SomeReplica<'stopped' | 'isEmpty' | 'hasQuorum' | 'components'>;

/**
 * Returns a connected member whose log is more up to date than ours, by last term and then last index (E3). After
 * quorum loss, recovering from the most up-to-date member loses the fewest commands.
 */
function moreUpToDatePeer({ member }: RecoveringReplica): NodeId | undefined {
  const reports = member.components.peers;
  const { lastTerm, lastIndex } = reports.ownReport;
  return reports.linked.find((id) => {
    const report = reports.reportOf(id);
    if (report === null) return false;
    return report.lastTerm > lastTerm || (report.lastTerm === lastTerm && report.lastIndex > lastIndex);
  });
}

/**
 * Throws unless the group may be force-recovered from this replica.
 * @throws RaftError READ_ONLY, NOT_A_MEMBER, NOT_RECOVERABLE, or the error that stopped the member
 */
export function checkMayRecover(replica: RecoveringReplica): void {
  checkMayPropose(replica);
  if (replica.member.isEmpty) throw notJoinedError();
  if (hasQuorum(replica))
    throw new RaftError('NOT_RECOVERABLE', 'the group still has a quorum, so it does not need recovery');
  const peer = moreUpToDatePeer(replica);
  if (peer === undefined) return;
  throw new RaftError('NOT_RECOVERABLE', `connected member ${peer} has more recent data: call recover() there instead`);
}
