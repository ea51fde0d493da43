/** Checks fields of commands. The commands may come from malicious members. */

/** @throws Error for a value that is not an object */
export function fieldsOf(command: unknown): Readonly<Record<string, unknown>> {
  if (typeof command === 'object' && command !== null) return command as Record<string, unknown>;
  throw new Error('a command must be an object');
}

/** @throws Error unless the field is a whole number in that range */
export function checkWhole(fields: Readonly<Record<string, unknown>>, name: string, min: number, max: number): void {
  const value = fields[name];
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max) return;
  throw new Error(`${name} must be a whole number from ${min} to ${max}`);
}

/** @throws Error unless the field is text of that length */
export function checkText(fields: Readonly<Record<string, unknown>>, name: string, min: number, max: number): void {
  const value = fields[name];
  if (typeof value === 'string' && value.length >= min && value.length <= max) return;
  throw new Error(`${name} must be a string of ${min} to ${max} characters`);
}

/** A day: the longest lease. */
export const maxTtlMs: number = 24 * 60 * 60 * 1000;
