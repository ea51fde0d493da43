/**
 * Implements timeouts and abort signals for the calls of a group, and lets calls wait for a condition on the member.
 */
import { validateSignal, callOptions, milliseconds, type Validator, type Validators } from '../arguments.ts';
import type { Clock } from '../clock.ts';
import { type Outcome, RaftError, type RaftErrorOptions } from '../errors.ts';
import type { SomeReplica } from './replica.ts';

/** Timeout and cancellation options, accepted by the asynchronous methods of a group. */
export interface CallOptions {
  /**
   * Timeout in milliseconds, counted from the call; `Infinity` disables it. Default: 10,000, which starts counting only
   * once the group has admitted this member, and pauses while a command waits for a large transfer on a slow link.
   */
  readonly timeoutMs?: number;
  /** Aborts the call, which then rejects with ABORTED. */
  readonly signal?: AbortSignal | undefined;
}

export const callValidators: Validators<CallOptions> = { timeoutMs: milliseconds, signal: validateSignal };
export const validateCallOptions: Validator = callOptions<CallOptions>(callValidators);
/** Validates the options of calls that accept only `signal`. */
export const validateSignalOptions: Validator = callOptions<Pick<CallOptions, 'signal'>>({ signal: validateSignal });

/** Why a call was cancelled before it completed: it timed out or was aborted. */
export interface Cancellation {
  readonly code: 'ABORTED' | 'TIMEOUT';
  /** A description to embed in the error message, without a final period. */
  readonly reason: string;
  /** The `reason` of the abort signal; absent for a timeout. */
  readonly cause?: unknown;
  /** For a timeout, `status().noLeader` at that moment. */
  readonly waitsFor?: string | null;
}

/** Creates the error of a cancelled call. Its `userMessage` says what the group is waiting for. */
export function cancelledError(
  { code, cause, waitsFor }: Cancellation,
  message: string,
  options: RaftErrorOptions = {},
): RaftError {
  const error = new RaftError(code, message, { cause, ...options });
  if (!waitsFor) return error;
  const result = error.outcome === 'unknown' ? error.userMessage : 'This did not go through.';
  const userMessage = `${result} ${waitsFor.replace(/^./, (first) => first.toUpperCase())}.`;
  return new RaftError(code, message, { userMessage, ...options });
}

/** The timeout of calls that do not specify `timeoutMs`. */
const defaultTimeoutMs = 10_000;
/** The default timeout of a write that has to wait until the server has recovered the group. */
const recoveryTimeoutMs = 90_000;
const pollIntervalMs = 100;

export function allowingRecovery({ signal, timeoutMs = recoveryTimeoutMs }: CallOptions): CallOptions {
  return { signal, timeoutMs };
}

interface WaitingCall {
  readonly timeoutMs: number | undefined;
  /** When the timeout started, on the monotonic clock. Null while a default timeout waits for this member to join. */
  since: number | null;
  readonly isPaused: (() => boolean) | undefined;
  readonly expire: (waitedMs: number) => void;
}

/** Called once: with null when the condition holds, or with the error that stopped or halted the member. */
type Settle = (error: RaftError | null) => void;

interface WaitingCondition {
  readonly holds: () => boolean;
  readonly settle: Settle;
}

export class Calls {
  /** Called when a call starts. */
  readonly #started: () => void;
  readonly #waitsFor: () => string | null;
  readonly #clock: Clock;
  readonly #replica: () => SomeReplica<'refusal'>;
  readonly #waiting = new Set<WaitingCall>();
  readonly #conditions = new Set<WaitingCondition>();
  #stopPolling: (() => void) | null = null;
  #polledAt = 0;

  /** @param replica returns the current replica, which can be replaced while the group is open */
  constructor(
    clock: Clock,
    replica: () => SomeReplica<'refusal'>,
    started: () => void,
    waitsFor: () => string | null = () => null,
  ) {
    this.#waitsFor = waitsFor;
    this.#started = started;
    this.#clock = clock;
    this.#replica = replica;
  }

  /** The number of calls that have not completed. */
  get size(): number {
    return this.#waiting.size;
  }

  /**
   * Starts the timeout and abort handling for a new call.
   * @param cancel called at most once, on timeout or abort, and never after the call has completed
   * @param isPaused returns whether the call is progressing, so that the default timeout does not count this time
   * @returns a function that must be called when the call completes
   * @throws RaftError ABORTED if the signal is already aborted; the call must not be started
   */
  watch({ timeoutMs, signal }: CallOptions, cancel: (why: Cancellation) => void, isPaused?: () => boolean): () => void {
    throwIfAborted(signal);
    const onAbort = (): void => {
      end();
      cancel({ code: 'ABORTED', reason: 'the call was aborted', cause: signal?.reason });
    };
    const waiting: WaitingCall = {
      timeoutMs,
      since: timeoutMs === undefined && !this.#replica().hasJoined ? null : this.#clock.now(),
      isPaused: timeoutMs === undefined ? isPaused : undefined,
      expire: (waitedMs) => {
        end();
        cancel({ code: 'TIMEOUT', reason: `timed out after ${waitedMs} ms`, waitsFor: this.#waitsFor() });
      },
    };
    const end = (): void => {
      signal?.removeEventListener('abort', onAbort);
      this.#waiting.delete(waiting);
    };
    signal?.addEventListener('abort', onAbort);
    this.#add(waiting);
    this.#started();
    return end;
  }

  /**
   * Runs a callback-style operation as a promise, with timeout and abort handling.
   * @param begin starts the operation and returns a function that cancels it. That function may call `failed`
   *   synchronously to reject with a more specific error and outcome.
   */
  run<Value>(
    options: CallOptions,
    begin: (
      done: (value: Value) => void,
      failed: (error: Error) => void,
    ) => (error: RaftError, why: Cancellation) => void,
  ): Promise<Value> {
    return new Promise<Value>((resolve, reject) => {
      let end: ReturnType<typeof begin> = () => undefined;
      const ended = this.watch(options, (why) => {
        const error = cancelledError(why, why.reason);
        end(error, why);
        reject(error);
      });
      end = begin(
        (value) => {
          ended();
          resolve(value);
        },
        (error) => {
          ended();
          reject(error);
        },
      );
    });
  }

  #add(waiting: WaitingCall): void {
    this.#waiting.add(waiting);
    this.#stopPolling ??= this.#clock.every(pollIntervalMs, () => this.#checkTimeouts());
  }

  #checkTimeouts(): void {
    const now = this.#clock.now();
    for (const one of [...this.#waiting]) {
      if (one.since === null && this.#replica().hasJoined) one.since = now;
      if (one.since !== null && one.isPaused?.() === true) one.since = Math.min(now, one.since + now - this.#polledAt);
      const limit = one.timeoutMs ?? defaultTimeoutMs;
      if (one.since !== null && now - one.since >= limit) one.expire(limit);
    }
    this.#polledAt = now;
    // The timer is stopped here, not when a call completes, because another call usually follows immediately.
    if (this.#waiting.size > 0) return;
    this.#stopPolling?.();
    this.#stopPolling = null;
  }

  /**
   * Calls `settle` once `holds` returns true (immediately if it already does), or when the member stops or halts.
   * Returns a function that cancels the wait.
   */
  when(holds: () => boolean, settle: Settle): () => void {
    const waiting: WaitingCondition = { holds, settle };
    this.#conditions.add(waiting);
    this.#check(waiting);
    return () => {
      this.#conditions.delete(waiting);
    };
  }

  /**
   * Resolves when `holds` is still true after the application has reacted to it, for example with a further command.
   * Also resolves at the timeout, on abort, and when the member stops or halts.
   */
  async waitAtMost({ timeoutMs = defaultTimeoutMs, signal }: CallOptions, holds: () => boolean): Promise<void> {
    let stopWatching = (): void => undefined;
    const waiting = this.run<null>({ timeoutMs, signal }, (done) => {
      const confirm = (): void => {
        if (holds()) done(null);
      };
      const onChange = (): boolean => {
        // A virtual clock runs several tasks in a row, without the promise callbacks between them.
        if (holds()) void Promise.resolve().then(() => this.#clock.later(confirm));
        return false;
      };
      stopWatching = this.when(onChange, () => done(null));
      return stopWatching;
    });
    await waiting.catch(() => undefined);
    stopWatching();
  }

  /** Re-evaluates all conditions registered with `when`. Called after each change of the member. */
  checkConditions(): void {
    for (const waiting of [...this.#conditions]) this.#check(waiting);
  }

  #check(waiting: WaitingCondition): void {
    if (!this.#conditions.has(waiting)) return;
    const holds = waiting.holds();
    const { refusal } = this.#replica().member;
    if (!holds && refusal === null) return;
    this.#conditions.delete(waiting);
    waiting.settle(holds ? null : refusal);
  }
}

/** Throws a RaftError with the code ABORTED if `signal` is aborted. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw aborted(signal, 'not-done');
}

export function aborted({ reason }: AbortSignal, outcome: Outcome): RaftError {
  return new RaftError('ABORTED', 'the call was aborted', { outcome, cause: reason });
}

/**
 * Returns a promise that settles like `promise`, but rejects with ABORTED as soon as `signal` is aborted.
 * @param outcome the `outcome` of the ABORTED error
 */
export function unlessAborted<Value>(
  signal: AbortSignal | undefined,
  promise: Promise<Value>,
  outcome: Outcome = 'not-done',
): Promise<Value> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      reject(aborted(signal, outcome));
    };
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}

/** Opens a resource. If the call is aborted meanwhile, the resource is closed as soon as it is open. */
export async function openUnlessAborted<Opened extends { close(): void }>(
  signal: AbortSignal | undefined,
  open: () => Promise<Opened>,
  outcome: Outcome,
): Promise<Opened> {
  throwIfAborted(signal);
  const opening = open();
  let isWanted = true;
  // Ignore a rejection here: the caller gets it from `unlessAborted`, and after an abort it no longer matters.
  void opening.then(
    (opened) => {
      if (!isWanted) opened.close();
    },
    () => undefined,
  );
  try {
    return await unlessAborted(signal, opening, outcome);
  } catch (error) {
    isWanted = false;
    throw error;
  }
}
