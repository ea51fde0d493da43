/** Runs `flotilla serve` as a process, and creates visitors that connect over WebSockets, like pages without WebRTC. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, vi } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import { freePort } from '../../scripts/shared/free-port.ts';
import type { GroupStatus } from '../../src/group/status.ts';
import type { Host } from '../../src/host/host.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { encryptForServer } from '../../src/features/server-client/server-public-key.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { compileCommand } from '../compiled-command.ts';
import type { List } from '../host/tabs.ts';

const cli = await compileCommand('toolkit/bin/cli.ts');

export function freshDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-serve-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Runs `flotilla serve` until it exits, and returns its exit status and output. */
export async function runToEnd(...args: readonly string[]): Promise<{ status: number; output: string }> {
  const command = spawn(process.execPath, [cli, 'serve', ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  const [output, errors, [status]] = await Promise.all([
    text(command.stdout),
    text(command.stderr),
    once(command, 'exit') as Promise<[number]>,
  ]);
  return { status, output: output + errors };
}

export interface LogLine {
  readonly event: string;
  readonly address?: string;
  readonly subject?: string;
  readonly advice?: string | null;
  readonly port?: number;
}

export class ServerProcess {
  readonly process: ChildProcess;
  readonly log: LogLine[] = [];
  readonly #exit: Promise<unknown[]>;
  readonly #command: string;
  #changed: () => void = () => undefined;

  private constructor(args: readonly string[], command = cli) {
    this.#command = command;
    const metrics = command === cli ? ['--metrics-port', '0'] : [];
    this.process = spawn(process.execPath, [command, 'serve', '--json', '--port', '0', ...metrics, ...args], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#exit = once(this.process, 'exit');
    if (this.process.stdout !== null) {
      createInterface(this.process.stdout).on('line', (line) => {
        this.log.push(JSON.parse(line) as LogLine);
        this.#changed();
      });
    }
    onTestFinished(async () => {
      this.process.kill('SIGKILL');
      await this.#exit;
    });
  }

  /** Starts the server, and resolves when it is listening. */
  static start(data: string, ...args: readonly string[]): Promise<ServerProcess> {
    return ServerProcess.startWith(cli, data, ...args);
  }

  /** @param command the path of a `flotilla` command; undefined for today's */
  static async startWith(
    command: string | undefined,
    data: string,
    ...args: readonly string[]
  ): Promise<ServerProcess> {
    const server = new ServerProcess(['--port', String(await freePort()), '--data', data, ...args], command);
    await server.until(({ event }) => event === 'listening');
    return server;
  }

  /** Starts the server on PostgreSQL, and resolves when it is listening. */
  static async startOn(url: string, ...args: readonly string[]): Promise<ServerProcess> {
    const server = new ServerProcess(['--port', String(await freePort()), '--postgres', url, ...args]);
    await server.until(({ event }) => event === 'listening');
    return server;
  }

  static begin(data: string, ...args: readonly string[]): ServerProcess {
    return new ServerProcess(['--data', data, ...args]);
  }

  /** Waits for a log line that matches `isWanted`. */
  async until(isWanted: (line: LogLine) => boolean): Promise<LogLine> {
    for (;;) {
      const found = this.log.find(isWanted);
      if (found !== undefined) return found;
      await new Promise<void>((resolve) => (this.#changed = resolve));
    }
  }

  /** The address that pages use, including the server's public key. */
  get address(): string {
    return this.log.find(({ event }) => event === 'listening')?.address ?? '';
  }

  get signaling(): string {
    return signalingOf(this.address);
  }

  /** Returns the HTTP URL of a path on the server. */
  at(path: string): string {
    return this.address.replace(/^ws/, 'http').replace(/\/?#.*/, path);
  }

  /** Requests hosting for a group, as a page does. */
  async requestHosting(invite: string, headers: Readonly<Record<string, string>> = {}): Promise<Response> {
    const key = this.address.split('#')[1] ?? '';
    return fetch(this.at('/keep'), {
      method: 'POST',
      headers: { 'content-type': 'application/octet-stream', ...headers },
      body: await encryptForServer(key, new TextEncoder().encode(invite)),
    });
  }

  /** Waits until exactly `count` groups are open. */
  async untilOpen(count: number): Promise<void> {
    await vi.waitFor(async () => expect(await this.readiness()).toMatchObject({ open: count }), { timeout: 30_000 });
  }

  async readiness(): Promise<unknown> {
    // Earlier releases have the counts on their main port.
    return (await fetch(this.#command === cli ? await this.atMetricsPort('/readyz') : this.at('/readyz'))).json();
  }

  async atMetricsPort(path: string): Promise<string> {
    const { port } = await this.until(({ event }) => event === 'metrics');
    return `http://127.0.0.1:${String(port)}${path}`;
  }

  /** Sends the signals, and returns the exit status or the signal that terminated the process. */
  async end(...signals: readonly NodeJS.Signals[]): Promise<unknown> {
    for (const signal of signals) this.process.kill(signal);
    const [status, signal] = await this.#exit;
    return status ?? signal;
  }
}

/** Opens an in-memory host that connects only over WebSockets. */
export async function visitor(database?: MemoryDatabase): Promise<Host> {
  const open = (url: string, protocols?: string[]): WebSocket => new NodeSocket(url, protocols) as unknown as WebSocket;
  const host = await openHostWith(database ?? new MemoryDatabase(await makeIdentity()), {
    openWebSocket: open,
    connect: socketConnect({ open, webRtc: null }),
    configuration: {},
  });
  onTestFinished(() => host.close());
  return host;
}

export function until(group: List, holds: (status: GroupStatus) => boolean): Promise<void> {
  return new Promise((resolve) => {
    const look = (): void => {
      if (holds(group.status())) resolve();
    };
    group.on('status', look);
    look();
  });
}
