/**
 * Checks L9: the group keeps committing while a majority of voters is online and a command is pending. `run.ts` samples
 * the group periodically while simulated users join, leave and write.
 */
import { isQuorum } from '../../../src/core/quorum.ts';
import type { Configuration, Index, NodeId } from '../../../src/core/types.ts';
import type { Fail } from './violation.ts';

/** The longest allowed commit stall, in minimum election timeouts. It allows for several leaders leaving in a row. */
const longestPause = 20;

/** The group at one moment. */
export interface GroupView {
  /** The current virtual time, in milliseconds. */
  readonly now: number;
  readonly electionMs: number;
  /** The newest applied configuration; null if there is none yet. */
  readonly configuration: Configuration | null;
  readonly committed: Index;
  /** Whether the page of a member is open, and awake. */
  readonly isHere: (id: NodeId) => boolean;
  /** Whether any open page has a pending command. */
  readonly isCommandWaiting: boolean;
}

export class Availability {
  readonly #fail: Fail;
  #committed: Index = 0;
  /**
   * The start of the current stall (a majority is online and a command is pending, but nothing commits); null if none.
   */
  #since: number | null = null;

  constructor(fail: Fail) {
    this.#fail = fail;
  }

  sample({ now, electionMs, configuration, committed, isHere, isCommandWaiting }: GroupView): void {
    const hasMajority = configuration !== null && isQuorum(configuration, isHere);
    if (!hasMajority || !isCommandWaiting) this.#since = null;
    else if (this.#since === null || committed > this.#committed) this.#since = now;
    this.#committed = committed;
    const pause = now - (this.#since ?? now);
    if (pause <= longestPause * electionMs) return;
    const here = configuration?.voters.filter(isHere).join(' ') ?? '';
    this.#fail('L9', `nothing was committed for ${Math.round(pause / 1000)} s, although a majority is online: ${here}`);
  }
}
