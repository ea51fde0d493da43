/**
 * The optimistic state: the state as it would be if this member's pending commands were committed next, in order. They
 * are tried on a copy of each new state, so the optimistic state is never older than the committed one. It is computed
 * only when it is read and something has changed since.
 */
import type { Index, NodeId, Term } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type { Author } from '../people/records.ts';
import type { OptimisticPreview } from '../machine/optimistic-preview.ts';
import type { ProposalHandle } from './proposal.ts';

export interface OptimisticStateInit<State> {
  /** This member, as the proposer. */
  readonly id: NodeId;
  readonly machine: {
    readonly state: State;
    /** Whether the machine's state can be copied. */
    readonly canPreview: boolean;
    preview(): OptimisticPreview<State>;
  };
  readonly proposals: { readonly list: readonly ProposalHandle[] };
  /** This person, in a group with people; null while they may not write. */
  readonly author?: () => Author | null | undefined;
  /** The applied index, and the term in which a leader would append a command now. */
  readonly position: () => { readonly index: Index; readonly term: Term };
}

/** A copy of a committed state, with pending commands applied. */
interface PreviewedState<State> {
  /** The index of the committed state below. */
  readonly index: Index;
  readonly preview: OptimisticPreview<State>;
  readonly tried: TriedProposal[];
}

interface TriedProposal {
  readonly proposal: ProposalHandle;
  /** It has the same effect when it is committed next. */
  readonly isCertain: boolean;
}

export class OptimisticState<State> {
  readonly #init: OptimisticStateInit<State>;
  #previewed: PreviewedState<State> | null = null;

  constructor(init: OptimisticStateInit<State>) {
    this.#init = init;
  }

  /**
   * The same object until it changes.
   * @throws RaftError NOT_SUPPORTED for a machine that cannot be copied
   */
  get state(): State {
    const { machine, proposals, position, id: proposer } = this.#init;
    const author = this.#init.author?.();
    if (!machine.canPreview) {
      const remedy = 'define `fork` on the machine, or use `state`';
      throw new RaftError('NOT_SUPPORTED', `this machine cannot be copied for optimistic updates: ${remedy}`);
    }
    const { list } = proposals;
    if (list.length === 0) {
      this.#previewed = null;
      return machine.state;
    }
    const { index, term } = position();
    this.#previewed = this.#continued(index, list) ?? { index, preview: machine.preview(), tried: [] };
    const { preview, tried } = this.#previewed;
    for (const proposal of list.slice(tried.length)) {
      const { payload, time, wallTime } = proposal;
      const place = { index: index + 1 + tried.length, term, time, wallTime, proposer };
      const isCertain = author !== null && preview.apply(payload, { ...place, author });
      tried.push({ proposal, isCertain });
    }
    return preview.state;
  }

  /**
   * The last preview, if what was tried is still to come: new commands can be applied behind it. When this member's own
   * next commands were committed, as they were tried, and nothing else, the others stay as they are.
   */
  #continued(index: Index, list: readonly ProposalHandle[]): PreviewedState<State> | null {
    const previewed = this.#previewed;
    if (previewed === null) return null;
    const committed = previewed.tried.slice(0, index - previewed.index);
    const isAsTried =
      committed.length === index - previewed.index &&
      committed.every(({ proposal, isCertain }, i) => isCertain && proposal.appliedAt === previewed.index + 1 + i);
    const rest = previewed.tried.slice(committed.length);
    if (!isAsTried || !rest.every(({ proposal }, i) => proposal === list[i])) return null;
    return { ...previewed, index, tried: rest };
  }
}
