/** An invariant violation, and when it was detected. */
export interface Violation {
  /**
   * The id of the invariant, such as `S1` or `L1` (see docs/internals/simulation.md); `thrown` for an unexpected
   * exception.
   */
  readonly invariant: string;
  readonly message: string;
  /** When the violation was detected, in milliseconds of virtual time. */
  readonly at: number;
  /** The number of events before the violation. */
  readonly step: number;
}

/** Reports a violation. Throws, unless the run is configured to continue in order to show the consequences. */
export type Fail = (invariant: string, message: string) => void;

/** Formats a violation as one sentence. */
export function violationText({ invariant, message, step }: Violation): string {
  return `${invariant} after ${step} events: ${message}`;
}

/** Thrown to abort a run at its first violation, because nothing after a broken invariant is meaningful. */
export class ViolationError extends Error {
  override readonly name = 'ViolationError';
  readonly violation: Violation;

  constructor(violation: Violation) {
    super(violationText(violation));
    this.violation = violation;
  }
}

/**
 * Converts an exception into a `Violation`. An unexpected exception is reported as the invariant `thrown`.
 * @param at the virtual time, in milliseconds
 */
export function violationOf(error: unknown, at: number, step: number): Violation {
  if (error instanceof ViolationError) return error.violation;
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { invariant: 'thrown', message, at, step };
}
