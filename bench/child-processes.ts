/** Tracks every process that a benchmark starts, directly or through a library, for `watchdog.ts`. */
import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

const retainedOutputLength = 4000;

/** Sends a signal to the process group that `pid` leads, and returns whether there is one. */
function signalGroup(pid: number, signal: 'SIGKILL' | 0): boolean {
  try {
    return process.kill(-pid, signal);
  } catch {
    return false;
  }
}

export class ChildProcesses {
  /** The running processes, each with a function that ends it and resolves when it has exited. */
  readonly #running = new Set<() => Promise<unknown>>();
  readonly #crashed: (description: string) => void;

  /** @param crashed called if a process fails, or is ended by a signal that this process has not sent */
  constructor(crashed: (description: string) => void) {
    this.#crashed = crashed;
    subscribe('child_process', this.#created);
  }

  /** Node publishes a process before it starts it. One that cannot start emits an error for its owner instead. */
  readonly #created = (message: unknown): void => {
    const { process: child } = message as { readonly process: ChildProcess };
    child.once('spawn', () => {
      if (child.pid !== undefined) this.#track(child, child.pid);
    });
  };

  #track(child: ChildProcess, pid: number): void {
    // A detached process is a browser, whose pages report a crash, or a script that removes a database or network
    // namespaces when its input closes.
    const isDetached = signalGroup(pid, 0);
    const exited = new Promise((resolve) => child.once('exit', resolve));
    const end = (): Promise<unknown> => {
      child.ref();
      if (!isDetached) child.kill('SIGKILL');
      else if (child.stdin === null) signalGroup(pid, 'SIGKILL');
      else child.stdin.end();
      return exited;
    };
    this.#running.add(end);
    child.once('exit', () => this.#running.delete(end));
    if (!isDetached) this.#reportCrash(child);
  }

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
    await Promise.all([...this.#running].map((end) => end()));
  }

  stopWatching(): void {
    unsubscribe('child_process', this.#created);
  }
}
