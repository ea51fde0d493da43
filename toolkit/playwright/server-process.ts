/** Runs the server of a `TabCluster` as a child process: `flotilla serve`, or the application's own command. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { normalizeSpawnCommand } from 'tinyexec';
import { RaftError } from '../../src/errors.ts';
import { beforeDeadline, waitUntil } from './deadline.ts';
import { hasProcessGroups, signalTree } from './process-tree.ts';
import type { ServeOptions, ServerCommand } from './server-options.ts';

/** The script of the `flotilla` command, which the package has at another path than the sources. */
const flotilla = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? '../bin/cli.ts' : '../../src/node/cli.js', import.meta.url),
);

const maxLogLines = 1000;
const pollMs = 50;
/** How long a server must be unresponsive to count as frozen, in milliseconds. */
const silenceMs = 500;
/** How long a killed server may take to end, in milliseconds. */
const killTimeoutMs = 30_000;

interface Running {
  readonly child: ChildProcess;
  /** Resolves when the process has ended, and so has every process that shares its output. */
  readonly ended: Promise<void>;
}

export class ServerProcess {
  readonly #options: ServeOptions | ServerCommand;
  readonly #log: string[] = [];
  #running: Running | null = null;
  #starting: Promise<void> | null = null;
  #temporaryData: string | null = null;
  #isRemoved = false;
  /** The address that `flotilla serve` has printed, with its key. Empty for the application's own command. */
  address = '';

  constructor(options: ServeOptions | ServerCommand) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** The server's port; 0 until `flotilla serve` has picked one. It stays the same after a restart. */
  get port(): number {
    return this.#options.port ?? (this.address === '' ? 0 : Number(new URL(this.address).port));
  }

  /** The most recent output of all runs of the server. */
  get log(): string {
    return this.#log.join('\n');
  }

  /**
   * Starts the server unless it is running, and resolves when it accepts connections.
   * @throws Error with the server's output if it exits first, or takes longer than `timeoutMs`
   */
  start(timeoutMs: number): Promise<void> {
    return (this.#starting ??= this.#start(timeoutMs).finally(() => (this.#starting = null)));
  }

  async #start(timeoutMs: number): Promise<void> {
    if (this.#running !== null) return;
    const isOwnCommand = 'command' in this.#options;
    if (this.port !== 0 && (await isListening(this.port))) {
      throw new Error(`port ${this.port} is in use: stop that server, or test against it with { server: 'external' }`);
    }
    let hasPrintedAddress = false;
    const command = await this.#command();
    // A test that has timed out continues to run.
    if (this.#isRemoved) throw new RaftError('CLOSED', 'the test has ended');
    this.#spawn(command, (line) => {
      const [, address] = /"event":"listening","address":"([^"]+)"/.exec(line) ?? [];
      if (address === undefined || isOwnCommand) return;
      this.address = address;
      hasPrintedAddress = true;
    });
    const end = performance.now() + timeoutMs;
    while (!(isOwnCommand ? await isListening(this.port) : hasPrintedAddress)) {
      if (!this.isRunning || performance.now() > end) {
        const why = this.isRunning ? `did not listen within ${timeoutMs} ms` : 'did not start';
        await this.end('SIGKILL');
        throw new Error(`the server ${why}:\n${this.log}`);
      }
      await sleep(pollMs);
    }
  }

  async #command(): Promise<readonly string[]> {
    if ('command' in this.#options) return this.#options.command;
    const { files, data, args = [] } = this.#options;
    const hasStore = args.some((argument) => /^--(postgres|data)(=|$)/.test(argument));
    if (!hasStore && data === undefined) this.#temporaryData ??= await mkdtemp(join(tmpdir(), 'flotilla-server-'));
    const directory = data ?? this.#temporaryData;
    return [
      ...[process.execPath, flotilla, 'serve', '--json', '--port', String(this.port)],
      ...(directory === null ? [] : ['--data', directory]),
      ...(files === undefined ? [] : ['--files', files]),
      ...args,
    ];
  }

  #spawn([program = '', ...args]: readonly string[], printed: (line: string) => void): void {
    const isOwnCommand = 'command' in this.#options;
    // The developer's database must not become the store of a test by accident.
    const env = isOwnCommand ? process.env : { ...process.env, FLOTILLA_POSTGRES_URL: undefined };
    // On Windows, programs such as npm are .cmd files, which need a shell and quoted arguments.
    const launch = normalizeSpawnCommand(program, args, { env, detached: isOwnCommand && hasProcessGroups });
    const child = spawn(launch.command, launch.args, { ...launch.options, stdio: ['ignore', 'pipe', 'pipe'] });
    const record = (line: string): void => {
      if (this.#log.push(line) > maxLogLines) this.#log.shift();
      printed(line);
    };
    for (const output of [child.stdout, child.stderr]) createInterface(output).on('line', record);
    child.on('error', (error) => record(String(error)));
    // Node does not kill child processes when it exits.
    const kill = (): void => this.#signal('SIGKILL');
    process.once('exit', kill);
    const ended = new Promise<void>((resolve) => {
      child.once('close', () => {
        process.off('exit', kill);
        this.#running = null;
        resolve();
      });
    });
    this.#running = { child, ended };
  }

  #signal(signal: NodeJS.Signals): void {
    const child = this.#running?.child;
    if (child?.pid === undefined) return;
    if ('command' in this.#options) signalTree(child, signal);
    else child.kill(signal);
  }

  /**
   * Suspends the process, and returns a function that resumes it.
   * @throws RaftError NOT_SUPPORTED on Windows, CLOSED if the server is not running
   * @throws Error if the server keeps responding
   */
  async freeze(): Promise<() => void> {
    const frozen = this.#running;
    if (!hasProcessGroups)
      throw new RaftError('NOT_SUPPORTED', 'Windows cannot freeze a process: use `isolate(server)`');
    if (frozen === null) throw new RaftError('CLOSED', 'the server is not running: restart it first');
    this.#signal('SIGSTOP');
    const resume = (): void => {
      if (this.#running === frozen) this.#signal('SIGCONT');
    };
    // `flotilla serve` is the child process itself, which cannot ignore SIGSTOP.
    if (!('command' in this.#options)) return resume;
    // The first connection can arrive before the signal.
    if ((await isSilent(this.port)) || (await isSilent(this.port))) return resume;
    resume();
    throw new Error(
      `the server on port ${this.port} did not freeze: \`command\` must run it as a child process, ` +
        'not in a container or as a daemon. Otherwise use `isolate(server)`',
    );
  }

  /**
   * Sends a signal, and resolves when the server has ended. A server that outlasts `timeoutMs` is killed.
   * @throws Error if a process of the command survives the kill
   */
  async end(signal: 'SIGTERM' | 'SIGKILL', timeoutMs?: number): Promise<void> {
    if (this.#running === null) return;
    const { ended } = this.#running;
    this.#signal(signal);
    // A frozen process handles the signal only when it resumes.
    if (hasProcessGroups) this.#signal('SIGCONT');
    if (signal === 'SIGTERM') return beforeDeadline(ended, timeoutMs ?? Infinity, () => this.end('SIGKILL'));
    await waitUntil('the killed server has ended: `command` must run it as a child process', ended, killTimeoutMs);
  }

  /** Kills the server, and deletes its data unless the test has supplied the directory. */
  async remove(): Promise<void> {
    this.#isRemoved = true;
    await this.end('SIGKILL');
    if (this.#temporaryData !== null) await rm(this.#temporaryData, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Returns whether a connection stays open after its client has ended it. A running HTTP server would close it. */
async function isSilent(port: number): Promise<boolean> {
  const socket = connect({ host: 'localhost', port, autoSelectFamily: true }, () => socket.end());
  socket.on('error', () => undefined).resume();
  await beforeDeadline(new Promise((resolve) => socket.once('close', resolve)), silenceMs, () => null);
  const isOpen = !socket.destroyed;
  socket.destroy();
  return isOpen;
}

async function isListening(port: number): Promise<boolean> {
  const socket = connect({ host: 'localhost', port, autoSelectFamily: true });
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
