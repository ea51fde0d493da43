/**
 * Runs a `Balancer` in a process of its own. Node accepts one connection in each turn of its event loop, so beside
 * hundreds of pages, a balancer would let their dials time out before any server has seen them.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { on, once } from 'node:events';

export class BalancerProcess {
  readonly port: number;
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess, port: number) {
    this.#child = child;
    this.port = port;
  }

  static async open(targets: readonly number[]): Promise<BalancerProcess> {
    const program = new URL('./balancer-main.ts', import.meta.url);
    const child = fork(program, targets.map(String), { execArgv: [] });
    const [port] = (await once(child, 'message')) as [number];
    return new BalancerProcess(child, port);
  }

  /** See `Balancer.check`. */
  async check(port: number): Promise<void> {
    this.#child.send(port);
    for await (const [checked] of on(this.#child, 'message')) if (checked === port) return;
  }

  close(): void {
    this.#child.kill();
  }
}
