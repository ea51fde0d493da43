/** The `logger` option: its types and its validator. `features/logging` produces the events. */
import { validator, type Validator } from '../arguments.ts';

/** The structured part of a log event: its name, and flat values that depend on the name. */
export interface LogFields {
  /** The event's name, such as `election.won`. Names and fields are stable across releases; messages are not. */
  readonly event: string;
  readonly [field: string]: string | number | boolean | null | undefined;
}

/**
 * Receives log events. `console` and a pino logger satisfy it. The methods are called on the object, with the fields
 * and a fixed English message. What they throw or return is ignored.
 */
export interface Logger {
  debug(fields: LogFields, message: string): unknown;
  info(fields: LogFields, message: string): unknown;
  warn(fields: LogFields, message: string): unknown;
  error(fields: LogFields, message: string): unknown;
}

export const validateLogger: Validator = validator('an object with debug, info, warn and error methods', (given) =>
  (['debug', 'info', 'warn', 'error'] as const).every((level) => typeof (given as Logger)[level] === 'function'),
);
