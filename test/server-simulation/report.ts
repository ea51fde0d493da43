/** What a run records: its story, how often each thing happened, and the first violation. */

/** The six invariants, `one-outcome` for the seal, and `crash` for an error that nothing handled. */
export type Invariant =
  | 'durability'
  | 'rights'
  | 'one-name'
  | 'liveness'
  | 'no-silent-failure'
  | 'versions'
  | 'one-outcome'
  | 'crash';

export interface Violation {
  readonly invariant: Invariant;
  readonly message: string;
}

export interface RunResult {
  readonly seed: number;
  readonly violation: Violation | null;
  readonly story: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
  /** Of the story and the number of events: the same for the same seed and code. */
  readonly hash: string;
  readonly events: number;
}

export class Report {
  readonly story: string[] = [];
  readonly counts: Record<string, number> = {};
  violation: Violation | null = null;
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  tell(line: string): void {
    if (this.violation === null) this.story.push(`${timeOf(this.#now())}  ${line}`);
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** Ends the run. */
  fail(invariant: Invariant, message: string): void {
    this.tell(`VIOLATION of ${invariant}: ${message}`);
    this.violation ??= { invariant, message };
  }
}

function timeOf(milliseconds: number): string {
  const days = Math.floor(milliseconds / 86_400_000);
  return `${String(days).padStart(3)}d ${new Date(milliseconds).toISOString().slice(11, 23)}`;
}
