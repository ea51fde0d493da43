/** Names the faults of a chaos test in its failure. A test in memory has no report page that would show them. */
import type { ClusterFault } from './faults.ts';

/** The faults of each history that `runChaos` has returned. They are no property, because tests compare histories. */
export const faultsOfHistory: WeakMap<object, readonly ClusterFault[]> = new WeakMap();

/** Adds the faults to the first paragraph of a message. What follows can be long, or code to paste. */
export function withFaults(message: string, faults: readonly ClusterFault[]): string {
  if (faults.length === 0) return message;
  const [first, ...rest] = message.split('\n\n');
  return [`${first}\nFaults played, in order: ${faults.join(', ')}`, ...rest].join('\n\n');
}

/** Adds the faults to an error's message in place, so that it keeps its class, code and evidence. */
export function addFaults(error: unknown, faults: readonly ClusterFault[]): void {
  if (!(error instanceof Error)) return;
  const message = withFaults(error.message, faults);
  // Some reporters print only the stack, which has a copy of the message.
  const stack = error.stack?.replace(error.message, () => message);
  // An assignment would throw for a read-only message, such as that of a `DOMException`.
  Reflect.set(error, 'message', message);
  Reflect.set(error, 'stack', stack);
}
