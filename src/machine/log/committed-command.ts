/**
 * Committed commands with their outcomes: the encoded form that a member retains, and the form that `group.commands`
 * returns.
 *
 * The reason for a rejection is part of the replicated state, so it should be the same on every member. Error messages
 * from JavaScript engines and schema libraries vary by version and locale, so they are replaced with fixed texts. That
 * includes every `TypeError`, `RangeError` and similar built-in error, even if the machine itself throws it.
 */
import type { Entry } from '../../core/types.ts';
import { bodyAt, decodeHeader } from './log-command.ts';
import type { ApplyContext, CommandOutcome, MachineDefinition } from '../machine.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import { RaftError } from '../../errors.ts';
import { NotPlain } from '../data/plain-data.ts';
import { CommandRefused } from '../define/schema.ts';
import { taggedRelease } from '../releases/fingerprint.ts';
import { runRules } from '../environment/run-rules.ts';

/** The context passed to `apply`, without `random`. The command has the shape of the context's `version`. */
type Committed = Omit<ApplyContext, 'random'>;

/** A command that this member has applied or rejected. It stays encoded, so that callers cannot mutate it. */
export interface AppliedCommand extends Pick<Committed, 'time' | 'version' | 'proposer' | 'author'> {
  readonly entry: Entry;
  readonly isApplied: boolean;
  /** The encoded result if `isApplied` is true; otherwise the encoded rejection reason. */
  readonly value: Uint8Array;
  /** The encoded command, if it was scheduled. Its entry does not contain it. */
  readonly dueCommand?: Uint8Array | undefined;
}

/** A committed command with its outcome. */
export type CommittedCommand<Command, Result> =
  | (Committed & { readonly kind: 'applied'; readonly command: Command; readonly result: Result })
  /** A rejected command. `command` is null if it cannot be decoded. */
  | (Committed & { readonly kind: 'rejected'; readonly command: Command | null; readonly reason: string });

/**
 * Decodes a committed command as it was decoded for its entry, because a schema can read the clock too.
 * @internal
 */
export function decodeAt<Command>(
  machine: Pick<MachineDefinition<unknown, Command, unknown>, 'decode' | 'pinningOf'>,
  body: Uint8Array,
  entry: Pick<ApplyContext, 'index' | 'term' | 'wallTime' | 'version'>,
): Command {
  const pinning = machine.pinningOf?.(entry.version, taggedRelease(body)) ?? 'none';
  return runRules({ pins: { entry, pinning } }, () => machine.decode(body, entry.version));
}

/** @internal */
export function describeCommand<Command, Result>(
  machine: Pick<MachineDefinition<unknown, Command, Result>, 'decode' | 'decodeResult' | 'pinningOf'>,
  { entry, time, version, proposer, author, isApplied, value, dueCommand }: AppliedCommand,
): CommittedCommand<Command, Result> {
  const { index, term, data } = entry;
  const { wallTime, payloadAt } = decodeHeader(data);
  const body = dueCommand ?? bodyAt(data, payloadAt);
  const origin = { ...(author && { author: { ...author } }), ...(dueCommand && { isDue: true }) };
  const committed = { index, term, time, wallTime, proposer, version, ...origin };
  if (isApplied) {
    return {
      kind: 'applied',
      ...committed,
      command: decodeAt(machine, body, committed),
      result: machine.decodeResult(value),
    };
  }
  let command: Command | null = null;
  try {
    command = decodeAt(machine, body, committed);
  } catch {
    // The command cannot be decoded, which is why it was rejected. Report it as null.
  }
  return { kind: 'rejected', ...committed, command, reason: readRejection(value).reason };
}

/** Rejection reasons are truncated to this many characters, because they are stored in the replicated sessions. */
const maxReasonLength = 300;

/**
 * Error classes whose messages vary between engines, libraries or builds, each with the fixed text that is stored
 * instead. The first match wins.
 */
const fixedReasons = [
  [CommandRefused, 'the command is refused by its schema'],
  [NotPlain, 'the command leads to a state or a result that is not plain data'],
  ...[TypeError, RangeError, ReferenceError, SyntaxError, EvalError, URIError].map(
    (kind) => [kind, 'the machine failed'] as const,
  ),
] as const;

/** Returns the full text of a thrown value, without truncating or replacing it as `storedReason` does. Never throws. */
export function reasonOf(cause: unknown): string {
  if (isForbidden(cause)) return cause.message;
  try {
    return String(cause);
  } catch {
    return 'the machine threw a value that cannot be converted to a string';
  }
}

/** Returns whether `cause` is a permission error (NOT_ALLOWED). */
const isForbidden = (cause: unknown): cause is RaftError => cause instanceof RaftError && cause.code === 'NOT_ALLOWED';

/** Returns the outcome of a command for which the machine has thrown `cause`. */
export function rejectionOf(cause: unknown): Extract<CommandOutcome<never>, { readonly kind: 'rejected' }> {
  return { kind: 'rejected', reason: reasonOf(cause), cause, ...(isForbidden(cause) && { isForbidden: true }) };
}

/**
 * Encodes the rejection reason that is stored in the replicated state. The reason for a permission error is wrapped in
 * an array, so that `readRejection` can recognize it.
 */
export function storedReason(cause: unknown): Uint8Array {
  if (isForbidden(cause)) return encode([cause.message.slice(0, maxReasonLength)]);
  const [, text = reasonOf(cause).slice(0, maxReasonLength)] =
    fixedReasons.find(([kind]) => cause instanceof kind) ?? [];
  return encode(text);
}

/**
 * Returns a rejection reason for end users: the message that the machine threw, without the error's class name. Schema
 * errors and programming errors, such as a `TypeError`, get a generic sentence instead.
 * @param reason the reason as returned by `reasonOf` or `readRejection`
 */
export function userMessageOf(reason: string, cause: unknown): string {
  const isProgrammingError = fixedReasons.some(([kind, text]) => cause instanceof kind || reason === text);
  const text = messageOf(cause) ?? reason.replace(/^\w*Error(: |$)/, '');
  return isProgrammingError || notASentence.test(text) ? 'the app could not complete this action' : text;
}

/** Matches what `String` returns for a value that has no text of its own. */
const notASentence = /^(|undefined|null|(\[object \w+\],?)+|the machine threw a value that .*)$/;

/** Returns the message of an error, or of a plain object that was thrown like one. */
function messageOf(cause: unknown): string | null {
  try {
    const { message } = cause as { readonly message?: unknown };
    return typeof message === 'string' ? message : null;
  } catch {
    return null;
  }
}

export function readRejection(value: Uint8Array): Extract<CommandOutcome<never>, { readonly kind: 'rejected' }> {
  const read = decode(value, 1);
  return { kind: 'rejected', reason: String(read), ...(Array.isArray(read) && { isForbidden: true }) };
}

/** Returns whether a stored reason is one of Flotilla's own, which quote nothing. */
export const isFixedReason = (reason: string): boolean => fixedReasons.some(([, text]) => text === reason);
