/**
 * A plain TCP load balancer on the loopback interface: round robin, without stickiness. It skips a server that refuses
 * the connection or fails its health check, and never closes an established connection. Used by `soak` and `bench`.
 */
import { once } from 'node:events';
import { get } from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const host = '127.0.0.1';
/** The interval of the health checks, and their timeout. */
const checkMs = 1000;

export class Balancer {
  readonly #server = createServer({ noDelay: true }, (client) => void this.#forward(client));
  readonly #targets: readonly number[];
  readonly #unhealthy = new Set<number>();
  readonly #sockets = new Set<Socket>();
  readonly #checks: NodeJS.Timeout;
  readonly #healthPath: string;
  #turn = 0;

  private constructor(targets: readonly number[], healthPath: string) {
    this.#healthPath = healthPath;
    this.#targets = targets;
    this.#checks = setInterval(() => targets.forEach((port) => void this.check(port)), checkMs);
  }

  /** Listens on a free port, and forwards connections to the given ports. */
  static async open(targets: readonly number[], healthPath = '/healthz'): Promise<Balancer> {
    const balancer = new Balancer(targets, healthPath);
    await once(balancer.#server.listen(0, host), 'listening');
    return balancer;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Requests the health page of a server, and takes the server into or out of the rotation. */
  async check(port: number): Promise<void> {
    const isHealthy = await new Promise<boolean>((resolve) => {
      const options = { host, port, path: this.#healthPath, agent: false, signal: AbortSignal.timeout(checkMs) };
      get(options, (response) => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false));
    });
    if (isHealthy) this.#unhealthy.delete(port);
    else this.#unhealthy.add(port);
  }

  /** Returns the ports to try for the next connection. If no server is healthy, all are tried. */
  #candidates(): readonly number[] {
    const healthy = this.#targets.filter((port) => !this.#unhealthy.has(port));
    const ports = healthy.length > 0 ? healthy : this.#targets;
    const first = this.#turn++ % ports.length;
    return [...ports.slice(first), ...ports.slice(0, first)];
  }

  async #forward(client: Socket): Promise<void> {
    this.#track(client);
    for (const port of this.#candidates()) {
      const server = this.#track(connect({ host, port, noDelay: true }));
      if ((await once(server, 'connect').catch(() => null)) === null) continue;
      if (client.destroyed) server.destroy();
      client.on('close', () => server.destroySoon());
      server.on('close', () => client.destroySoon());
      client.pipe(server).pipe(client);
      return;
    }
    client.destroy();
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on('error', () => undefined).on('close', () => this.#sockets.delete(socket));
  }

  close(): void {
    clearInterval(this.#checks);
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
