/**
 * Crashes a process in the middle of an event: after a given number of effects (messages and writes), all further
 * effects are dropped.
 */

export class LastEffects {
  /** The number of effects still allowed; null if no crash is scheduled. */
  #left: number | null = null;

  /** Schedules a crash after `effects` more effects. */
  limit(effects: number): void {
    this.#left = effects;
  }

  /** Cancels the scheduled crash. */
  spare(): void {
    this.#left = null;
  }

  /** Whether no effects are left, in which case the process crashes at the end of the current event. */
  get areOver(): boolean {
    return this.#left === 0;
  }

  /** Consumes one effect. Returns false if none is left, in which case the caller must drop the effect. */
  leaves(): boolean {
    if (this.#left === null) return true;
    if (this.#left === 0) return false;
    this.#left--;
    return true;
  }
}
