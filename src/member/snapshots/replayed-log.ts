/**
 * The commands from before its arrival that a newcomer has had to run, because nobody could give it the state (K28).
 * They hold whatever was deleted, so the application gets none of them. `HistoryErasure` discards them, but only once
 * another host's author has confirmed the state that they give. Until then, they may be the only way to the right one.
 *
 * - **Arriving.** Every command is from before the arrival. That ends with the entry that admits the member.
 * - **Arrived.** The host has the index of the last such command, so that a restart and the other tabs know it too.
 */
import { decodeConfiguration, isMember } from '../../core/configuration.ts';
import type { Configuration, Entry, Index, NodeId } from '../../core/types.ts';
import { haveSameHost } from '../../ids.ts';
import type { AppliedCommand } from '../../machine/log/committed-command.ts';
import type { LoggedReceipt } from '../../machine/log/receipt.ts';

/** What the host knows of a member's arrival. Only the stored member `discards` the log. */
export type Arrival =
  | { readonly kind: 'arriving'; readonly save: (replayedThrough: Index) => void }
  | { readonly kind: 'arrived'; readonly replayedThrough: Index; readonly discards: boolean };

export class ReplayedLog {
  readonly #id: NodeId;
  #arrival: Arrival;
  /** The last command that has been withheld while the member was arriving. */
  #last: Index = 0;
  /** The index up to which the log is to be discarded; 0 until a receipt permits that. */
  discardThrough: Index = 0;

  constructor(id: NodeId, arrival: Arrival | undefined) {
    this.#id = id;
    this.#arrival = arrival ?? { kind: 'arrived', replayedThrough: 0, discards: false };
  }

  /** Returns whether the command at `index` is from before the arrival. */
  withholds(index: Index): boolean {
    return this.#arrival.kind === 'arriving' || index <= this.#arrival.replayedThrough;
  }

  /** Called for each of the application's commands, before `withholds`. */
  ran({ entry: { index }, proposer }: AppliedCommand): void {
    if (this.#arrival.kind !== 'arriving') return;
    // A command of this browser cannot precede its arrival.
    if (haveSameHost(proposer, this.#id)) this.arrived();
    else this.#last = index;
  }

  applied({ kind, data, index }: Entry): void {
    if (kind === 'configuration' && this.#arrival.kind === 'arriving') this.reached(decodeConfiguration(data, index));
  }

  /** Records the configuration of an entry or a snapshot. */
  reached(configuration: Configuration | null): void {
    if (configuration !== null && isMember(configuration, this.#id)) this.arrived();
  }

  /** Ends the arrival. The host calls this for an observer, which no entry admits. */
  arrived(): void {
    if (this.#arrival.kind !== 'arriving') return;
    if (this.#last > 0) this.#arrival.save(this.#last);
    this.#arrival = { kind: 'arrived', replayedThrough: this.#last, discards: true };
  }

  /** @param matched the last receipt that this member's state has matched */
  review(matched: LoggedReceipt | null): void {
    const arrival = this.#arrival;
    if (arrival.kind !== 'arrived' || !arrival.discards || matched === null) return;
    // This browser, or a stand-in, may have run the same commands with the same wrong rules.
    const isIndependent = matched.sender !== 'stand-in' && !haveSameHost(matched.proposer, this.#id);
    if (isIndependent && matched.index >= arrival.replayedThrough) this.discardThrough = arrival.replayedThrough;
  }
}
