/** Mutants that misread incoming messages. */
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { MessageChange, Mutant } from './mutant.ts';

/** Changes only every nth message. */
function everyNth(n: number, change: (message: MemberMessage) => MemberMessage): () => MessageChange {
  return () => {
    let count = 0;
    return (message) => (++count % n === 0 ? change(message) : message);
  };
}

function unread(message: MemberMessage): MemberMessage {
  if (message.kind !== 'AppendEntries') return message;
  return { ...message, entries: message.entries.map((entry) => ({ ...entry, kind: 'empty', data: new Uint8Array() })) };
}

export const mutantsOfMessages: readonly Mutant[] = [
  {
    name: 'configuration-survives-snapshot',
    breaks: 'M8 K6 A2',
    bug: 'the old configuration stays in force when a snapshot is installed (openraft#1808)',
    receives: () => (message, raft) => {
      if (message.kind !== 'InstallSnapshot' || raft === null) return message;
      return { ...message, snapshot: { ...message.snapshot, configuration: raft.configuration } };
    },
  },
  {
    name: 'commit-without-quorum',
    breaks: 'R9 A7',
    bug: 'the quorum index ignores missing acknowledgements, so one counts for all (openraft#1802)',
    receives: () => (message, raft) => {
      if (message.kind !== 'AppendEntriesResponse' || message.conflict !== null || raft === null) return message;
      return { ...message, index: raft.lastIndex };
    },
  },
  {
    name: 'rejection-counts-as-match',
    breaks: 'R11 R12 A10',
    bug: 'the hint of a rejection, up to where the logs may match, is taken for an acknowledgement',
    receives: () => (message) => {
      if (message.kind !== 'AppendEntriesResponse' || message.conflict === null) return message;
      return { ...message, index: message.conflict.index, conflict: null };
    },
  },
  {
    name: 'reads-confirmed-for-another-run',
    breaks: 'D13',
    bug: 'a follower confirms reads although another process has taken over its store, and has voted for another leader',
    receives: () => (message) => (message.kind === 'Heartbeat' ? { ...message, confirmsReads: undefined } : message),
  },
  {
    name: 'refusals-count-as-votes',
    breaks: 'E10',
    bug: 'every answer counts as a vote for the candidate',
    receives: () => (message) => (message.kind === 'RequestVoteResponse' ? { ...message, granted: true } : message),
  },
  {
    name: 'later-term-kept-secret',
    breaks: 'E2 B1',
    bug: 'a leader of an earlier term gets no answer, and never learns that a follower has a later term (etcd#8501, etcd#8243)',
    receives: () => (message, raft) => {
      const isFromLeader = message.kind === 'AppendEntries' || message.kind === 'Heartbeat';
      return isFromLeader && raft !== null && message.term < raft.term ? null : message;
    },
  },
  {
    name: 'removed-and-not-told',
    breaks: 'M12 B2',
    bug: 'a removed member is not told, and stands for election again and again (etcd#11038, hashicorp#476)',
    showsIn: { members: 5, faults: ['remove', 'partition'], chaosMs: 15_000, clients: 1 },
    receives: () => (message) => ('removed' in message ? { ...message, removed: false } : message),
  },
  {
    name: 'unread-entries-sent-empty',
    breaks: 'D8 A19',
    bug: 'a leader sends entries that it could not read as empty ones (openraft#1795)',
    receives: everyNth(50, unread),
  },
  {
    name: 'fetched-entries-without-term',
    breaks: 'F2',
    bug: 'committed entries from another member are taken in the term of the last entry, not in the term of their sender',
    receives: () => (message) => {
      if (message.kind !== 'CommittedEntries') return message;
      return { ...message, term: message.entries.at(-1)?.term ?? 0 };
    },
  },
  {
    name: 'slow-entries-resent',
    breaks: 'R24',
    bug: 'a leader resends the entries that a member has not acknowledged when that member responds to a heartbeat',
    showsIn: { slowLinks: true },
    receives: () => (message, raft) => {
      const progress = message.kind === 'HeartbeatResponse' ? raft?.progressOf(message.from) : null;
      if (raft === null || progress?.state !== 'replicate') return message;
      const from = message.to;
      const to = message.from;
      const term = raft.term;
      const prevIndex = progress.match;
      raft.reportUnsent({ kind: 'AppendEntries', from, to, term, prevIndex, prevTerm: 0, entries: [], commit: 0 });
      return message;
    },
  },
  {
    name: 'commit-counts-as-copies',
    breaks: 'D15',
    bug: 'a follower acknowledges the commands that are committed, however few disks have them',
    showsIn: { minimumDurability: true },
    receives: () => (message, raft) => (message.kind === 'Copies' ? { ...message, index: raft?.commit ?? 0 } : message),
  },
  {
    name: 'commands-lose-their-session',
    breaks: 'C3',
    bug: 'a command that is sent again counts as a new one',
    receives: () => {
      let count = 0;
      return (message) => {
        if (message.kind !== 'Propose') return message;
        const session = `${message.session.slice(0, 16)}-${++count}` as typeof message.session;
        return { ...message, session, sequence: 1, known: 0 };
      };
    },
  },
];
