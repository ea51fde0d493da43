/** Several server processes behind a load balancer, which can be stopped, killed and frozen. For `soak` and `bench`. */
import { BalancerProcess } from './balancer-process.ts';
import { freePort } from './free-port.ts';
import type { ServeProcess } from './serve-process.ts';

/** Starts the process that listens on `port`. `url` is the address of the load balancer. */
export type StartProcess = (port: number, url: string) => Promise<ServeProcess>;

export class ServerFleet {
  readonly ports: readonly number[];
  readonly #balancer: BalancerProcess;
  readonly #start: StartProcess;
  readonly #processes = new Map<number, ServeProcess>();

  private constructor(ports: readonly number[], balancer: BalancerProcess, start: StartProcess) {
    this.ports = ports;
    this.#balancer = balancer;
    this.#start = start;
  }

  static async start(size: number, start: StartProcess): Promise<ServerFleet> {
    const ports = await Promise.all(Array.from({ length: size }, freePort));
    const fleet = new ServerFleet(ports, await BalancerProcess.open(ports), start);
    try {
      for (const port of ports) await fleet.restart(port);
    } catch (error) {
      await fleet.close();
      throw error;
    }
    return fleet;
  }

  /** The host and port of the load balancer. */
  get host(): string {
    return `127.0.0.1:${this.#balancer.port}`;
  }

  get processes(): readonly ServeProcess[] {
    return [...this.#processes.values()];
  }

  /** Returns the latest process on a port. */
  at(port: number): ServeProcess {
    const found = this.#processes.get(port);
    if (found === undefined) throw new Error(`no process was started on port ${port}`);
    return found;
  }

  /** Returns the ports of the processes that have a group loaded. All must be running, and serve their `/metrics`. */
  async owners(): Promise<readonly number[]> {
    const isOwner = async (port: number): Promise<boolean> => {
      const response = await fetch(`http://127.0.0.1:${port}/metrics`, { headers: { connection: 'close' } });
      return /^flotilla_server_open_groups [1-9]/m.test(await response.text());
    };
    const answers = await Promise.all(this.ports.map((port) => isOwner(port).catch(() => false)));
    return this.ports.filter((_, i) => answers[i]);
  }

  /** Starts a process in place of one that has ended, and resolves when the load balancer uses it. */
  async restart(port: number): Promise<void> {
    this.#processes.set(port, await this.#start(port, `ws://${this.host}`));
    await this.#balancer.check(port);
  }

  async close(): Promise<void> {
    this.#balancer.close();
    await Promise.all(this.processes.map((process) => process.end('SIGKILL')));
  }
}
