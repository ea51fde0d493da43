/**
 * Validates commands with any library that implements Standard Schema, such as Zod, Valibot or ArkType. The log stores
 * the schema's output, and validating that output again must not change it. Otherwise each member could compute a
 * different value, for example a random one, and their states would diverge.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { validator, type Validator } from '../../arguments.ts';
import { recognizeAcrossCopies } from '../../copies.ts';
import { withIssues } from '../../errors.ts';
import { differenceOf } from '../data/plain-difference.ts';

/** Thrown when a value fails schema validation, or when the schema is asynchronous or changes its own output. */
export class CommandRefused extends Error {
  override readonly name = 'CommandRefused';

  static {
    recognizeAcrossCopies(this, 'CommandRefused');
  }
}

/** A Standard Schema whose output type is the machine's command type. */
export type CommandSchema<Command> = StandardSchemaV1<unknown, Command>;

/** Lets the schema of a built-in machine demand more of a new command than of one in the log. */
interface SenderCheck {
  /** Throws if the command must not be sent. No member calls it for a log entry, whose meaning must not change. */
  readonly checkAtSender?: (command: unknown) => void;
}

/** Runs the schema's `SenderCheck`, if it has one. */
export function checkAtSender(schema: object | undefined, command: unknown): void {
  (schema as SenderCheck | undefined)?.checkAtSender?.(command);
}

/**
 * Checks that an argument is a Standard Schema. It does not require an object, because some libraries' schemas are
 * functions.
 */
export const validateSchema: Validator = validator(
  'a schema that implements Standard Schema',
  (given) => typeof (given as StandardSchemaV1 | null)?.['~standard'].validate === 'function',
);

/**
 * Validates `value` and returns the schema's output.
 * @param subject what the error message calls the value
 * @throws CommandRefused if the value is invalid or the schema is asynchronous
 */
export function parse<Command>(schema: CommandSchema<Command>, value: unknown, subject = 'the command'): Command {
  const outcome = schema['~standard'].validate(value);
  if ('then' in outcome) {
    // The promise is not awaited, so its rejection must be handled here.
    outcome.catch(() => undefined);
    throw new CommandRefused(`cannot validate ${subject} with an asynchronous schema: use a synchronous one`);
  }
  if (outcome.issues === undefined) return outcome.value;
  const issues = Array.from(outcome.issues, ({ path, message }) => ({ path: keysOf(path), message }));
  const [first] = issues;
  const field = [subject, ...(first?.path ?? [])].map(String).join('.');
  const others = issues.length > 1 ? `, and ${issues.length - 1} more` : '';
  throw withIssues(new CommandRefused(`${field}: ${first?.message ?? 'invalid value'}${others}`), issues);
}

/**
 * Validates `value` like `parse`, and also requires the schema's output to equal its input.
 * @throws CommandRefused if the value is invalid or the schema changes it
 */
export function parseUnchanged<Command>(schema: CommandSchema<Command>, value: unknown): Command {
  const parsed = parse(schema, value);
  const difference = differenceOf(value, parsed);
  if (difference === null) return parsed;
  throw new CommandRefused(`the schema changes the command${difference} each time it validates it: make it idempotent`);
}

/** Returns a plain array of keys. Some libraries use a subclass of `Array`, or segments that hold the whole input. */
function keysOf(path: StandardSchemaV1.Issue['path']): readonly PropertyKey[] {
  return Array.from(path ?? [], (part) => (typeof part === 'object' ? part.key : part));
}

/**
 * Creates a Standard Schema from an assertion function, which must throw for invalid values and must not mutate valid
 * ones.
 */
export function checkedBy<Command>(check: (value: unknown) => asserts value is Command): CommandSchema<Command> {
  const validate = (value: unknown): StandardSchemaV1.Result<Command> => {
    try {
      check(value);
      return { value };
    } catch (cause) {
      return { issues: [{ message: cause instanceof Error ? cause.message : String(cause) }] };
    }
  };
  // With `definedBy`, two schemas of one function count as the same code, as two machines with equal options do.
  const schema = { '~standard': { version: 1, vendor: 'flotilla', validate }, definedBy: check } as const;
  return schema;
}
