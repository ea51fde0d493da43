/** The rules that a visitor can break, in plain language. Each corresponds to one of the simulator's mutants. */
export interface BrokenRule {
  /** The name of the bug in the simulator. */
  readonly mutant: string;
  readonly description: string;
  /** What it teaches: shown when harm was done. */
  readonly because: string;
}

export const brokenRules: readonly BrokenRule[] = [
  {
    mutant: 'two-votes',
    description: 'A member votes for every candidate',
    because: 'Each member casts at most one vote per term. That is what prevents two leaders in the same term.',
  },
  {
    mutant: 'vote-not-stored',
    description: 'A member forgets its vote in a crash',
    because:
      'A member must persist its vote before it responds. Otherwise it can vote again in the same term after a ' +
      'restart.',
  },
  {
    mutant: 'vote-for-stale-log',
    description: 'Members vote for a candidate whose log is behind',
    because:
      'A leader must have every committed entry. Voters enforce this: every majority includes a member that has ' +
      'the entry.',
  },
  {
    mutant: 'refusals-count-as-votes',
    description: 'A candidate counts every response as a vote',
    because: 'Only a majority of votes rules out a second leader.',
  },
  {
    mutant: 'acknowledge-before-disk',
    description: 'A member acknowledges entries before it persists them',
    because: 'The leader counts an acknowledged entry as durable. A crash can lose an entry that is not on disk yet.',
  },
  {
    mutant: 'commit-older-terms',
    description: 'A leader commits entries of earlier terms by counting',
    because: 'This is figure 8 of the paper: an entry is stored on a majority, and a later leader still overwrites it.',
  },
  {
    mutant: 'commit-without-quorum',
    description: 'One acknowledgement is enough to commit',
    because: 'The next leader can be elected by members that never received the entry.',
  },
  {
    mutant: 'append-without-match',
    description: 'A follower skips the AppendEntries consistency check',
    because: 'Checking the index and term of the preceding entry is what guarantees the Log Matching Property.',
  },
  {
    mutant: 'truncate-on-short-append',
    description: 'A short AppendEntries truncates the rest of the log',
    because: 'Messages can be reordered. A follower may truncate its log only at a conflicting entry.',
  },
  {
    mutant: 'commit-beyond-verified',
    description: 'A follower adopts the leader’s commit index unchecked',
    because: 'The tail of its log may come from another leader. It may commit only entries that are known to match.',
  },
  {
    mutant: 'several-changes-at-once',
    description: 'A membership change starts while another is in progress',
    because: 'Two concurrent changes can produce two disjoint majorities.',
  },
  {
    mutant: 'switches-directly',
    description: 'Members switch directly to the new configuration',
    because:
      'Without joint consensus, a majority of the old configuration and a majority of the new one can decide ' +
      'independently.',
  },
  {
    mutant: 'read-before-commit-in-term',
    description: 'A new leader serves reads immediately',
    because: 'It does not know the previous leader’s commit index yet, so it can return stale state.',
  },
  {
    mutant: 'read-by-earlier-answers',
    description: 'A leader serves reads without confirming its leadership',
    because: 'A newer leader may already have committed entries that this leader has not seen.',
  },
  {
    mutant: 'amnesia',
    description: 'A member that lost its disk rejoins with the same id',
    because: 'It has lost its vote and the entries that it acknowledged. It must rejoin as a new member.',
  },
];
