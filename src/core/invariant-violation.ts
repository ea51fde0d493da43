/**
 * Thrown when a replica detects a violated invariant. The replica stops, because continuing could corrupt the log.
 * The pages of `docs/internals` list the protocol rules.
 */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
  /** The violated rule, for example `R3`. */
  readonly rule: string;

  constructor(rule: string, message: string) {
    super(`${rule}: ${message}`);
    this.rule = rule;
  }
}
