import type { Clock } from '../clock.ts';
import type { StorageUse } from '../storage/browser-quota.ts';

const pollIntervalMs = 30_000;

/** Polls this host's storage usage and caches it for the status, because the measurement is asynchronous and slow. */
export class StorageWatch {
  readonly #estimate: () => Promise<StorageUse | null>;
  readonly #changed: () => void;
  readonly #stop: () => void;
  /** The latest measurement. Null before the first one, and if the platform cannot measure storage. */
  latest: StorageUse | null = null;

  /** @param changed called when a measurement differs from the previous one */
  constructor(estimate: () => Promise<StorageUse | null>, clock: Clock, changed: () => void) {
    this.#estimate = estimate;
    this.#changed = changed;
    this.#stop = clock.every(pollIntervalMs, () => this.#poll());
    this.#poll();
  }

  #poll(): void {
    this.#estimate().then(
      (use) => {
        const hasChanged = use?.usage !== this.latest?.usage || use?.quota !== this.latest?.quota;
        this.latest = use;
        if (hasChanged) this.#changed();
      },
      () => {
        // Keep the last measurement.
      },
    );
  }

  close(): void {
    this.#stop();
  }
}
