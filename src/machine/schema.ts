/**
 * Checks commands with a schema of any library that implements Standard Schema: Zod, Valibot, ArkType and others. The
 * log contains the schema's output, and checking this output again must not change it. Otherwise a random default, for
 * example, would be drawn again on each member, and their states would diverge.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { reader, type Reader } from '../arguments.ts';
import { differenceOf } from './plain-difference.ts';

/** The schema has refused a command. The message comes from the schema's library. */
export class CommandRefused extends Error {
  override readonly name = 'CommandRefused';
}

/** A Standard Schema whose output type is the machine's command type. */
export type CommandSchema<Command> = StandardSchemaV1<unknown, Command>;

/** Schemas of some libraries are functions. */
export const aSchema: Reader = reader(
  'a schema that implements Standard Schema',
  (given) => typeof (given as StandardSchemaV1 | null)?.['~standard'].validate === 'function',
);

/**
 * Returns the schema's output for a value.
 * @param subject names the value in the error message
 * @throws CommandRefused if the value, or the schema itself, is invalid
 */
export function parse<Command>(schema: CommandSchema<Command>, value: unknown, subject = 'the command'): Command {
  const outcome = schema['~standard'].validate(value);
  if ('then' in outcome) {
    // The promise is not awaited, so its rejection must be handled here.
    outcome.catch(() => undefined);
    throw new CommandRefused(`the schema is asynchronous, but ${subject} must be checked at once`);
  }
  if (outcome.issues === undefined) return outcome.value;
  const [issue] = outcome.issues;
  const others = outcome.issues.length > 1 ? `, and ${outcome.issues.length - 1} more` : '';
  throw new CommandRefused(`${placeOf(subject, issue?.path)}: ${issue?.message ?? 'it is refused'}${others}`);
}

/**
 * Accepts only a value that the schema does not change.
 * @throws CommandRefused for any other value
 */
export function parseUnchanged<Command>(schema: CommandSchema<Command>, value: unknown): Command {
  const parsed = parse(schema, value);
  const difference = differenceOf(value, parsed);
  if (difference === null) return parsed;
  throw new CommandRefused(`the command${difference} changes each time its schema checks it`);
}

function placeOf(subject: string, path: StandardSchemaV1.Issue['path']): string {
  const keys = (path ?? []).map((part) => (typeof part === 'object' ? part.key : part));
  return [subject, ...keys.map(String)].join('.');
}

/** A schema from a function that throws for invalid values and does not change valid ones. */
export function checkedBy<Command>(check: (value: unknown) => asserts value is Command): CommandSchema<Command> {
  const validate = (value: unknown): StandardSchemaV1.Result<Command> => {
    try {
      check(value);
      return { value };
    } catch (cause) {
      return { issues: [{ message: cause instanceof Error ? cause.message : String(cause) }] };
    }
  };
  return { '~standard': { version: 1, vendor: 'flotilla', validate } };
}
