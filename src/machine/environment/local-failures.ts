/**
 * The failures of the rules that other members may not have. A member halts at them, because a rejection would make
 * it diverge.
 */
import { RaftError } from '../../errors.ts';

/** Registered, because another copy of Flotilla may have defined the machine. */
const failureMark = Symbol.for('flotilla.pinFailure');

/** Returns the error of a member that cannot give the rules their environment. It must halt, because others can. */
export const pinFailure = (message: string): RaftError =>
  Object.defineProperty(new RaftError('MACHINE_EXHAUSTED', message), failureMark, { value: true });

/** Returns whether `cause` comes from `pinFailure`. */
export const isPinFailure = (cause: unknown): cause is RaftError => cause instanceof RaftError && failureMark in cause;

/**
 * Matches the error messages of V8, SpiderMonkey and JavaScriptCore for stack overflow and for running out of memory.
 */
const exhaustion =
  /call stack|too much recursion|too many arguments|arguments array|out of memory|allocation failed|allocation size overflow|invalid string length/i;

/**
 * Returns whether `cause` means that the JavaScript engine ran out of stack or memory. Such an error must not reject
 * the command, because the same command may succeed on a member with more resources.
 */
export function isExhaustion(cause: unknown): boolean {
  const isEngineError = cause instanceof RangeError || (cause instanceof Error && cause.name === 'InternalError');
  return isEngineError && exhaustion.test(cause.message);
}

/** Creates the error for a `cause` that `isExhaustion` accepts. */
export function exhausted(action: string, cause: unknown): RaftError {
  const remedy = 'reload with a machine that needs less stack and memory';
  const message = `the machine ran out of stack or memory when ${action} (${String(cause)}): ${remedy}`;
  return new RaftError('MACHINE_EXHAUSTED', message, { cause });
}
