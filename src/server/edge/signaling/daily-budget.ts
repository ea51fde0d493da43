/** Limits each address's share of the account's daily requests. The counts are all that the object stores. */
import type { LowShare } from '../../../transport/transport.ts';
import { lowShareOf } from './low-share-notices.ts';

/** The synchronous key-value storage of a Durable Object. */
export interface CountStorage {
  get(key: string): number | undefined;
  put(key: string, value: number): void;
  delete(key: string): unknown;
  list(options: { readonly end: string }): Iterable<[string, number]>;
}

/** What events cost, in messages. Cloudflare bills 20 as one request. A connection opens and closes. */
export const costs = { message: 1, request: 20, connection: 40 } as const;

interface Count {
  readonly key: string;
  spent: number;
  stored: number;
}

/**
 * A count is written once it has grown by a request, because writes have a daily quota too. Hibernation therefore
 * forgets less than one request per address.
 */
export class DailyBudget {
  readonly #storage: CountStorage;
  readonly #limit: number;
  readonly #counts = new Map<string, Count>();
  #day = '';

  constructor(storage: CountStorage, maxRequests: number) {
    this.#storage = storage;
    this.#limit = maxRequests * costs.request;
  }

  /** Charges a network for an event. Returns false if that would exceed its budget. */
  spend(network: string, cost: number, unixMs: number): boolean {
    const count = this.#countOf(network, unixMs);
    if (count.spent + cost > this.#limit) return false;
    count.spent += cost;
    if (count.spent - count.stored >= costs.request) {
      this.#storage.put(count.key, count.spent);
      count.stored = count.spent;
    }
    return true;
  }

  /** Returns how far a network must slow down; null if its share is not low. */
  lowShareOf(network: string, unixMs: number): LowShare | null {
    return lowShareOf(this.#countOf(network, unixMs).spent, this.#limit, unixMs);
  }

  #countOf(network: string, unixMs: number): Count {
    const day = new Date(unixMs).toISOString().slice(0, 'YYYY-MM-DD'.length);
    if (day > this.#day) this.#startDay(day);
    const key = `${this.#day} ${network}`;
    let count = this.#counts.get(key);
    if (count === undefined) {
      const stored = this.#storage.get(key) ?? 0;
      count = { key, spent: stored, stored };
      this.#counts.set(key, count);
    }
    return count;
  }

  #startDay(day: string): void {
    this.#day = day;
    this.#counts.clear();
    const expired = [...this.#storage.list({ end: day })];
    for (const [key] of expired) this.#storage.delete(key);
  }
}
