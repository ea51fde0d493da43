/** Validators for the commands of the built-in machines. Commands may come from malicious members. */

/**
 * Returns a command as a record of fields.
 * @throws Error if the command is not an object
 */
export function fieldsOf(command: unknown): Readonly<Record<string, unknown>> {
  if (typeof command === 'object' && command !== null) return command as Record<string, unknown>;
  throw new Error('a command must be an object');
}

/**
 * Validates an integer field.
 * @throws Error unless `fields[name]` is an integer from `min` to `max`
 */
export function checkWhole(fields: Readonly<Record<string, unknown>>, name: string, min: number, max: number): void {
  const value = fields[name];
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max) return;
  throw new Error(`${name} must be a whole number from ${min} to ${max}`);
}

/**
 * Validates a string field.
 * @throws Error unless `fields[name]` is a string of `min` to `max` characters
 */
export function checkText(fields: Readonly<Record<string, unknown>>, name: string, min: number, max: number): void {
  const value = fields[name];
  if (typeof value === 'string' && value.length >= min && value.length <= max) return;
  throw new Error(`${name} must be a string of ${min} to ${max} characters`);
}

/** The maximum duration of a lease or lock in milliseconds: one day. */
export const maxTtlMs: number = 24 * 60 * 60 * 1000;
