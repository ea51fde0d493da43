/**
 * The rules of figure 2 that give a note instead of a violation, so that a trace keeps its exit status. Each is in our
 * own words, with the step of the demo's lesson that teaches it. Graders' scripts rely on the keys.
 */
export const notedRules = {
  'election-restriction': {
    rule: 'A server votes only for a candidate whose log is at least as up to date as its own (section 5.4.1)',
    lesson: 'up-to-date',
    step: 3,
  },
  'vote-in-term': {
    rule: 'Each term starts without a vote, and only a request of that term can get it (section 5.2)',
    lesson: 'election',
    step: 5,
  },
  'keep-vote': {
    rule: 'A server remembers its vote until its term ends (section 5.2)',
    lesson: 'election',
    step: 6,
  },
  'self-vote': {
    rule: 'A candidate opens a new term, and gives its own vote to itself (section 5.2)',
    lesson: 'election',
    step: 1,
  },
  'adopt-term': {
    rule: 'A server that learns of a higher term moves to that term as a follower (section 5.1)',
    lesson: 'partition',
    step: 4,
  },
  'candidate-steps-down': {
    rule: 'A candidate becomes a follower when the leader of its term contacts it (section 5.2)',
    lesson: 'figure-2',
    step: 1,
  },
  'reject-stale-leader': {
    rule: 'A server takes no entries from the leader of an earlier term (section 5.1)',
    lesson: 'partition',
    step: 4,
  },
  'consistency-check': {
    rule: 'A follower stores each entry at the leader’s index, and only if the entry before it matches (section 5.3)',
    lesson: 'replication',
    step: 5,
  },
  'keep-matching-entries': {
    rule: 'A follower keeps the entries that match its leader’s log (section 5.3)',
    lesson: 'figure-7',
    step: 3,
  },
  'append-own-term': {
    rule: 'A leader gives each new entry its current term (section 5.3)',
    lesson: 'replication',
    step: 2,
  },
  'persist-log': {
    rule: 'A follower saves entries on disk before it acknowledges them, and restores them when it starts (figure 2)',
    lesson: 'disks',
    step: 2,
  },
  'commit-within-log': {
    rule: 'A server commits only entries that it has, even if leaderCommit is higher (figure 2)',
    lesson: 'figure-2',
    step: 2,
  },
  'follower-commit': {
    rule: 'A follower learns from its leader which entries are committed (section 5.3)',
    lesson: 'replication',
    step: 2,
  },
} as const;

export type NotedRule = keyof typeof notedRules;

/** Records that the event in `row` breaks a rule. */
export type Report = (rule: NotedRule, row: number, message: string) => void;
