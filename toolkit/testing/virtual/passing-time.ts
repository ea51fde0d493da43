/**
 * Advances virtual time only while a test is waiting. It yields to the event loop between steps, so that promises and
 * storage make progress.
 */
import type { VirtualClock } from '../../world/virtual-clock.ts';
import { isCompressing } from '../../../src/encoding/gzip.ts';
import { isCryptoPending, nextTurn, orderCrypto } from './cryptography.ts';

const stepMs = 5;

/** Returns whether work that takes real time is pending. Virtual time is paused meanwhile. */
const isBusy = (): boolean => isCryptoPending() || isCompressing();

export class PassingTime {
  readonly #clock: VirtualClock;
  #waits = 0;
  #openings = 0;
  #isPassing = false;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
    orderCrypto();
  }

  /** The number of calls that are waiting for virtual time. */
  get waits(): number {
    return this.#waits;
  }

  /** Advances virtual time until `promise` settles. */
  async during<Value>(promise: Promise<Value>): Promise<Value> {
    this.#waits++;
    if (!this.#isPassing) void this.#pass();
    try {
      return await promise;
    } finally {
      this.#waits--;
    }
  }

  /**
   * Waits for `opening` with virtual time paused. Opening a group derives keys, which takes real time, so on a busy
   * machine virtual timeouts would otherwise expire.
   */
  async stopped<Value>(opening: Promise<Value>): Promise<Value> {
    this.#openings++;
    try {
      return await this.during(opening);
    } finally {
      this.#openings--;
    }
  }

  /** Advances virtual time until `holds` returns true. Resolves with false if that takes longer than `limitMs`. */
  until(holds: () => Promise<boolean>, limitMs: number): Promise<boolean> {
    const end = this.#clock.now() + limitMs;
    const look = async (): Promise<boolean> => {
      while (!(await holds())) {
        if (this.#clock.now() > end) return false;
        await nextTurn();
      }
      return true;
    };
    return this.during(look());
  }

  async #pass(): Promise<void> {
    this.#isPassing = true;
    orderCrypto();
    try {
      while (this.#waits > 0) {
        this.#clock.passUnless(isBusy, this.#openings > 0 ? 0 : stepMs);
        await nextTurn();
      }
    } finally {
      this.#isPassing = false;
    }
  }
}
