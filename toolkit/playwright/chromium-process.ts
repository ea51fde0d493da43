/**
 * Starts and kills a Chromium for `browser.ts`. The executable may be a launcher script whose child is the browser, so
 * the spawned process is neither the only one to kill, nor evidence that the browser has ended.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { connect } from 'node:net';
import { Writable } from 'node:stream';
import { waitUntil } from './deadline.ts';
import { hasProcessGroups, signalTree } from './process-tree.ts';

/** How long a killed browser may take to end, in milliseconds. */
const killTimeoutMs = 10_000;

interface Command {
  readonly executable: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv | undefined;
}

export class ChromiumProcess {
  /** Resolves with the WebSocket URL of the DevTools endpoint, or rejects with the output of a failed start. */
  readonly address: Promise<string>;
  readonly #command: Command;
  #child: ChildProcess;
  #endpoint: URL | null = null;
  #killed: Promise<void> | null = null;

  constructor(command: Command) {
    this.#command = command;
    this.#child = launch(command, { hasPipe: true });
    this.address = this.#untilListening();
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  async #untilListening(): Promise<string> {
    const address = await addressOf(this.#child).catch((error: unknown) => {
      // Some launchers pass on only the standard streams.
      if (!String(error).includes('pipe file descriptors are not open')) throw error;
      this.#child = launch(this.#command, { hasPipe: false });
      return addressOf(this.#child);
    });
    this.#endpoint = new URL(address);
    return address;
  }

  /**
   * Kills the browser and its launcher, and resolves once both have ended.
   * @throws Error if the browser keeps running
   */
  kill(): Promise<void> {
    return (this.#killed ??= this.#kill());
  }

  async #kill(): Promise<void> {
    if (!this.isRunning) return;
    const exited = new Promise((resolve) => this.#child.once('exit', resolve));
    const closed = this.#endpoint && untilClosed(this.#endpoint);
    signalTree(this.#child, 'SIGKILL');
    const advice = `If ${this.#command.executable} is a launcher, set \`executablePath\` to the browser itself`;
    await waitUntil(`the killed browser has ended. ${advice}`, Promise.all([exited, closed]), killTimeoutMs);
  }
}

/**
 * Spawns the command in its own process group. With `hasPipe`, Chromium also gets a DevTools pipe, and exits when that
 * closes. It then ends with this process even if a signal prevents the `exit` listener from running.
 */
function launch({ executable, args, env }: Command, { hasPipe }: { readonly hasPipe: boolean }): ChildProcess {
  const child = spawn(executable, hasPipe ? ['--remote-debugging-pipe', ...args] : args, {
    stdio: hasPipe ? ['ignore', 'ignore', 'pipe', 'pipe', 'pipe'] : ['ignore', 'ignore', 'pipe'],
    detached: hasProcessGroups,
    env,
  });
  // A killed browser resets its pipes.
  for (const pipe of child.stdio) pipe?.on('error', () => undefined);
  if (child.pid === undefined) return child;
  const kill = (): void => signalTree(child, 'SIGKILL');
  process.once('exit', kill);
  child.once('exit', () => {
    process.off('exit', kill);
    // A browser that survives its launcher would keep the profile locked.
    if (hasProcessGroups) kill();
    crashThroughPipe(child);
  });
  return child;
}

/** Ends a browser that has left its launcher's process group. Closing the pipe would let its pages shut down. */
function crashThroughPipe({ stdio }: ChildProcess): void {
  const commands = stdio[3];
  if (commands instanceof Writable) commands.write(`${JSON.stringify({ id: 1, method: 'Browser.crash' })}\0`);
}

/** Resolves when a connection to the browser's endpoint is refused or closed, as happens when its process ends. */
function untilClosed({ hostname, port }: URL): Promise<unknown> {
  const socket = connect(Number(port), hostname.replace(/^\[|\]$/g, '')).unref();
  socket.on('error', () => undefined).resume();
  return new Promise((resolve) => socket.once('close', resolve));
}

/** Resolves with the DevTools URL, which Chromium writes to stderr when it is ready. */
function addressOf(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    let output = '';
    // Keep reading after the URL is found, because a full pipe would block the browser.
    child.stderr?.on('data', (text: Buffer) => {
      output = (output + text.toString()).slice(-10_000);
      const [, address] = /^DevTools listening on (\S+)$/m.exec(output) ?? [];
      if (address !== undefined) resolve(address);
    });
    child.once('error', reject);
    child.once('exit', () => reject(new Error(`the browser did not start:\n${output}`)));
  });
}
