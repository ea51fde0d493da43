/** Keeps `group.pending` up to date. A further command must not cost a lookup for each of thousands that wait. */
import type { ProposalHandle } from '../member/commands/proposal.ts';
import { sharedPrefix } from '../shared-prefix.ts';

/** A number for the fields of a proposal that change, and that its entry shows. */
const stampOf = ({ sequence, isPersisted }: ProposalHandle): number =>
  (sequence === null ? 0 : 1) + (isPersisted ? 2 : 0);

export class PendingList<Entry> {
  readonly #entryOf: (proposal: ProposalHandle) => Entry | null;
  #proposals: readonly ProposalHandle[] = [];
  /** For each of `#proposals`, its stamp when its entry was made. */
  readonly #stamps: number[] = [];
  /** The indexes of the proposals that have no entry, in ascending order. */
  #unlisted: readonly number[] = [];
  #entries: readonly Entry[] = [];

  /** @param entryOf returns null for a proposal that is not listed */
  constructor(entryOf: (proposal: ProposalHandle) => Entry | null) {
    this.#entryOf = entryOf;
  }

  /** Returns the same array for the same `proposals`. */
  of(proposals: readonly ProposalHandle[]): readonly Entry[] {
    if (proposals === this.#proposals) return this.#entries;
    const start = this.#firstChange(proposals);
    const unlisted = this.#unlisted.filter((index) => index < start);
    const entries = this.#entries.slice(0, start - unlisted.length);
    const tail = proposals.slice(start);
    const added = tail.flatMap((proposal, i) => {
      const entry = this.#entryOf(proposal);
      if (entry === null) unlisted.push(start + i);
      return entry === null ? [] : [entry];
    });
    this.#stamps.length = start;
    for (const proposal of tail) this.#stamps.push(stampOf(proposal));
    this.#proposals = proposals;
    this.#unlisted = unlisted;
    this.#entries = entries.concat(added);
    return this.#entries;
  }

  #firstChange(proposals: readonly ProposalHandle[]): number {
    const shared = sharedPrefix(this.#proposals, proposals);
    const stamps = this.#stamps;
    const changed = proposals.findIndex((proposal, i) => i === shared || stampOf(proposal) !== stamps[i]);
    return changed === -1 ? shared : changed;
  }
}
