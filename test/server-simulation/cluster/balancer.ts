/** A load balancer without stickiness. It sends each connection to any machine that has passed its health check. */
import type { ServerProcess } from '../server-process.ts';
import type { Network } from '../world/pipes.ts';
import type { Computer } from '../../../toolkit/world/scheduler.ts';

/** A computer that runs one server process at a time. */
export interface ServerMachine {
  /** For the story. */
  readonly name: string;
  readonly address: string;
  readonly computer: Computer;
  /** The process that runs now, or ran last. */
  run: ServerProcess | null;
  /** Until then, it cannot open connections to the other machines. */
  separatedUntil: number;
}

const checkMs = 1000;
/** A machine gets no connections after this number of consecutive failed checks. */
const maxFailures = 2;

export class Balancer {
  readonly #network: Network;
  readonly #machines: readonly ServerMachine[];
  readonly #failures = new Map<ServerMachine, number>();

  constructor(network: Network, machines: readonly ServerMachine[]) {
    this.#network = network;
    this.#machines = machines;
    network.scheduler.director.every(checkMs, () => {
      for (const machine of machines) {
        this.#failures.set(machine, machine.run?.isHealthy === true ? 0 : (this.#failures.get(machine) ?? 0) + 1);
      }
    });
  }

  /** Like nginx, tries the next machine if a port refuses the connection. */
  pick(): ServerProcess | null {
    const listening = this.#machines.filter(({ run }) => run?.process.isAlive === true && run.router !== null);
    const healthy = listening.filter((machine) => (this.#failures.get(machine) ?? 0) < maxFailures);
    const fallback = listening.length > 0 ? listening : this.#machines;
    return this.#network.dice.pick(healthy.length > 0 ? healthy : fallback)?.run ?? null;
  }
}
