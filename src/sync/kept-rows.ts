/** Converts between commands and kept rows, and decides what a row means to this page's code. */
import { crc32c } from '../encoding/crc32c.ts';
import { RaftError, type RaftErrorCode } from '../errors.ts';
import type { KeptReview, KeptRow } from '../storage/kept-table.ts';
import type { KeptRows, SyncContext } from './context.ts';

/** A wrapper, because null and undefined can be commands. */
export interface Readable {
  readonly command: unknown;
}

export type RowKind = 'waiting' | 'refused' | 'needless' | 'result';

/** The list that a row belongs to; null before its review. */
export function kindOf({ review }: KeptRow): RowKind | null {
  if (!review) return null;
  const { fate } = review;
  return fate === 'waiting' || fate === 'needless' || fate === 'result' ? fate : 'refused';
}

/** Whether an outbox may have a row's command too, so that a retry could send it twice. */
const isInterrupted = ({ id }: KeptRow): boolean => id.startsWith('interrupted.');

/** Distinguishes texts in an id, which must not contain them. */
export const checksumOf = (text: string): number => crc32c(new TextEncoder().encode(text));

export function storedError({ code, message, userMessage, outcome }: RaftError): NonNullable<KeptRow['error']> {
  return { code, message, userMessage, outcome };
}

export function errorOf({ error }: KeptRow): RaftError {
  if (!error) return new RaftError('COMMAND_OUTDATED', 'another release has kept the command');
  return new RaftError(error.code, error.message, { userMessage: error.userMessage, outcome: error.outcome });
}

/** The errors that describe a stopped page, and say nothing about the command that has failed with them. */
const stopCodes: readonly RaftErrorCode[] = [
  'BANNED',
  'CLOSED',
  'DIVERGED',
  'INVARIANT_VIOLATED',
  'MACHINE_EXHAUSTED',
  'MIGRATION_FAILED',
  'RECOVERED',
  'RECOVERED_TWICE',
  'REMOVED',
  'ROOM_CONFLICT',
  'SIGNED_OUT',
  'STORAGE_IN_USE',
  'UPGRADE_REQUIRED',
];
/** These no longer hold once the row itself has been stored. A disk can stay too full for the command. */
const storageCodes: readonly RaftErrorCode[] = ['STORAGE_CORRUPT', 'STORAGE_FAILED', 'STORAGE_LOST'];

/** Words a row's error. The row outlasts the page that has failed, whose advice, such as a reload, no longer holds. */
export function whyFailed({ texts }: SyncContext, kept: KeptRows, row: KeptRow): string {
  const error = errorOf(row);
  const isOver = stopCodes.includes(error.code) || (kept.isOnDisk(row.id) && storageCodes.includes(error.code));
  return isOver ? texts.interrupted : texts.error(error);
}

/** The error that has stopped or halted the group, whose state then decides nothing. */
export function blockingError({ group }: SyncContext): RaftError | null {
  const { stopped, halted } = group.control.observables;
  return stopped.value ?? halted.value;
}

/** Returns undefined if this code's schema refuses the command. */
export function payloadOf({ group }: SyncContext, command: unknown): Uint8Array | undefined {
  try {
    // IndexedDB would store the whole pooled buffer of a view, with other commands in it.
    return group.control.commands.encode(command).slice();
  } catch {
    return undefined;
  }
}

/** Returns a row's command in this code's version; null if it has none, or cannot be converted. */
export function commandOf({ group }: SyncContext, { payload }: Pick<KeptRow, 'payload'>): Readable | null {
  if (payload === undefined) return null;
  try {
    return group.control.commands.decodeConverted(payload);
  } catch {
    return null;
  }
}

const onlyText = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);

export function describeCommand(context: SyncContext, command: unknown): string | undefined {
  return onlyText(context.guarded(() => context.options.describe?.(command)));
}

/** Returns the user's words in a row, even if another release has written its command. */
export function describeRow(context: SyncContext, row: KeptRow): string | undefined {
  if (row.review?.text !== undefined) return row.review.text;
  const readable = commandOf(context, row);
  if (readable !== null) return describeCommand(context, readable.command);
  const { payload } = row;
  const raw = payload && context.group.control.commands.decode(payload);
  return raw ? describeUnchecked(context, raw.command) : undefined;
}

/** Like `describeCommand`, for a command that may not match this code's schema. */
export function describeUnchecked({ options }: SyncContext, command: unknown): string | undefined {
  try {
    return onlyText(options.describe?.(command));
  } catch {
    // `describe` was not written for this command, so its error is no fault of the application.
    return undefined;
  }
}

/** Returns a row without a command, dated now. */
export function newRow({ environment, host, users }: SyncContext, id: string, review: KeptReview): KeptRow {
  return { id, time: environment.clock.wallTime(), ...host.erasures.stamp(), ...users.mark, review };
}

/** Returns a row with a stamp. Releases up to 0.9.0 have left the index of some rows to their review. */
export function stamped({ host }: SyncContext, row: KeptRow): KeptRow {
  return row.index === undefined ? { ...row, ...host.erasures.stamp() } : row;
}

export function ownRules({ group }: SyncContext): string | number {
  const { fingerprint, version } = group.control.machine;
  return fingerprint ?? version;
}

export function waitingReview(context: SyncContext, text: string | undefined): KeptReview {
  return { fate: 'waiting', text, awaits: ownRules(context) };
}

/**
 * Whether this code sends a row unasked. A command that has awaited other rules may mean something else here, so its
 * user decides. That of a halted page awaits any code that runs, and is converted like a command in an outbox.
 */
export function awaitsOwnRules(context: SyncContext, { review, payload, error }: KeptRow): boolean {
  if (review?.fate !== 'waiting' || payload === undefined) return false;
  return review.awaits === ownRules(context) || error?.code === 'UPGRADE_REQUIRED';
}

/** Whether the option `retry` can be asked to make a command from a row's text. */
export function canRebuild({ options }: SyncContext, row: KeptRow): boolean {
  return options.retry !== undefined && row.review?.text !== undefined && !isInterrupted(row);
}

/** Whether a row may be retried although its user has not looked at it. With an unknown outcome, it could run twice. */
export function isSafeToRetry(context: SyncContext, row: KeptRow): boolean {
  if (row.error?.outcome === 'unknown' || awaitsOwnRules(context, row) || !context.users.isOwn(row)) return false;
  return canRebuild(context, row) || commandOf(context, row) !== null;
}

/** Whether the application finds a change in the committed state. */
export function isInState(context: SyncContext, command: unknown, text = ''): boolean {
  if (blockingError(context) !== null) return false;
  return context.guarded(() => context.options.retry?.({ command, text }, context.group.state)) === null;
}

/**
 * Asks the application about a failed change. Returns the row to keep, or null to drop it.
 * @param followsChange see `KeptList.followsChange`
 */
export function asFailed(context: SyncContext, row: KeptRow, error: RaftError, followsChange: boolean): KeptRow | null {
  const readable = commandOf(context, row);
  const text = describeRow(context, row);
  const failed = { ...stamped(context, row), error: storedError(error) };
  if (readable !== null) {
    // The application would take another user's change for its user's, and might put it into her form.
    const onError = context.users.otherMakerOf(row) === undefined ? context.options.onError : undefined;
    if (context.guarded(() => onError?.(error, readable.command)) === false) return null;
    // The removal of an item whose addition was refused is needless only until that addition is retried.
    if (isInState(context, readable.command, text))
      return followsChange ? { ...failed, review: { fate: 'needless', text } } : null;
  }
  return { ...failed, review: { fate: 'failed', text } };
}
