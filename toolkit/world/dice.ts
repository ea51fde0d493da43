/** Seeded choices for one part of a run. Each part has its own stream, so a change in one does not shift the others. */
import { type Random, seededRandom } from '../../src/core/random.ts';

export class Dice {
  readonly #random: Random;

  constructor(seed: number, stream: number) {
    this.#random = seededRandom(seed, stream);
  }

  /** A number in [0, 1). */
  fraction(): number {
    return this.#random.below(2 ** 32) / 2 ** 32;
  }

  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  /** A whole number from `least` to `most`, both included. */
  between(least: number, most: number): number {
    return least + this.#random.below(most - least + 1);
  }

  /** A duration whose logarithm is uniform, so that short races are as likely as long waits. */
  duration(leastMs: number, mostMs: number): number {
    return Math.round(leastMs * (mostMs / leastMs) ** this.fraction());
  }

  pick<Item>(items: readonly [Item, ...Item[]]): Item;
  pick<Item>(items: readonly Item[]): Item | undefined;
  pick<Item>(items: readonly Item[]): Item | undefined {
    return items[this.#random.below(Math.max(1, items.length))];
  }

  weighted<Item extends { readonly weight: number }>(items: readonly Item[]): Item | undefined {
    let rest = this.fraction() * items.reduce((sum, { weight }) => sum + weight, 0);
    return items.find(({ weight }) => (rest -= weight) < 0);
  }

  bytes(length: number): Uint8Array<ArrayBuffer> {
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i++) bytes[i] = this.#random.below(256);
    return bytes;
  }
}
