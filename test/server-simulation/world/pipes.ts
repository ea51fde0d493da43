/**
 * Reliable, ordered connections between simulated processes. A computer that is offline delays its packets, as TCP
 * retransmission does; the library's own timeouts decide when a connection is given up.
 */
import type { Dice } from '../../../toolkit/world/dice.ts';
import type { Scheduler, SimProcess } from '../../../toolkit/world/scheduler.ts';

/** One direction of a connection. */
export class Pipe {
  readonly #network: Network;
  readonly #from: SimProcess;
  readonly #to: SimProcess;
  readonly #arrivals: (() => void)[] = [];
  readonly #networks: number;
  #lastAt = 0;

  constructor(network: Network, from: SimProcess, to: SimProcess) {
    this.#network = network;
    this.#from = from;
    this.#to = to;
    this.#networks = from.computer.network + to.computer.network;
  }

  /** Runs `arrive` in the receiving process, after everything that was sent before. */
  send(arrive: () => void): void {
    const { scheduler, dice } = this.#network;
    const from = this.#from.computer;
    const to = this.#to.computer;
    if (from !== to && from.network + to.network !== this.#networks) return;
    const latencyMs = from === to ? 0.2 : (from.latencyMs + to.latencyMs) * (1 + dice.fraction() / 2);
    const leavesAt = from === to ? scheduler.now : Math.max(scheduler.now, from.offlineUntil, to.offlineUntil);
    this.#lastAt = Math.max(this.#lastAt, leavesAt + latencyMs);
    this.#arrivals.push(arrive);
    this.#to.after(this.#lastAt - scheduler.now, () => this.#arrivals.shift()?.());
  }
}

export class Network {
  readonly scheduler: Scheduler;
  readonly dice: Dice;

  constructor(scheduler: Scheduler, dice: Dice) {
    this.scheduler = scheduler;
    this.dice = dice;
  }

  pipe(from: SimProcess, to: SimProcess): Pipe {
    return new Pipe(this, from, to);
  }
}
