/** Prints commands for messages and for the visualizer. Of two long commands, it prints the part that differs. */
import { differingPart } from './command-comparison.ts';
import type { LoggedCommand } from './command-store.ts';
import { replaceAddresses } from './command-texts.ts';
import { exactTextOf, isLongNumber } from './exact-numbers.ts';
import { shortened } from './traced-event.ts';

/** The length up to which a command is printed whole. */
const longestCommand = 120;
/** The characters that an excerpt keeps on each side of a difference. */
const context = 10;
/** The characters that an excerpt keeps from each end of a long difference. */
const edge = 30;
const shownSteps = 3;

/** Prints a command, or else its hash. */
export const commandText = ({ command, hash }: LoggedCommand): string =>
  shortened(exactTextOf(command ?? hash), longestCommand);

/**
 * Prints two values so that their difference shows, for example as `…args.value: "milk"` and `…args.value: "tea"`.
 * @param room the length up to which both are printed whole
 */
export function contrasted(one: unknown, other: unknown, room: number = longestCommand): readonly [string, string] {
  const whole = [exactTextOf(one), exactTextOf(other)] as const;
  if (whole.every((text) => text.length <= room)) return whole;
  const { path, left, right } = differingPart(one, other);
  const steps = path.slice(-shownSteps).map(stepText).join('').replace(/^\./, '');
  const place = steps === '' ? '' : `…${steps}: `;
  const [ofLeft, ofRight] = valueExcerpts(left, right);
  return [place + ofLeft, place + ofRight];
}

function stepText(step: string | number): string {
  if (typeof step === 'number') return `[${step}]`;
  return /^\w{1,30}$/.test(step) ? `.${step}` : `[${JSON.stringify(shortened(step, edge))}]`;
}

const isText = (value: unknown): value is string => typeof value === 'string' && !isLongNumber(value);

function partText(value: unknown): string {
  try {
    return value === undefined ? '(missing)' : exactTextOf(value);
  } catch {
    // JSON text within a command can be nested too deeply to be serialized again.
    return '(deeply nested)';
  }
}

function valueExcerpts(one: unknown, other: unknown): readonly [string, string] {
  if (!isText(one) || !isText(other)) return excerpts(partText(one), partText(other));
  // Addresses differ between any two servers, so they would hide another difference.
  const left = replaceAddresses(one, '…');
  const right = replaceAddresses(other, '…');
  const [ofLeft, ofRight] = left === right ? excerpts(one, other) : excerpts(left, right);
  return [JSON.stringify(ofLeft), JSON.stringify(ofRight)];
}

/** Cuts off most of the common start and end of two texts. */
function excerpts(one: string, other: string): readonly [string, string] {
  const shorter = Math.min(one.length, other.length);
  let head = 0;
  while (head < shorter && one[head] === other[head]) head++;
  let tail = 0;
  while (head + tail < shorter && one.at(-1 - tail) === other.at(-1 - tail)) tail++;
  const excerpt = (text: string): string => {
    const from = cutNear(text, head - context, -1);
    const to = cutNear(text, text.length - tail + context, 1);
    const gapFrom = cutNear(text, head + edge, 1);
    const gapTo = cutNear(text, text.length - tail - edge, -1);
    const middle = gapFrom < gapTo ? `${text.slice(from, gapFrom)}…${text.slice(gapTo, to)}` : text.slice(from, to);
    return `${from > 0 ? '…' : ''}${middle}${to < text.length ? '…' : ''}`;
  };
  return [excerpt(one), excerpt(other)];
}

/** Moves a cut in `direction` until it splits neither a surrogate pair nor a number of a printable length. */
function cutNear(text: string, position: number, direction: 1 | -1): number {
  const start = Math.max(0, Math.min(position, text.length));
  const splitsNumber = (at: number): boolean => at > 0 && /^[\d.-][\d.]$/.test(text.slice(at - 1, at + 1));
  let cut = start;
  while (splitsNumber(cut) && Math.abs(cut - start) < longestCommand) cut += direction;
  return cut > 0 && /[\uDC00-\uDFFF]/.test(text.charAt(cut)) ? cut + direction : cut;
}

/** Returns what to show of two entries: their hashes where a command is missing, or else their commands. */
export function comparedParts(one: LoggedCommand, other: LoggedCommand): readonly [ComparedPart, ComparedPart] {
  const areHashes = one.command === undefined || other.command === undefined;
  const partOf = ({ command, hash }: LoggedCommand): ComparedPart =>
    areHashes && hash !== undefined ? { noun: 'hash', value: hash } : { noun: 'command', value: command };
  return [partOf(one), partOf(other)];
}

interface ComparedPart {
  readonly noun: 'command' | 'hash';
  readonly value: unknown;
}
