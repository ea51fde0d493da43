/**
 * The rules of figure 2 of the Raft paper in our own words, and which of them a member is applying at a given moment.
 */
import type { NodeId } from 'flotilla';
import type { Recording } from '../../toolkit/trace/recording.ts';
import type { TraceRecord } from '../../toolkit/trace/records.ts';

/** By group, each rule under a short name. */
export const paperRules = {
  'On RequestVote': {
    voteTerm: 'Term is lower than currentTerm: reject.',
    vote: 'Vote yes, unless your vote went to another candidate or your log is more up to date.',
  },
  'On AppendEntries': {
    appendTerm: 'Term is lower than currentTerm: reject.',
    mismatch: 'No entry at prevLogIndex with prevLogTerm: reject.',
    cut: 'Your entry at a sent index has another term: truncate the log from there.',
    append: 'Store the sent entries that you lack.',
    learnCommit: 'Advance commitIndex to leaderCommit, but not past the entries known to match.',
  },
  'All members': {
    apply: 'commitIndex is above lastApplied: apply the next entry.',
    laterTerm: 'A message has a higher term: adopt it and become a follower.',
  },
  Follower: {
    answer: 'Start nothing: only answer the requests that arrive.',
    timeout: 'An election timeout passes with no heartbeat and no vote granted: become a candidate.',
  },
  Candidate: {
    stand: 'Open the next term with your own vote and a fresh timer, and ask the others for theirs.',
    win: 'A majority grants its vote: become leader.',
    yield: 'AppendEntries arrives from this term’s leader: become a follower.',
    again: 'The timer runs out with no winner: try again in the next term.',
  },
  Leader: {
    heartbeat: 'Send heartbeats after the election and while idle.',
    command: 'A client sends a command: append it, and respond once it is applied.',
    send: 'A follower is missing entries: send them, starting at its nextIndex.',
    agreed: 'It acknowledges them: advance its nextIndex and matchIndex.',
    refused: 'It rejects them: decrease its nextIndex and retry.',
    commit: 'A majority stores an entry from currentTerm: advance commitIndex to it.',
  },
} as const;

type Groups = typeof paperRules;
export type PaperRule = { [Group in keyof Groups]: keyof Groups[Group] }[keyof Groups];

type EventRecord = Extract<TraceRecord, { readonly role: unknown }>;

function rulesOf(record: EventRecord, before: EventRecord | null): readonly PaperRule[] {
  const { role, state } = record;
  const msg = 'msg' in record ? record.msg : undefined;
  const isEarlier = (msg?.term ?? state.term) < state.term;
  switch (record.name) {
    case 'BecomeCandidate':
      return [before?.role === 'candidate' ? 'again' : 'timeout', 'stand'];
    case 'BecomeLeader':
      return ['win'];
    case 'BecomeFollower':
      if (before !== null && before.state.term < state.term) return ['laterTerm'];
      return before?.role === 'candidate' && record.leader !== null ? ['yield'] : [];
    case 'ReceiveRequestVote':
      return ['answer', isEarlier ? 'voteTerm' : 'vote'];
    case 'ReceiveAppendEntries':
      return ['answer', ...(isEarlier ? (['appendTerm'] as const) : [])];
    case 'ReceiveHeartbeat':
      return ['answer'];
    case 'SendAppendEntriesResponse':
      return msg?.reject === true && before?.name !== 'ReceiveHeartbeat' ? ['mismatch'] : [];
    case 'TakeEntries':
      return 'after' in record && record.after < (before?.last ?? 0) ? ['cut', 'append'] : ['append'];
    case 'Commit':
      return [role === 'leader' ? 'commit' : 'learnCommit'];
    case 'Applied':
      return ['apply'];
    case 'Replicate':
      return ['command'];
    case 'SendHeartbeat':
      return ['heartbeat'];
    case 'SendAppendEntries':
      return [Number(msg?.count) > 0 ? 'send' : 'heartbeat'];
    case 'ReceiveAppendEntriesResponse':
      if (role !== 'leader') return [];
      return [msg?.reject === true ? 'refused' : 'agreed'];
    default:
      return [];
  }
}

/** How long a rule stays highlighted after it was applied, in milliseconds of the run. */
const nowMs = 350;

/** The rules that a member follows at a moment. */
export function rulesAt(recording: Recording, member: NodeId, time: number): ReadonlySet<PaperRule> {
  const { records } = recording;
  const rules = new Set<PaperRule>();
  let later: EventRecord | null = null;
  for (let i = recording.countUntil(time) - 1; i >= 0; i--) {
    const record = records[i];
    if (record === undefined || !('role' in record) || record.node !== member || record.name === 'Decision') continue;
    if (later !== null) for (const rule of rulesOf(later, record)) rules.add(rule);
    if (record.at < time - nowMs) return rules;
    later = record;
  }
  if (later !== null) for (const rule of rulesOf(later, null)) rules.add(rule);
  return rules;
}
