/** Where the course teaches each rule that `flotilla check` can report. */

/** A step of a lesson, counted from 1 as in its address. */
export interface CoursePlace {
  readonly lesson: string;
  readonly step: number;
}

export interface TaughtRule extends CoursePlace {
  /** The checker's identifier of the rule. */
  readonly id: string;
  /** Words that only this rule's statement has. A trace's violation carries the statement, and not the identifier. */
  readonly words: string;
  /** The simulator's invariant for the same rule, if it has one. */
  readonly invariant?: string;
}

export const taughtRules: readonly TaughtRule[] = [
  { id: 'election-majority', words: 'takes office', invariant: 'S12', lesson: 'election', step: 1 },
  { id: 'monotonic-term', words: 'term only ever grows', invariant: 'S7', lesson: 'election', step: 4 },
  { id: 'single-vote', words: 'one vote per term', invariant: 'S9', lesson: 'election', step: 5 },
  { id: 'election-safety', words: 'win the election', invariant: 'S1', lesson: 'election', step: 5 },
  { id: 'commit-majority', words: 'commits an entry of its term', invariant: 'S6', lesson: 'replication', step: 3 },
  { id: 'leader-append-only', words: 'growing at the end', invariant: 'S2', lesson: 'replication', step: 4 },
  { id: 'monotonic-commit', words: 'commit is final', invariant: 'S10', lesson: 'replication', step: 4 },
  { id: 'log-matching', words: 'index and a term together', invariant: 'S3', lesson: 'partition', step: 4 },
  { id: 'log-truncation', words: 'shortens its log', lesson: 'figure-7', step: 3 },
  { id: 'leader-completeness', words: 'leader has all entries', invariant: 'S4', lesson: 'up-to-date', step: 3 },
  { id: 'commit-own-term', words: 'Copies on a majority', lesson: 'figure-8', step: 3 },
  { id: 'state-machine-safety', words: 'apply the same command', invariant: 'S5', lesson: 'figure-8', step: 4 },
];

/** Finds a rule by the statement in a trace's violation. */
export const ruleStatedAs = (statement: string): TaughtRule | undefined =>
  taughtRules.find(({ words }) => statement.includes(words));

/** Separates a checker's note from the address of its lesson, which only a note on a broken rule has. */
export function splitNote(note: string): { readonly text: string; readonly place: CoursePlace | undefined } {
  const address = / Lesson: lab\/#lesson=([\w-]+)&step=(\d+)(?=\u2069?$)/;
  const [, lesson, step] = address.exec(note) ?? [];
  return { text: note.replace(address, ''), place: lesson === undefined ? undefined : { lesson, step: Number(step) } };
}

export const ruleOfInvariant = (name: string | undefined): TaughtRule | undefined =>
  name === undefined ? undefined : taughtRules.find(({ invariant }) => invariant === name);
