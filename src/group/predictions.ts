/** Implements `group.predict`. No error is created until the application asks. */
import { validator } from '../arguments.ts';
import type { RaftError } from '../errors.ts';
import type { CommandOutcome } from '../machine/machine.ts';
import { type ProposalHandle, type ProposalOutcome, rejectionError } from '../member/commands/proposal.ts';
import type { SomeReplica } from './replica.ts';

/** The expected outcome of a command: what its `settled` promise would resolve or reject with. See `group.predict`. */
export type Prediction<Result> =
  | { readonly kind: 'applied'; readonly result: Result; readonly error?: undefined }
  | { readonly kind: 'rejected'; readonly error: RaftError; readonly result?: undefined }
  | { readonly kind: 'unknown'; readonly result?: undefined; readonly error?: undefined };

/** What is known of a call. The outcome replaces the proposal, so that a retained promise retains no payload. */
export interface CallProgress {
  current: ProposalHandle | ProposalOutcome<unknown> | null;
}

type PredictionSource = ProposalOutcome<unknown> | CommandOutcome<unknown>;

const unknown: Prediction<never> = Object.freeze({ kind: 'unknown' });

const validateCommand = validator(
  'the promise that `propose` returned, or an entry of `pending` or `restored`',
  (given) => typeof (given as { readonly settled?: Promise<unknown> } | null)?.settled?.then === 'function',
);

export class Predictions<Result> {
  readonly #replica: () => SomeReplica<'previewOutcome'>;
  /** Keyed by `settled`, which a call's promise shares with its entries in `pending` and `restored`. */
  readonly #calls = new WeakMap<Promise<unknown>, CallProgress>();
  readonly #cache = new WeakMap<PredictionSource, Prediction<unknown>>();

  constructor(replica: () => SomeReplica<'previewOutcome'>) {
    this.#replica = replica;
  }

  /** Registers a call. The caller keeps the returned record up to date. */
  track(settled: Promise<unknown>, current: CallProgress['current'] = null): CallProgress {
    const progress = { current };
    this.#calls.set(settled, progress);
    return progress;
  }

  predict(command: { readonly settled: Promise<Result> }): Prediction<Result> {
    const current = this.#calls.get(validateCommand(command, 'command').settled)?.current ?? null;
    const source = current === null || 'kind' in current ? current : this.#ofPending(current);
    if (source === null) return unknown;
    const prediction = this.#cache.get(source) ?? predictionOf(source);
    this.#cache.set(source, prediction);
    return prediction as Prediction<Result>;
  }

  #ofPending(proposal: ProposalHandle): PredictionSource | null {
    // A command that waits for more disks has already run, and is not previewed.
    return proposal.held?.outcome ?? this.#replica().member.previewOutcome(proposal);
  }
}

function predictionOf(source: PredictionSource): Prediction<unknown> {
  if (source.kind === 'applied') return { kind: 'applied', result: source.result };
  const error = source.kind === 'failed' ? source.error : rejectionError(source);
  return error.outcome === 'unknown' ? unknown : { kind: 'rejected', error };
}
