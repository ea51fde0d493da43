/**
 * Commands that were applied or rejected, as members keep them and as `group.commands` describes them.
 *
 * The reason for a rejection is a part of the replicated state, so it must be the same on every member. Messages of
 * JavaScript engines and schemas differ between versions and languages, so they are replaced by a fixed text; only the
 * machine's own messages are kept.
 */
import type { Entry } from '../core/types.ts';
import { bodyAt, decodeHead } from './log-command.ts';
import type { ApplyContext, CommandOutcome, MachineDefinition } from './machine.ts';
import { decode, encode } from '../encoding/msgpack.ts';
import { RaftError } from '../errors.ts';
import { NotPlain } from './plain-data.ts';
import { CommandRefused } from './schema.ts';

/** The context passed to `apply`, without `random`. The command has the shape of the context's `version`. */
type Committed = Omit<ApplyContext, 'random'>;

/** A command that was applied or rejected here. It is kept as bytes, so that no caller can change it. */
export interface AppliedCommand extends Pick<Committed, 'time' | 'version' | 'proposer' | 'author'> {
  readonly entry: Entry;
  readonly isApplied: boolean;
  /** The result, or the reason for the rejection. */
  readonly value: Uint8Array;
}

/** A committed command with its outcome. */
export type CommittedCommand<Command, Result> =
  | (Committed & { readonly kind: 'applied'; readonly command: Command; readonly result: Result })
  /** The command is null if it was rejected because it cannot be decoded. */
  | (Committed & { readonly kind: 'rejected'; readonly command: Command | null; readonly reason: string });

export function describeCommand<Command, Result>(
  machine: Pick<MachineDefinition<unknown, Command, Result>, 'decode' | 'decodeResult'>,
  { entry, time, version, proposer, author, isApplied, value }: AppliedCommand,
): CommittedCommand<Command, Result> {
  const { index, term, data } = entry;
  const { wallTime, payloadAt } = decodeHead(data);
  const body = bodyAt(data, payloadAt);
  const committed = { index, term, time, wallTime, proposer, version, ...(author && { author }) };
  if (isApplied) {
    return {
      kind: 'applied',
      ...committed,
      command: machine.decode(body, version),
      result: machine.decodeResult(value),
    };
  }
  let command: Command | null = null;
  try {
    command = machine.decode(body, version);
  } catch {
    // This is why it was rejected.
  }
  return { kind: 'rejected', ...committed, command, reason: readRejection(value).reason };
}

/** Longer reasons are cut, because the sessions keep them. */
const maxReasonLength = 300;

/** Errors whose messages differ between engines, libraries and builds, and what replaces them. The first counts. */
const wordedElsewhere = [
  [CommandRefused, 'the command is refused by its schema'],
  [NotPlain, 'the command leads to a state or a result that is not plain data'],
  ...[TypeError, RangeError, ReferenceError, SyntaxError, EvalError, URIError].map(
    (kind) => [kind, 'the machine failed'] as const,
  ),
] as const;

/** The full reason, for the proposer, if the command failed on this member. */
export function reasonOf(cause: unknown): string {
  if (isForbidden(cause)) return cause.message;
  try {
    return String(cause);
  } catch {
    return 'the machine threw something that has no text';
  }
}

/** Whether the person has no right to do that. */
export const isForbidden = (cause: unknown): cause is RaftError =>
  cause instanceof RaftError && cause.code === 'NOT_ALLOWED';

/** The reason that the replicated state keeps, for all other members. One for a missing right is in a list. */
export function storedReason(cause: unknown): Uint8Array {
  if (isForbidden(cause)) return encode([cause.message.slice(0, maxReasonLength)]);
  const [, text = reasonOf(cause).slice(0, maxReasonLength)] =
    wordedElsewhere.find(([kind]) => cause instanceof kind) ?? [];
  return encode(text);
}

/**
 * The reason for those who use the application: what the machine has thrown, without the name of the error's class. An
 * error of code says nothing to them.
 * @param reason as `reasonOf` or `readRejection` gives it
 */
export function reasonForPeople(reason: string, cause: unknown): string {
  const isOfCode = wordedElsewhere.some(([kind, text]) => cause instanceof kind || reason === text);
  const text = cause instanceof Error ? cause.message : reason.replace(/^\w*Error(: |$)/, '');
  return isOfCode || text === '' ? 'this did not work: the application cannot do it' : text;
}

export function readRejection(value: Uint8Array): Extract<CommandOutcome<never>, { readonly kind: 'rejected' }> {
  const read = decode(value, 1);
  return { kind: 'rejected', reason: String(read), ...(Array.isArray(read) && { isForbidden: true }) };
}

/** Messages of V8, SpiderMonkey and JavaScriptCore when the stack or the memory is exhausted. */
const exhaustion =
  /call stack|too much recursion|too many arguments|arguments array|out of memory|allocation failed|allocation size overflow|invalid string length/i;

/**
 * Whether the JavaScript engine ran out of stack or memory. This is not a rejection by the machine: the same command
 * may succeed on a member with more of it.
 */
export function isExhaustion(cause: unknown): boolean {
  const isOfEngine = cause instanceof RangeError || (cause instanceof Error && cause.name === 'InternalError');
  return isOfEngine && exhaustion.test(cause.message);
}
