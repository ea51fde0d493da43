/** What the commands in `scripts` and `bench` share: status 2 for invalid input, and the parsers of option values. */
import { Command, InvalidArgumentError } from '@commander-js/extra-typings';

/** @param name how the command is called, without its options */
export function command(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .configureHelp({ helpWidth: 140 }) // descriptions contain tables, which must not wrap
    .showHelpAfterError('--help lists the options')
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
}

/** Ends the command with status 2 because of an invalid option. */
export const usageError: (message: string) => never = (message) => command('', '').error(message);

/** Returns the parser of a whole number from `least` to `most`, both included. */
export function wholeNumber(least = 1, most: number = Number.MAX_SAFE_INTEGER): (text: string) => number {
  const range = most === Number.MAX_SAFE_INTEGER ? `from ${least}` : `from ${least} to ${most}`;
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
    throw new InvalidArgumentError(`It takes a whole number ${range}.`);
  };
}

/** Refuses an empty value, which a shell passes for a variable that is not set. */
export function nonEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('It takes a text.');
  return text;
}

/** The largest seed that a command takes. */
export const maxSeed: number = 2 ** 32 - 1;

export const parseSeed: (text: string) => number = wholeNumber(0, maxSeed);

/** Draws a seed that is short enough to be copied by hand. */
export function drawSeed(): number {
  return Math.floor(Math.random() * 2 ** 31);
}
