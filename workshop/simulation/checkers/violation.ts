/** A broken invariant, and when it was found. */
export interface Violation {
  /** The invariant, S1 to S20 or L1 to L8 (docs/internals/simulation.md). */
  readonly invariant: string;
  readonly message: string;
  /** Milliseconds of virtual time. */
  readonly at: number;
  /** Number of events before it. */
  readonly step: number;
}

/** Reports a violation. Throws, unless the run goes on for those who want to see what comes of it. */
export type Fail = (invariant: string, message: string) => void;

/** One readable sentence. */
export function violationText({ invariant, message, step }: Violation): string {
  return `${invariant} after ${step} events: ${message}`;
}

/** Ends a run at once: whatever follows a broken invariant proves nothing. */
export class ViolationError extends Error {
  override readonly name = 'ViolationError';
  readonly violation: Violation;

  constructor(violation: Violation) {
    super(violationText(violation));
    this.violation = violation;
  }
}

/** An unexpected exception in a group is a violation as well. @param at milliseconds of virtual time */
export function violationOf(error: unknown, at: number, step: number): Violation {
  if (error instanceof ViolationError) return error.violation;
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { invariant: 'thrown', message, at, step };
}
