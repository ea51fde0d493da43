/**
 * Limits how many groups load concurrently in a process. After a restart or a failover all clients reconnect at once,
 * and without a limit every load would exceed its page's timeout.
 */
import { Queue } from '../../../queue.ts';

const maxLoading = 16;

export class LoadLimit {
  readonly #waiting = new Queue<() => void>();
  #loading = 0;

  async run<Result>(load: () => Promise<Result>): Promise<Result> {
    if (this.#loading < maxLoading) this.#loading++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await load();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#loading--;
      else next();
    }
  }
}
