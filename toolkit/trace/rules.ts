/**
 * The rules that a trace is checked against. Graders' scripts rely on each `id`. Each `rule` is our own statement, not
 * a quotation, and names the section of the Raft paper that it comes from.
 */
export const rules = {
  term: {
    id: 'monotonic-term',
    rule: 'A server’s term only ever grows, even across a restart (section 5.1)',
  },
  leader: {
    id: 'election-safety',
    rule: 'No two servers win the election of the same term (section 5.2)',
  },
  vote: {
    id: 'single-vote',
    rule: 'A server has one vote per term, and cannot give it to a second candidate (section 5.2)',
  },
  electionMajority: {
    id: 'election-majority',
    rule: 'A candidate takes office only after more than half of the voters have chosen it (section 5.2)',
  },
  commit: {
    id: 'monotonic-commit',
    rule: 'A commit is final, so a leader’s commit index only ever grows (section 5.3)',
  },
  commitMajority: {
    id: 'commit-majority',
    rule: 'A leader commits an entry of its term only after more than half of the voters have stored it (section 5.3)',
  },
  appendOnly: {
    id: 'leader-append-only',
    rule: 'While a server leads, its log changes only by growing at the end (section 5.3)',
  },
  conflict: {
    id: 'log-truncation',
    rule: 'A follower shortens its log only from an index at which the leader has sent an entry of another term (section 5.3)',
  },
  matching: {
    id: 'log-matching',
    rule: 'An index and a term together determine an entry’s command, and everything before it in the log (section 5.3)',
  },
  completeness: {
    id: 'leader-completeness',
    rule: 'Every leader has all entries that were committed in earlier terms (section 5.4.1)',
  },
  counting: {
    id: 'commit-own-term',
    rule: 'Copies on a majority do not commit an entry of an earlier term: it commits with a later one of the leader’s term (section 5.4.2)',
  },
  entry: {
    id: 'state-machine-safety',
    rule: 'All servers that apply an index apply the same command there (section 5.4.3)',
  },
} as const;
