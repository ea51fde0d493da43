/** Runs the processes of one server on PostgreSQL: in this process, or in a child that a test kills or freezes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer as createHttpServer, type Server as HttpServer } from 'node:http';
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type pg from 'pg';
import { expect, onTestFinished } from 'vitest';
import type { TemporaryPostgres } from '../../../scripts/shared/postgres.ts';
import { createServer, type FlotillaServer, postgres, type ServerOptions } from '../../../src/server/index.ts';
import { describeEvent } from '../../../src/server/namespaces/problem-log.ts';
import { compileCommand } from '../../compiled-command.ts';
import { portOf } from '../mounted.ts';
import { newSchema, poolFor } from '../stores/postgres/fixture.ts';

export interface Reachable {
  readonly port: number;
  /** Returns the HTTP URL of a path on this process. */
  readonly at: (path: string) => string;
}

export interface LocalProcess extends Reachable {
  readonly flotilla: FlotillaServer;
  readonly log: readonly string[];
}

export interface ChildOwner extends Reachable {
  readonly output: readonly string[];
  signal(signal: NodeJS.Signals): void;
  /** Opens the group in the child, and returns its state or the error. */
  read(path?: '/create'): Promise<string>;
}

const reachable = (port: number): Reachable => ({ port, at: (path) => `http://127.0.0.1:${port}${path}` });

export async function metricOf({ flotilla }: LocalProcess, name: string): Promise<number> {
  const text = await flotilla.metrics();
  return Number(new RegExp(`^flotilla_server_${name} (.+)$`, 'm').exec(text)?.[1]);
}

/** Forwards TCP connections to `target`, and records what the clients send. */
export class Relay {
  target = 0;
  port = 0;
  readonly sent: Buffer[][] = [];
  readonly received: Buffer[] = [];
  readonly #sockets = new Set<Socket>();
  #isCut = false;

  static async open(target = 0): Promise<Relay> {
    const relay = new Relay();
    const server = createTcpServer({ noDelay: true }, (client) => relay.#forward(client));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => {
      server.close();
      relay.setCut(true);
    });
    return Object.assign(relay, { target, port: (server.address() as AddressInfo).port });
  }

  #forward(client: Socket): void {
    const server = connect({ host: '127.0.0.1', port: this.target, noDelay: true });
    const chunks: Buffer[] = [];
    this.sent.push(chunks);
    for (const [from, to, record] of [
      [client, server, chunks],
      [server, client, this.received],
    ] as const) {
      this.#sockets.add(from);
      from.on('error', () => undefined).on('close', () => to.destroySoon());
      from.on('data', (chunk: Buffer) => record.push(chunk)).pipe(to);
    }
    if (this.#isCut) client.destroy();
  }

  /** While it is cut, the relay closes all connections. */
  setCut(isCut: boolean): void {
    this.#isCut = isCut;
    if (isCut) for (const socket of this.#sockets) socket.destroy();
  }
}

export class Deployment {
  readonly schema: string = newSchema();
  readonly pool: pg.Pool;
  /** The public address. Pages reach the process whose port is its `target`. */
  readonly front: Relay;
  readonly #postgres: TemporaryPostgres;

  private constructor(cluster: TemporaryPostgres, front: Relay) {
    this.#postgres = cluster;
    this.pool = poolFor(cluster.url());
    this.front = front;
  }

  static async open(cluster: TemporaryPostgres): Promise<Deployment> {
    return new Deployment(cluster, await Relay.open());
  }

  get #url(): string {
    return `ws://127.0.0.1:${this.front.port}/sync`;
  }

  /** Starts a process without an HTTP server. */
  async worker(options: ServerOptions = {}, address?: string): Promise<Omit<LocalProcess, keyof Reachable>> {
    const log: string[] = [];
    const store = postgres(this.pool, { schema: this.schema, address });
    const flotilla = await createServer({
      url: this.#url,
      store,
      log: (it) => log.push(describeEvent(it)),
      ...options,
    });
    onTestFinished(() => flotilla.close());
    return { flotilla, log };
  }

  /** Starts a process, and directs the pages to it. */
  async start(options: ServerOptions = {}, address?: string, given?: HttpServer): Promise<LocalProcess> {
    const worker = await this.worker(options, address);
    const http = given ?? createHttpServer((_, response) => response.end('application'));
    worker.flotilla.attach(http.listen(0, '127.0.0.1'));
    this.front.target = await portOf(http);
    return { ...worker, ...reachable(this.front.target) };
  }

  /** @param table the table that the child's `onOpen` mirrors the feed into */
  async spawn(table?: string, database: string = this.#postgres.url()): Promise<ChildOwner> {
    const script = await compileCommand('test/server/cluster/owner-process.ts');
    const args = [script, database, this.schema, this.#url, ...(table === undefined ? [] : [table])];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    const output: string[] = [];
    createInterface(child.stdout).on('line', (line) => output.push(line));
    await expect.poll(() => output.length).toBeGreaterThan(0);
    const { port, at } = reachable(Number(output[0]));
    const read = async (path = '/read'): Promise<string> => (await fetch(at(path))).text();
    return { port, at, output, read, signal: (signal) => void child.kill(signal) };
  }
}
