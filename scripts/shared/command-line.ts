/**
 * The option parser of all commands in `scripts` and `bench`. An unknown option, or a value out of range, ends the
 * command with status 2 before it does anything.
 */
import { Command, CommanderError, InvalidArgumentError, Option as CommandOption } from 'commander';

/** How an option is read. */
export interface Option<Value> {
  /** The value when the option is left out. */
  readonly fallback: Value;
  /** Null for a flag, which takes no value. */
  readonly read: ((text: string) => Value) | null;
  /** What is read when the option is given without a value; left out where it needs one. */
  readonly bare?: string;
  /** Whether this is a positional argument rather than an option. */
  readonly isArgument?: true;
}

export type Options = Readonly<Record<string, Option<unknown>>>;

export type Values<Given extends Options> = {
  readonly [Name in keyof Given]: Given[Name]['fallback'];
};

/** An option without a value. */
export const flagOption: Option<boolean> = { fallback: false, read: null };

function valued<Value, Fallback>(
  fallback: Fallback,
  read: (text: string) => Value | undefined,
  takes: string,
): Option<Value | Fallback> {
  return {
    fallback,
    read: (text) => {
      const value = read(text);
      if (value === undefined) throw new InvalidArgumentError(`It takes ${takes}.`);
      return value;
    },
  };
}

/** A whole number from `least` to `most`, both included. */
export function wholeNumber<Fallback extends number | null>(
  fallback: Fallback,
  least = 1,
  most: number = Number.MAX_SAFE_INTEGER,
): Option<number | Fallback> {
  const takes =
    most === Number.MAX_SAFE_INTEGER ? `a whole number from ${least}` : `a whole number from ${least} to ${most}`;
  const read = (text: string): number | undefined => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    return value >= least && value <= most ? value : undefined;
  };
  return valued(fallback, read, takes);
}

/** Whole numbers from `least`, separated by commas; null when left out. */
export function wholeNumbers(least = 1): Option<readonly number[] | null> {
  const read = (text: string): number[] | undefined => {
    const values = /^\d+(,\d+)*$/.test(text) ? text.split(',').map(Number) : undefined;
    return values?.every((value) => value >= least) === true ? values : undefined;
  };
  return valued(null, read, `whole numbers from ${least}, separated by commas`);
}

/** Any text that is not empty. */
export function textOption<Fallback extends string | null>(fallback: Fallback): Option<string | Fallback> {
  return valued(fallback, (given) => (given === '' ? undefined : given), 'a text');
}

/** One of these words; null when left out. */
export function wordOption<Word extends string>(words: readonly Word[]): Option<Word | null> {
  return valued(null, (given) => words.find((word) => word === given), `one of ${words.join(', ')}`);
}

/** One of these words, before the options; null when left out. */
export function nameArgument<Word extends string>(words: readonly Word[]): Option<Word | null> {
  return { ...wordOption(words), isArgument: true };
}

/** The largest seed that a command takes. */
export const maxSeed: number = 2 ** 32 - 1;

/** Draws a seed that is short enough to be copied by hand. */
export function drawSeed(): number {
  return Math.floor(Math.random() * 2 ** 31);
}

/** The seed option of random runs. It defaults to a random seed, so the command must print it. */
export function seed(): Option<number> {
  return wholeNumber(drawSeed(), 0, maxSeed);
}

/**
 * Reads options, all of which are optional.
 * @throws CommanderError
 */
export function readOptions<Given extends Options>(options: Given, args: readonly string[]): Values<Given> {
  const command = new Command().exitOverride().helpOption(false).allowExcessArguments(false);
  command.configureOutput({ writeErr: () => undefined });
  const readers = Object.entries(options).map(([name, { fallback, read, bare, isArgument }]) => {
    if (read !== null && isArgument === true) {
      const position = command.registeredArguments.length;
      command.argument(`[${name}]`, '', read);
      return [name, (): unknown => command.processedArgs[position] ?? fallback] as const;
    }
    const value = bare === undefined ? '<value>' : '[value]';
    const option = new CommandOption(read === null ? `--${name}` : `--${name} ${value}`);
    if (bare !== undefined) option.preset(bare);
    command.addOption(read === null ? option : option.argParser(read));
    return [name, (): unknown => command.getOptionValue(option.attributeName()) ?? fallback] as const;
  });
  command.parse(args, { from: 'user' });
  return Object.fromEntries(readers.map(([name, value]) => [name, value()])) as Values<Given>;
}

/** Ends the command with status 2 because of an invalid option. */
export function usageError(message: string): never {
  console.error(`${message}\n--help lists the options`);
  process.exit(2);
}

/**
 * Reads the options of this process, and handles `--help`.
 * @param help what `--help` prints: how to call the command, what it does, and every option
 */
export function commandLine<Given extends Options>(help: string, options: Given): Values<Given> {
  try {
    const { help: isAsked, ...values } = readOptions({ ...options, help: flagOption }, process.argv.slice(2));
    if (!isAsked) return values as unknown as Values<Given>;
  } catch (error) {
    if (error instanceof CommanderError) usageError(error.message);
    throw error;
  }
  console.log(help);
  process.exit(0);
}
