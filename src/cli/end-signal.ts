/**
 * Handles termination signals. Terminals, npx and service managers can send them at any time, and more than once. A
 * command therefore installs the handlers before anything else, and ignores all signals after the first, so that its
 * graceful shutdown can complete.
 */

/** The interval at which to check that the parent shell started by npx is still running, in milliseconds. */
const parentPollMs = 500;

/**
 * The shutdown deadline, just below Docker's 10 s. Leadership transfer takes up to 4 s, and closing links up to 5 s.
 */
const shutdownDeadlineMs = 9500;

/**
 * Returns a signal that aborts on the first SIGTERM, SIGINT or SIGHUP, with that name as its reason. SIGHUP is ignored
 * if it has another listener, and under npm the exit of the parent shell counts as SIGTERM. If the process has not
 * exited within `shutdownDeadlineMs` after the abort, it is ended with status 0.
 */
export function endSignal(): AbortSignal {
  const ending = new AbortController();
  const end = (signal: NodeJS.Signals): void => {
    if (ending.signal.aborted) return;
    setTimeout(() => process.exit(0), shutdownDeadlineMs).unref();
    ending.abort(signal);
  };
  process.on('SIGTERM', end);
  process.on('SIGINT', end);
  // SIGHUP means that the terminal was closed, unless another listener uses it to reload the TLS certificate.
  process.on('SIGHUP', (signal) => {
    if (process.listenerCount('SIGHUP') === 1) end(signal);
  });
  // npm forwards a signal only to the shell that started this process, so treat that shell's exit as SIGTERM.
  const { ppid: shell } = process;
  const checkParent = (): void => {
    if (process.ppid !== shell) end('SIGTERM');
  };
  if (process.env.npm_command !== undefined) setInterval(checkParent, parentPollMs).unref();
  return ending.signal;
}
