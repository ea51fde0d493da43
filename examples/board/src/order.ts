/** Compares the order of the cards in two versions of a column. */
import type { Card } from './board.ts';

/** Returns the ids of as many cards as possible that both lists have in the same order. The other ones have moved. */
export function cardsInOrder(one: Card[], other: Card[]) {
  type Run = { id: string; place: number; previous: Run | undefined };
  const places = new Map(other.map(({ id }, place) => [id, place]));
  // A longest increasing subsequence: `runs[n]` is the run of n + 1 cards that ends at the earliest place.
  const runs: Run[] = [];
  for (const { id } of one) {
    const place = places.get(id);
    if (place === undefined) continue;
    const length = runs.findLastIndex((run) => run.place < place) + 1;
    runs[length] = { id, place, previous: runs[length - 1] };
  }
  const ids = new Set<string>();
  for (let run = runs.at(-1); run; run = run.previous) ids.add(run.id);
  return ids;
}
