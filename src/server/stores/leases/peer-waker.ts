/** Wakes the processes in the idle list, and removes the entries of those that have ended. Part of `IdlePause`. */
import type { Clock } from '../../../clock.ts';
import { Backoff } from '../../../retry.ts';
import type { LeasePeers } from '../../namespaces/namespace-store.ts';
import type { FencedTables, IdleEntry } from './fenced-tables.ts';

interface Attempts {
  readonly backoff: Backoff;
  count: number;
  retryAt: number;
}

const firstRetryMs = 500;
const longestRetryMs = 30_000;
/** An entry is removed after this number of unanswered requests, which take about an hour. */
const maxAttempts = 120;

export class PeerWaker {
  readonly #tables: FencedTables;
  readonly #clock: Clock;
  readonly #peers: LeasePeers;
  readonly #process: string;
  /** By the id of the entry. */
  readonly #attempts = new Map<string, Attempts>();

  /** @param process the id of this process */
  constructor(tables: FencedTables, clock: Clock, peers: LeasePeers, process: string) {
    this.#tables = tables;
    this.#clock = clock;
    this.#peers = peers;
    this.#process = process;
  }

  /** Wakes all other processes in the list. Waits up to `waitMs`, and not for those that have failed to respond. */
  wake(listed: readonly IdleEntry[], waitMs: number): Promise<void> {
    for (const id of this.#attempts.keys()) if (!listed.some((entry) => entry.id === id)) this.#attempts.delete(id);
    const awaited: Promise<void>[] = [];
    for (const entry of listed) {
      if (this.#attempts.has(entry.id)) void this.#attempt(entry);
      else awaited.push(this.#attempt(entry));
    }
    return new Promise((resolve) => {
      const stopTimer = this.#clock.after(waitMs, resolve);
      void Promise.all(awaited).then(stopTimer).then(resolve);
    });
  }

  /** Wakes those of the processes whose backoff has passed. */
  retry(entries: readonly IdleEntry[]): void {
    const now = this.#clock.now();
    for (const entry of entries) if ((this.#attempts.get(entry.id)?.retryAt ?? now) <= now) void this.#attempt(entry);
  }

  async #attempt(entry: IdleEntry): Promise<void> {
    const { id, address } = entry;
    const sent = this.#attempts.get(id) ?? { backoff: new Backoff(firstRetryMs, longestRetryMs), count: 0, retryAt: 0 };
    this.#attempts.set(id, sent);
    sent.count++;
    sent.retryAt = this.#clock.now() + sent.backoff.next();
    const answer = await this.#peers.askLease(entry, this.#process);
    if (answer === 'unknown' && address !== null && sent.count < maxAttempts) return;
    // A process that has answered removes its entry too, but not from a copy of its database.
    void this.#tables.removeIdle([id]).then(
      () => this.#attempts.delete(id),
      () => undefined,
    );
  }
}
