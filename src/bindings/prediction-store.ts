/**
 * The pending commands with their predictions, as a store for `usePredictions`. A prediction depends only on the
 * committed state, the clock and the commands before it, so a command that is appended predicts only itself.
 */
import type { Prediction } from '../group/predictions.ts';
import type { PendingCommand } from '../group/proposing.ts';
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

/** A list of predictions, and what it was computed from. */
interface Computed {
  readonly basis: readonly unknown[];
  readonly pending: readonly PendingCommand<unknown, unknown>[];
  /** The log index of each pending command. A command that has one waits for more disks, and has left the preview. */
  readonly indexes: readonly (number | null)[];
  readonly list: PredictedList;
}

/** Returns what the predictions start from. The applied index also covers changes beside the state, such as roles. */
function basisOf(group: AnyGroup): readonly unknown[] {
  const { id, applied, halted } = group.status().member;
  const serverClock = group.control.replica().member.components.leaderClock.server;
  return [group.state, id, applied, halted, serverClock];
}

function update(group: AnyGroup, last: Computed): Computed {
  const { pending } = group;
  const basis = basisOf(group);
  const isSameBasis = basis.every((part, i) => Object.is(part, last.basis[i]));
  if (isSameBasis && pending === last.pending) return last;

  const indexes = pending.map(({ index }) => index);
  const hasOnlyGrown = last.list.every(({ id }, i) => id === pending[i]?.id && indexes[i] === last.indexes[i]);
  const kept = isSameBasis && hasOnlyGrown ? last.list : [];
  const added = pending
    .slice(kept.length)
    .map((entry) => ({ id: entry.id, command: entry.command, prediction: group.predict(entry) }));
  // A change of `phase` or `isPersisted`, or a commit while nothing is pending, must not cause a render.
  const isUnchanged = added.length === 0 && kept.length === last.list.length;
  return { basis, pending, indexes, list: isUnchanged ? last.list : [...kept, ...added] };
}

/** The components of a group share one store, so that each of many rows can select its own prediction. */
const stores = new WeakMap<AnyGroup, Store<PredictedList>>();

export function predictionStore(group: AnyGroup): Store<PredictedList> {
  let last: Computed = { basis: [], pending: [], indexes: [], list: [] };
  const store = stores.get(group) ?? {
    getSnapshot: () => (last = update(group, last)).list,
    // The status is replaced after every change of the basis or of `pending`.
    subscribe: (changed) => group.on('status', changed),
  };
  stores.set(group, store);
  return store;
}
