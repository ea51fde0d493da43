/** Lists a member's pending proposals together with those of closed tabs, which other replicas send. */
import type { ProposalQueue } from './proposal-queue.ts';
import { mergeByTime, type RestoredProposal } from './proposal.ts';

export class ProposalListing<Result> {
  readonly #queue: ProposalQueue<Result>;
  readonly #orphaned = new Set<ProposalListing<Result>>();
  #list: readonly RestoredProposal<Result>[] = [];
  #listedAt = -1;

  constructor(queue: ProposalQueue<Result>) {
    this.#queue = queue;
  }

  /** Returns the same array until it changes. */
  get list(): readonly RestoredProposal<Result>[] {
    if (this.#orphaned.size === 0) return this.#queue.list;
    const { changes } = this;
    if (this.#listedAt !== changes) {
      this.#list = mergeByTime([this.#queue.list, ...[...this.#orphaned].map(({ list }) => list)]);
      this.#listedAt = changes;
    }
    return this.#list;
  }

  get changes(): number {
    let sum = this.#queue.changes;
    for (const { changes } of this.#orphaned) sum += changes;
    return sum;
  }

  include(left: ProposalListing<Result>): () => void {
    this.#orphaned.add(left);
    this.#queue.changes++;
    return () => {
      if (!this.#orphaned.delete(left)) return;
      // Keep `changes` increasing, although the counter of `left` no longer contributes to it.
      this.#queue.changes += left.changes + 1;
    };
  }
}
