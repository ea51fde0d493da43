/**
 * Creates the network namespaces of one WAN rig, and runs programs in them. A watchdog process removes the namespaces,
 * their processes and the rig's directory when its standard input closes, so they are also removed after a SIGKILL.
 */
import { type ChildProcess, type ChildProcessByStdio, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Writable } from 'node:stream';
import { at } from '../pages.ts';

/** Reads namespace names until the end of its input. The loop repeats because a process may fork while it is listed. */
const watchdogScript = `
  for name in $(cat); do
    for attempt in $(seq 50); do
      pids=$(ip netns pids "$name")
      [ -n "$pids" ] || break
      kill -KILL $pids
      sleep 0.02
    done
    ip netns delete "$name"
  done
  rm -rf "$1"`;

const startTimeoutMs = 60_000;
const retainedOutputLength = 20_000;

export interface StartOptions {
  /** Matches the program's output once it is ready. */
  readonly ready: RegExp;
  readonly env?: Readonly<Record<string, string>>;
  /** Whether to open an IPC channel to the program, which must then be Node. */
  readonly hasIpc?: boolean;
}

export interface StartedProgram {
  readonly child: ChildProcess;
  /** The match of `ready`. */
  readonly match: RegExpExecArray;
}

/** Returns the command that runs a TypeScript file of this repository. */
export const typeScriptCommand = (file: string): string[] => [process.execPath, at(file)];

export class Namespaces {
  /** A temporary directory. Its unique name is also the prefix of the namespaces. */
  readonly directory: string = mkdtempSync(join(tmpdir(), 'flotilla-wan-'));
  readonly #watchdog: ChildProcessByStdio<Writable, null, null>;
  readonly #cleanedUp: Promise<unknown>;

  constructor() {
    // Detached, so that Ctrl+C does not reach the watchdog.
    this.#watchdog = spawn('/bin/sh', ['-c', watchdogScript, 'watchdog', this.directory], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    this.#cleanedUp = once(this.#watchdog, 'exit');
  }

  /** Returns the system-wide name of a namespace. */
  nameOf(namespace: string): string {
    return `${basename(this.directory)}-${namespace}`;
  }

  /** Creates a namespace that has only a loopback interface, and no IPv6. */
  create(namespace: string): void {
    this.#watchdog.stdin.write(`${this.nameOf(namespace)}\n`);
    execFileSync('ip', ['netns', 'add', this.nameOf(namespace)]);
    this.run(
      namespace,
      'ip link set lo up',
      'for file in /proc/sys/net/ipv6/conf/*/disable_ipv6; do [ ! -e $file ] || echo 1 > $file; done',
    );
  }

  /** Runs shell commands in a namespace, and throws at the first that fails. */
  run(namespace: string, ...commands: readonly string[]): void {
    execFileSync('ip', ['netns', 'exec', this.nameOf(namespace), '/bin/sh', '-ec', commands.join('\n')]);
  }

  /**
   * Starts a program in a namespace, and resolves when it is ready. It runs until `close`.
   * @throws Error with the program's output if it exits first, or is not ready in time
   */
  start(namespace: string, command: readonly string[], options: StartOptions): Promise<StartedProgram> {
    const child = spawn('ip', ['netns', 'exec', this.nameOf(namespace), ...command], {
      cwd: at(''),
      env: { ...process.env, ...options.env },
      stdio: ['ignore', 'pipe', 'pipe', options.hasIpc === true ? 'ipc' : 'ignore'],
    });
    return new Promise((resolve, reject) => {
      let output = '';
      const fail = (problem: string): void => reject(new Error(`${command.join(' ')} ${problem}:\n${output}`));
      const read = (data: Buffer): void => {
        output = (output + data.toString()).slice(-retainedOutputLength);
        const match = options.ready.exec(output);
        if (match !== null) resolve({ child, match });
      };
      child.stdout?.on('data', read);
      child.stderr?.on('data', read);
      child.on('error', reject).once('close', () => fail('exited'));
      setTimeout(() => fail('did not start in time'), startTimeoutMs).unref();
    });
  }

  /** Kills every process in the namespaces, and removes them and the directory. */
  async close(): Promise<void> {
    this.#watchdog.stdin.end();
    await this.#cleanedUp;
  }
}
