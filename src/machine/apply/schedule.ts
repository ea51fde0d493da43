/**
 * Decides which command is due, for the apply loop and for the replay of development mode. The machine's `due` derives
 * that from the state. The only further state is the `Streak`, which keeps a due command from looping (C11).
 */
import type { Entry, NodeId } from '../../core/types.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { RaftError } from '../../errors.ts';
import type { PersonId } from '../../ids.ts';
import { isExhaustion, isPinFailure } from '../environment/local-failures.ts';
import { reasonOf } from '../log/committed-command.ts';
import type { Author } from '../author.ts';
import {
  type ApplyContext,
  CommandContext,
  type Due,
  type DueSource,
  type MachineInstance,
  type NextDue,
} from '../machine.ts';

/** Consecutive due commands, none of which was due later than the first. This is replicated state. */
export interface Streak {
  /** The due time of the first command. */
  readonly at: number;
  readonly length: number;
  /** The fingerprint of the last command. */
  readonly last: string;
  /** The fingerprint at the last length that was a power of 2. Every cycle returns to it (Brent's algorithm). */
  readonly marker: string;
  readonly isLastRejected: boolean;
}

/** Ends a loop in which every command differs, for example by a counter. */
const maxStreak = 10_000;

export const nothingDue: NextDue = { kind: 'none' };

const fingerprintOf = ({ at, command }: Due<Uint8Array>): string => `${at}:${crc32c(command)}`;

/**
 * Validates and encodes the result of a machine's `due`.
 * @throws Error if it has no time, or `encode` refuses its command
 */
export function encodeDue<Command>(
  due: Due<Command> | null | undefined,
  encode: (command: Command) => Uint8Array,
): Due<Uint8Array> | null {
  if (due === null || due === undefined) return null;
  const { at, command } = due;
  if (typeof at !== 'number' || Number.isNaN(at)) {
    throw new Error('it must return null or { at, command }, where `at` is a number of milliseconds');
  }
  return at > Number.MAX_SAFE_INTEGER ? null : { at: Math.max(0, Math.ceil(at)), command: encode(command) };
}

function failed(problem: string, cause?: unknown): NextDue {
  const detail = cause === undefined ? '' : ` (${reasonOf(cause)})`;
  const message = `${problem}${detail}: no scheduled command runs until \`due\` returns another time or command`;
  return { kind: 'failed', error: new RaftError('DUE_FAILED', message, { cause }) };
}

/** Replaces the proposer in a due entry's header, which is not authenticated. */
const dueProposer = 'due' as NodeId;

/** No user has an empty id, and no user with this role may propose commands. */
const dueAuthor: Author = Object.freeze({ id: '' as PersonId, role: 'server' });

/** Returns the context in which the machine applies a due command. */
export function dueContext(
  entry: Pick<Entry, 'index' | 'term'>,
  { time, wallTime, version }: Pick<ApplyContext, 'time' | 'wallTime' | 'version'>,
  hasAuthor: boolean,
): ApplyContext {
  return new CommandContext(entry, time, wallTime, dueProposer, version, hasAuthor ? dueAuthor : undefined, true);
}

export class Schedule implements DueSource {
  readonly #instance: MachineInstance<unknown, unknown>;
  #streak: Streak | null;
  /** The cached result of `next`; null after a change of the state. */
  #next: NextDue | null = null;
  /** What the machine threw for the last command. It is not replicated, because it could quote erased data. */
  #rejection: unknown;

  /** Create a new schedule whenever the instance is replaced or upgraded. */
  constructor(instance: MachineInstance<unknown, unknown>, streak: Streak | null = null) {
    this.#instance = instance;
    this.#streak = streak;
  }

  get streak(): Streak | null {
    return this.#streak;
  }

  next(version: number): NextDue {
    return (this.#next ??= this.#evaluate(version));
  }

  #evaluate(version: number): NextDue {
    try {
      const due = this.#instance.due?.(version) ?? null;
      return due === null ? nothingDue : (this.#loopAt(due) ?? { kind: 'scheduled', ...due });
    } catch (cause) {
      return failed("the machine's `due` has failed", cause);
    }
  }

  #loopAt(due: Due<Uint8Array>): NextDue | null {
    const streak = this.#streak;
    if (streak === null || due.at > streak.at) return null;
    const fingerprint = fingerprintOf(due);
    const subject = `the command that was due at ${due.at}`;
    if (fingerprint === streak.last && streak.isLastRejected) return failed(`${subject} was rejected`, this.#rejection);
    if (fingerprint === streak.last || fingerprint === streak.marker) return failed(`${subject} is due again`);
    return streak.length < maxStreak ? null : failed(`${maxStreak} commands in a row were due by ${streak.at}`);
  }

  /** Like `next`, but throws a fault that other members may not have, on which no replicated decision may rest. */
  #agreedNext(version: number): NextDue {
    const next = this.next(version);
    if (next.kind !== 'failed') return next;
    const { cause } = next.error;
    if (this.#instance.failure || isExhaustion(cause) || isPinFailure(cause)) throw cause;
    return next;
  }

  take({ time, version }: ApplyContext): Uint8Array | null {
    const next = this.#agreedNext(version);
    if (next.kind !== 'scheduled' || time < next.at) return null;
    const last = fingerprintOf(next);
    const before = this.#streak;
    if (before === null || next.at > before.at) {
      this.#streak = { at: next.at, length: 1, last, marker: last, isLastRejected: false };
    } else {
      const length = before.length + 1;
      const marker = (length & before.length) === 0 ? last : before.marker;
      this.#streak = { at: before.at, length, last, marker, isLastRejected: false };
    }
    this.#next = null;
    return next.command;
  }

  rejected(cause: unknown): void {
    this.#streak &&= { ...this.#streak, isLastRejected: true };
    this.#rejection = cause;
    this.#next = null;
  }

  /** Ends a streak that has not failed, so that a user's command can schedule the same thing again. */
  beforeCommand(version: number): void {
    if (this.#streak !== null && this.#agreedNext(version).kind !== 'failed') this.#streak = null;
    this.#next = null;
  }
}
