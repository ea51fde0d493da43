/** Limits how long the kit waits for a page or a browser, which may never respond. */

/** The longest delay of a timer. A longer one would fire at once. */
const longestDelayMs = 2 ** 31 - 1;

/**
 * Settles as `work` does, or as `whenLate` does if `work` takes longer than `timeoutMs`. The work is not cancelled.
 * @param timeoutMs may be Infinity
 */
export async function beforeDeadline<Value, Late>(
  work: Promise<Value>,
  timeoutMs: number,
  whenLate: () => Late | Promise<Late>,
): Promise<Value | Late> {
  let timer: NodeJS.Timeout | undefined;
  const deadline = new Promise<null>((resolve) => {
    timer = setTimeout(resolve, Math.min(timeoutMs, longestDelayMs), null).unref();
  });
  const done = await Promise.race([work.then((value) => ({ value })), deadline]).finally(() => clearTimeout(timer));
  return done === null ? whenLate() : done.value;
}

/** How long a page or a browser gets to respond at least, and at most while a report is collected, in milliseconds. */
export const pageTimeoutMs = 5000;

/**
 * Settles as `work` does.
 * @param what completes "waiting until"
 * @throws Error if that takes longer than `timeoutMs`
 */
export function waitUntil<Value>(
  what: string | (() => string),
  work: Promise<Value>,
  timeoutMs: number,
): Promise<Value> {
  return beforeDeadline(work, timeoutMs, () => {
    throw new Error(`timed out after ${timeoutMs} ms waiting until ${typeof what === 'string' ? what : what()}`);
  });
}
