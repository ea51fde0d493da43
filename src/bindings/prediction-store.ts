/** The pending commands with their predictions, as a store for `usePredictions`. */
import { PredictionBasis } from '../group/prediction-basis.ts';
import type { Prediction } from '../group/predictions.ts';
import type { AnyGroup, Store } from './group-stores.ts';

/** A pending command, with the outcome that it has in the optimistic state. See `usePredictions`. */
export interface PredictedCommand<Command, Result> {
  /** The command's `id` in `group.pending`. */
  readonly id: number;
  /** The proposed command, after parsing by the machine's schema. Do not mutate it. */
  readonly command: Command;
  /** The current result of `group.predict`. */
  readonly prediction: Prediction<Result>;
}

type PredictedList = readonly PredictedCommand<unknown, unknown>[];

/** Returns a function that returns the current list. It predicts only the commands whose predictions may be new. */
function predictedList(group: AnyGroup): () => PredictedList {
  const basis = new PredictionBasis();
  let list: PredictedList = [];
  let listedAt = 0;
  return () => {
    const revision = basis.revisionOf(group);
    const kept = revision === listedAt ? list : [];
    const added = group.pending
      .slice(kept.length)
      .map((entry) => ({ id: entry.id, command: entry.command, prediction: group.predict(entry) }));
    listedAt = revision;
    // A change of `phase` or `isPersisted`, or a commit while nothing is pending, must not cause a render.
    if (added.length > 0 || kept.length !== list.length) list = kept.concat(added);
    return list;
  };
}

/** The components of a group share one store, so that each of many rows can select its own prediction. */
const stores = new WeakMap<AnyGroup, Store<PredictedList>>();

export function predictionStore(group: AnyGroup): Store<PredictedList> {
  const store = stores.get(group) ?? {
    getSnapshot: predictedList(group),
    // The status is replaced after every change of the basis or of `pending`.
    subscribe: (changed) => group.on('status', changed),
  };
  stores.set(group, store);
  return store;
}
