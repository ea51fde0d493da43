/** Calls the option `onResult` for each applied command of a tab, and keeps the sentence that it returns. */
import { RaftError } from '../errors.ts';
import type { Prediction } from '../group/predictions.ts';
import type { PendingCommand, Proposed } from '../group/proposing.ts';
import { changedTail } from '../shared-prefix.ts';
import { onPending } from './call-watch.ts';
import type { SyncContext } from './context.ts';
import type { KeptList } from './kept-list.ts';
import { checksumOf, newRow } from './kept-rows.ts';

type Entry = PendingCommand<unknown, unknown>;

/** Like `group.predict`, but returns null for a machine that has no optimistic state. */
export function predict({ group }: SyncContext, call: Proposed<unknown> | Entry): Prediction<unknown> | null {
  try {
    return group.predict(call);
  } catch (error) {
    if (error instanceof RaftError) return null;
    throw error;
  }
}

/** Returns a function that looks for commands again, which is needed when a later `trackSync` adds `onResult`. */
export function watchResults(context: SyncContext, list: KeptList): () => void {
  const { group } = context;
  const followed = new WeakSet<Promise<unknown>>();
  const newlyRestored = changedTail<Entry>();
  const newlyPending = changedTail<Entry>();
  let marking: Promise<void> | undefined;

  async function report({ command, index }: Entry, result: unknown, predicted: unknown): Promise<void> {
    const text = context.guarded(() => context.options.onResult?.(result, command, predicted));
    if (typeof text !== 'string' || text === '') return;
    // A reload can report a command again, which then gets no second notice.
    const id = `result.${index}.${checksumOf(text)}`;
    if (!list.isLoaded) await list.read().catch(() => undefined);
    if (!list.knows(id)) await list.put([newRow(context, id, { fate: 'result', text })]);
  }

  function follow(entry: Entry): void {
    if (followed.has(entry.settled)) return;
    followed.add(entry.settled);
    const predicted = entry.index === null ? predict(context, entry)?.result : undefined;
    void entry.settled.then(
      (result) => report(entry, result, predicted),
      () => undefined,
    );
  }

  function scan(): void {
    if (context.options.onResult === undefined) return;
    marking ??= context.host.markReportsResults();
    newlyRestored(group.restored).forEach(follow);
    newlyPending(group.pending).forEach(follow);
  }

  onPending(context, scan);
  scan();
  return scan;
}
