/** An invariant violation, and when it was detected. */
export interface Violation {
  /** The id of the invariant, such as `S1` or `L1`. See docs/internals/simulation.md. */
  readonly invariant: string;
  readonly message: string;
  /** When the violation was detected, in milliseconds of virtual time. */
  readonly at: number;
  /** The number of events before the violation. */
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
