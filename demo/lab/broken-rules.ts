/** The rules that a visitor can break, in plain language. Each corresponds to one of the simulator's mutants. */
import type { CoursePlace } from '../lessons/taught-rules.ts';

export interface BrokenRule {
  /** The name of the bug in the simulator. */
  readonly mutant: string;
  readonly taughtIn: CoursePlace;
  readonly description: string;
  /** What it teaches: shown when harm was done. */
  readonly because: string;
}

export const brokenRules: readonly BrokenRule[] = [
  {
    mutant: 'two-votes',
    taughtIn: { lesson: 'election', step: 5 },
    description: 'A member votes for every candidate',
    because: 'Each member casts at most one vote per term. That is what prevents two leaders in the same term.',
  },
  {
    mutant: 'vote-not-stored',
    taughtIn: { lesson: 'election', step: 6 },
    description: 'A member forgets its vote in a crash',
    because:
      'A member must persist its vote before it responds. Otherwise it can vote again in the same term after a ' +
      'restart.',
  },
  {
    mutant: 'vote-for-stale-log',
    taughtIn: { lesson: 'up-to-date', step: 3 },
    description: 'Members vote for a candidate whose log is behind',
    because:
      'A leader must have every committed entry. Voters enforce this: every majority includes a member that has ' +
      'the entry.',
  },
  {
    mutant: 'refusals-count-as-votes',
    taughtIn: { lesson: 'election', step: 1 },
    description: 'A candidate counts every response as a vote',
    because: 'Only a majority of votes rules out a second leader.',
  },
  {
    mutant: 'acknowledge-before-disk',
    taughtIn: { lesson: 'disks', step: 2 },
    description: 'A member acknowledges entries before it persists them',
    because: 'The leader counts an acknowledged entry as durable. A crash can lose an entry that is not on disk yet.',
  },
  {
    mutant: 'commit-older-terms',
    taughtIn: { lesson: 'figure-8', step: 3 },
    description: 'A leader commits entries of earlier terms by counting',
    because: 'This is figure 8 of the paper: an entry is stored on a majority, and a later leader still overwrites it.',
  },
  {
    mutant: 'commit-without-quorum',
    taughtIn: { lesson: 'replication', step: 3 },
    description: 'One acknowledgement is enough to commit',
    because: 'The next leader can be elected by members that never received the entry.',
  },
  {
    mutant: 'append-without-match',
    taughtIn: { lesson: 'replication', step: 5 },
    description: 'A follower skips the AppendEntries consistency check',
    because: 'Checking the index and term of the preceding entry is what guarantees the Log Matching Property.',
  },
  {
    mutant: 'truncate-on-short-append',
    taughtIn: { lesson: 'figure-7', step: 3 },
    description: 'A short AppendEntries truncates the rest of the log',
    because: 'Messages can be reordered. A follower may truncate its log only at a conflicting entry.',
  },
  {
    mutant: 'commit-beyond-verified',
    taughtIn: { lesson: 'figure-7', step: 3 },
    description: 'A follower adopts the leader’s commit index unchecked',
    because: 'The tail of its log may come from another leader. It may commit only entries that are known to match.',
  },
  {
    mutant: 'several-changes-at-once',
    taughtIn: { lesson: 'joint-consensus', step: 3 },
    description: 'A membership change starts while another is in progress',
    because: 'Two concurrent changes can produce two disjoint majorities.',
  },
  {
    mutant: 'switches-directly',
    taughtIn: { lesson: 'joint-consensus', step: 3 },
    description: 'Members switch directly to the new configuration',
    because:
      'Without joint consensus, a majority of the old configuration and a majority of the new one can decide ' +
      'independently.',
  },
  {
    mutant: 'read-before-commit-in-term',
    taughtIn: { lesson: 'reads', step: 4 },
    description: 'A new leader serves reads immediately',
    because: 'It does not know the previous leader’s commit index yet, so it can return stale state.',
  },
  {
    mutant: 'read-by-earlier-answers',
    taughtIn: { lesson: 'reads', step: 4 },
    description: 'A leader serves reads without confirming its leadership',
    because: 'A newer leader may already have committed entries that this leader has not seen.',
  },
  {
    mutant: 'amnesia',
    taughtIn: { lesson: 'disks', step: 2 },
    description: 'A member that lost its disk rejoins with the same id',
    because: 'It has lost its vote and the entries that it acknowledged. It must rejoin as a new member.',
  },
];
