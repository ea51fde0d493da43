/**
 * Recognizes fetched entries of another history before a replica handles them. The replica would stop, because a
 * conflict with a committed entry is fatal (R3).
 */
import type { GroupReplica } from '../../host/group-replica.ts';
import type { MemberMessage } from '../../transport/messages.ts';

export function contradictsLog(message: MemberMessage, { member }: GroupReplica): boolean {
  if (message.kind !== 'CommittedEntries') return false;
  const { raft } = member.components;
  const { snapshot, commit } = raft;
  const positions = [{ index: message.prevIndex, term: message.prevTerm }, ...message.entries];
  return positions.some(({ index, term }) => {
    if (index > commit) return false;
    const own = index === snapshot?.index ? snapshot : raft.entryAt(index);
    // The term of a compacted entry cannot exceed that of the snapshot.
    return own ? term !== own.term : term > (snapshot?.term ?? term);
  });
}
