/** Finds the access-control operations in a leader's log that it has not applied yet. Reads each entry once. */
import type { Raft } from '../../../core/raft.ts';
import type { Index, Term } from '../../../core/types.ts';
import { proposalIn } from '../../../machine/log/command-ids.ts';
import { operationIn } from './command-gate.ts';

export type LeaderLog = Pick<Raft, 'term' | 'appliedIndex' | 'lastIndex' | 'entryAt'>;

export class UnappliedOperations {
  readonly #log: LeaderLog;
  /** A leader's log only grows, so what was read stays valid for the rest of its term. */
  #read: { readonly term: Term; through: Index; lastOperation: Index } | null = null;

  constructor(log: LeaderLog) {
    this.#log = log;
  }

  /** Whether there is such an operation. Only a leader may ask. */
  get exist(): boolean {
    const { term, appliedIndex, lastIndex } = this.#log;
    if (this.#read?.term !== term) this.#read = { term, through: 0, lastOperation: 0 };
    const read = this.#read;
    for (let index = Math.max(read.through, appliedIndex) + 1; index <= lastIndex; index++) {
      const entry = this.#log.entryAt(index);
      const proposal = entry && proposalIn(entry);
      if (proposal && operationIn(proposal.payload) !== null) read.lastOperation = index;
    }
    read.through = lastIndex;
    return read.lastOperation > appliedIndex;
  }
}
