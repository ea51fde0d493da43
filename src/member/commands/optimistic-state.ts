/**
 * Computes the optimistic state: the state as it would be if this member's pending commands were committed next, in
 * order. The commands are applied to a copy of the latest committed state, so the result is never older than that
 * state. It is computed for a read or a trial (`command-trials.ts`), and cached until something changes.
 */
import type { Index, NodeId, Term } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { Author } from '../../machine/author.ts';
import type { CommandOutcome, LogPosition } from '../../machine/machine.ts';
import { notPreviewed, type OptimisticPreview, type PreviewedCommand } from '../../machine/apply/optimistic-preview.ts';
import type { Seal } from '../../machine/environment/seal.ts';
import { sharedPrefix } from '../../shared-prefix.ts';
import type { CommandTimes, LeaderClock, ServerClock } from '../time/leader-clock.ts';
import type { ProposalHandle } from './proposal.ts';
import type { SealRequests } from './seal-requests.ts';

export interface OptimisticStateInit<State> {
  /** This member's id, which the machine sees as the proposer. */
  readonly id: NodeId;
  readonly machine: {
    readonly state: State;
    /** Whether the machine's state can be copied. */
    readonly canPreview: boolean;
    preview(seal: Seal | null): OptimisticPreview<State>;
  };
  readonly seal: Pick<SealRequests, 'expected'>;
  readonly leaderClock: Pick<LeaderClock, 'server' | 'timesOf'>;
  /** `list` is another array after each change. */
  readonly proposals: { readonly list: readonly ProposalHandle[] };
  /** Returns the current user: null if the user may not write, and undefined without access control. */
  readonly author?: () => Author | null | undefined;
  /** Returns the applied index and the current term, from which the position of a pending command is predicted. */
  readonly position: () => { readonly index: Index; readonly term: Term };
}

/** A copy of a committed state, with pending commands applied. */
interface PreviewedState<State> {
  /** The applied index of the committed state that the preview is based on. */
  readonly index: Index;
  readonly preview: OptimisticPreview<State>;
  readonly tried: TriedProposal[];
}

/** A preview of the pending commands, and the predicted log index of the next one. */
export interface PreviewEnd<State> {
  readonly preview: OptimisticPreview<State>;
  readonly nextIndex: Index;
}

interface TriedProposal extends PreviewedCommand {
  readonly proposal: ProposalHandle;
}

/** A command that waits for more disks is in the state already. */
const isPreviewed = ({ held }: ProposalHandle): boolean => held === undefined;

export class OptimisticState<State> {
  readonly #init: OptimisticStateInit<State>;
  #previewed: PreviewedState<State> | null = null;
  /** The list of proposals that `#previewed` is complete for. */
  #previewedList: readonly ProposalHandle[] | null = null;
  /** The applied index at which `#lookup` was filled for a list, so that asking for all its commands is linear. */
  #askedAt = new WeakMap<readonly ProposalHandle[], Index>();
  readonly #lookup = new WeakMap<ProposalHandle, TriedProposal>();
  /** The server's clock that the fields above were computed with. */
  #server: ServerClock | null = null;

  constructor(init: OptimisticStateInit<State>) {
    this.#init = init;
  }

  /** See `OptimisticStateInit.author`. */
  get author(): Author | null | undefined {
    return this.#init.author?.();
  }

  /**
   * The optimistic state. Returns the same object until it changes.
   * @throws RaftError NOT_SUPPORTED if the machine's state cannot be copied
   */
  get state(): State {
    return (this.#update()?.preview ?? this.#init.machine).state;
  }

  /**
   * Returns the outcome of a pending command in the optimistic state; null if it could not be previewed.
   * @throws RaftError NOT_SUPPORTED if the machine's state cannot be copied
   */
  outcomeOf(proposal: ProposalHandle): CommandOutcome<unknown> | null {
    this.#followClock();
    const { list } = this.#init.proposals;
    const { index } = this.#init.position();
    if (this.#askedAt.get(list) !== index) {
      const all = this.#update()?.tried ?? [];
      // A preview only grows at its end, so the commands before a known one are known too.
      const known = all.findLastIndex((tried) => this.#lookup.get(tried.proposal) === tried);
      for (const tried of all.slice(known + 1)) this.#lookup.set(tried.proposal, tried);
      this.#askedAt.set(list, index);
    }
    return this.#lookup.get(proposal)?.outcome ?? null;
  }

  /** Returns the up-to-date preview, which the caller must not change. It may run all pending commands again. */
  end(): PreviewEnd<State> {
    const { index, preview, tried } = this.#update() ?? this.#fresh(this.#init.position().index);
    return { preview, nextIndex: index + this.#init.seal.expected.entries + 1 + tried.length };
  }

  /**
   * Takes over the prediction of a new proposal, so that its command need not run again.
   * @param preview a fork of the preview that `end` has just returned, with the command applied
   */
  extend(preview: OptimisticPreview<State>, added: TriedProposal): void {
    const tried = this.#previewed?.tried ?? [];
    tried.push(added);
    this.#previewed = { index: this.#init.position().index, preview, tried };
    // The next update checks that the proposal is last in the list.
    this.#previewedList = null;
  }

  /** Returns the context with which to predict a command at a log index, apart from its author. */
  positionOf(proposed: CommandTimes, index: Index): LogPosition {
    const { leaderClock, position, id: proposer } = this.#init;
    const { time, wallTime } = leaderClock.timesOf(proposed);
    return { index, term: position().term, time, wallTime, proposer };
  }

  /** Discards what was computed with another estimate of the leader's clock. */
  #followClock(): void {
    const { server } = this.#init.leaderClock;
    if (server === this.#server) return;
    this.#server = server;
    this.discard();
  }

  /** Frees the preview. The next read computes it again. */
  discard(): void {
    this.#previewed = null;
    this.#previewedList = null;
    this.#askedAt = new WeakMap();
  }

  /** Brings the preview up to date. Returns null if there is no command to preview. */
  #update(): PreviewedState<State> | null {
    const { machine, proposals, position } = this.#init;
    if (!machine.canPreview) {
      const remedy = 'define `fork` on the machine, or use `state`';
      throw new RaftError('NOT_SUPPORTED', `this machine cannot be copied for optimistic updates: ${remedy}`);
    }
    this.#followClock();
    const { index } = position();
    // Every optimistic hook reads the state on every render, so an unchanged one must cost nothing.
    if (proposals.list === this.#previewedList && index === (this.#previewed?.index ?? index)) return this.#previewed;
    const before = this.#previewedList;
    this.#previewedList = null;
    const previewed = this.#previewed?.preview.seal === this.#init.seal.expected.seal ? this.#previewed : null;
    if (previewed?.index === index && before !== null && sharedPrefix(before, proposals.list) === before.length) {
      this.#append(previewed, proposals.list.slice(before.length).filter(isPreviewed));
    } else {
      const list = proposals.list.filter(isPreviewed);
      this.#previewed = list.length === 0 ? null : (this.#continued(previewed, index, list) ?? this.#fresh(index));
      if (this.#previewed !== null) this.#append(this.#previewed, list.slice(this.#previewed.tried.length));
    }
    this.#previewedList = proposals.list;
    return this.#previewed;
  }

  #fresh(index: Index): PreviewedState<State> {
    return { index, preview: this.#init.machine.preview(this.#init.seal.expected.seal), tried: [] };
  }

  /** Applies further commands to a preview. */
  #append({ index, preview, tried }: PreviewedState<State>, added: readonly ProposalHandle[]): void {
    const { author } = this;
    const { entries } = this.#init.seal.expected;
    preview.inBatch(() => {
      for (const proposal of added) {
        const context = this.positionOf(proposal, index + entries + 1 + tried.length);
        const isDoubtful = this.#server?.isDoubtful;
        const { outcome, isCertain } =
          author === null ? notPreviewed : preview.apply(proposal.payload, { ...context, author }, isDoubtful);
        tried.push({ proposal, outcome, isCertain });
      }
    });
  }

  /**
   * Returns the previous preview if it is still valid, so that only new commands need to be applied; otherwise null. It
   * is valid if every entry applied since is a previewed command at its predicted index, and the remaining previewed
   * commands are still first in `list`.
   */
  #continued(
    previewed: PreviewedState<State> | null,
    index: Index,
    list: readonly ProposalHandle[],
  ): PreviewedState<State> | null {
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
