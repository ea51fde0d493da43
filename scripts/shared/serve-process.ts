/** Runs `flotilla serve` as a child process, and creates WebSocket-only clients for it. Used by `soak` and `bench`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { build } from 'vite';
import { WebSocket as NodeSocket } from 'ws';
import type { Host } from '../../src/host/host.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';

/** Inside the repository, so that the command finds the installed packages. */
const compiledTo = `dist/commands/serve-${process.pid}`;
/** The command `flotilla`, once `compileServe` has ended. */
export const flotilla: string = join(compiledTo, 'cli.js');

/** Compiles a program that runs a server, and returns the path of the result. The output is deleted on exit. */
export async function compileProgram(source: string): Promise<string> {
  process.once('exit', () => rmSync(compiledTo, { recursive: true, force: true }));
  // A signal would otherwise skip the `exit` listeners, and leave the servers running.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
  const options = { ssr: source, outDir: compiledTo, minify: false, emptyOutDir: false };
  await build({ configFile: false, logLevel: 'warn', build: options });
  return join(compiledTo, `${basename(source, '.ts')}.js`);
}

/** Compiles the command, so that memory use and start time match what users see. */
export async function compileServe(): Promise<void> {
  await compileProgram('toolkit/bin/cli.ts');
}

const keptLines = 50;

export class ServeProcess {
  /** The last lines of its log. */
  readonly log: string[] = [];
  /** The server address for pages, including the server's public key. */
  address = '';
  readonly #child: ChildProcess;
  readonly #exit: Promise<unknown[]>;
  #isToldToEnd = false;

  private constructor(command: readonly string[]) {
    this.#child = spawn(process.execPath, command, { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#exit = once(this.#child, 'exit');
    const kill = (): void => void this.#child.kill('SIGKILL');
    process.once('exit', kill);
    this.#child.once('exit', () => process.off('exit', kill));
  }

  /**
   * Starts the server, and resolves when pages can reach it. Call `compileServe` first.
   * @throws Error with the server's log if it does not start
   */
  static start(...args: readonly string[]): Promise<ServeProcess> {
    return ServeProcess.run(flotilla, 'serve', '--json', ...args);
  }

  /** Like `start`, for a result of `compileProgram` that logs the `listening` event as the command does. */
  static async run(...command: readonly string[]): Promise<ServeProcess> {
    const server = new ServeProcess(command);
    const listening = new Promise<void>((resolve) => {
      for (const output of [server.#child.stdout, server.#child.stderr]) {
        if (output === null) continue;
        createInterface(output).on('line', (line) => {
          server.log.push(line);
          if (server.log.length > keptLines) server.log.shift();
          const [, address] = /"event":"listening","address":"([^"]+)"/.exec(line) ?? [];
          if (address === undefined) return;
          server.address = address;
          resolve();
        });
      }
    });
    await Promise.race([listening, server.#exit]);
    if (server.address === '') throw new Error(`the server did not start:\n${server.log.join('\n')}`);
    return server;
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Whether the process has exited unexpectedly. */
  get hasFailed(): boolean {
    return !this.#isToldToEnd && (this.#child.exitCode ?? this.#child.signalCode) !== null;
  }

  /** Suspends the process. Its sockets stay open, and the kernel still accepts connections for it. */
  freeze(): void {
    this.#child.kill('SIGSTOP');
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }

  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#isToldToEnd = true;
    this.#child.kill(signal);
    await this.#exit;
  }
}

export interface Visitor {
  readonly host: Host;
  /** Kills the process without a graceful shutdown, as in a power failure. */
  readonly vanish: () => void;
  /** Returns the number of WebSockets that the host has dialed. */
  readonly dials: () => number;
}

/** A simulated browser's storage, which lasts as long as this process. */
export async function newBrowser(): Promise<MemoryDatabase> {
  const database = new MemoryDatabase(await makeIdentity());
  database.durability = 'relaxed';
  return database;
}

/** Opens a host that has only WebSockets, not WebRTC. */
export async function openVisitor(browser: MemoryDatabase): Promise<Visitor> {
  const sockets = new Set<NodeSocket>();
  let dials = 0;
  const open = (url: string): WebSocket => {
    dials++;
    const socket = new NodeSocket(url);
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    return socket as unknown as WebSocket;
  };
  const host = await openHostWith(browser, {
    openWebSocket: open,
    connect: socketConnect({ open, webRtc: null }),
    configuration: {},
  });
  const vanish = (): void => {
    for (const socket of sockets) socket.terminate();
    host.close();
  };
  return { host, vanish, dials: () => dials };
}
