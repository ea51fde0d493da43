/** Tracks every process that a benchmark starts, directly or through a library, for `watchdog.ts`. */
import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';

const retainedOutputLength = 4000;

/** Sends a signal to the process group that `pid` leads, and returns whether there is one. */
function signalGroup(pid: number, signal: 'SIGKILL' | 0): boolean {
  try {
    return process.kill(-pid, signal);
  } catch {
    return false;
  }
}

/**
 * Whether a process has its own process group. That is a browser, whose pages report a crash, or a script that removes
 * a database or network namespaces when its input closes.
 */
const isDetached = (pid: number): boolean => signalGroup(pid, 0);

function endProcess(child: ChildProcess): Promise<unknown> {
  // A process that could not start has no id, and never exits.
  if (child.pid === undefined) return Promise.resolve();
  child.ref();
  if (!isDetached(child.pid)) child.kill('SIGKILL');
  else if (child.stdin === null) signalGroup(child.pid, 'SIGKILL');
  else child.stdin.end();
  return once(child, 'exit');
}

export class ChildProcesses {
  readonly #running = new Set<ChildProcess>();
  readonly #crashed: (description: string) => void;

  /** @param crashed called if a process fails, or is ended by a signal that this process has not sent */
  constructor(crashed: (description: string) => void) {
    this.#crashed = crashed;
    subscribe('child_process', this.#created);
  }

  /** Node publishes a process before it starts it. One that cannot start emits an error for its owner instead. */
  readonly #created = (message: unknown): void => {
    const { process: child } = message as { readonly process: ChildProcess };
    this.#running.add(child);
    child.once('exit', () => this.#running.delete(child));
    child.once('spawn', () => {
      if (child.pid !== undefined && !isDetached(child.pid)) this.#reportCrash(child);
    });
  };

  #reportCrash(child: ChildProcess): void {
    let output = '';
    child.stderr?.on('data', (text) => (output = (output + String(text)).slice(-retainedOutputLength)));
    child.once('exit', (status, signal) => {
      if (child.killed || status === 0) return;
      const command = child.spawnargs.join(' ');
      this.#crashed(`A child process has ended with ${signal ?? `status ${status}`}: ${command}\n${output}`.trim());
    });
  }

  /** Ends all running processes, and resolves when they have exited. */
  async end(): Promise<void> {
    await Promise.all([...this.#running].map(endProcess));
  }

  stopWatching(): void {
    unsubscribe('child_process', this.#created);
  }
}
