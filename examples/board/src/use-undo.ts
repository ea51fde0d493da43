/** Undoes and redoes this user's changes. */
import type { Proposed } from 'flotilla';
import { useEffect, useState } from 'react';
import type { Command } from './board.ts';
import { useGroup } from './group.ts';
import { useSync } from './sync.ts';

/** The result of each change is its inverse, which `predict` knows before the change is saved. */
type History = Record<'done' | 'undone', Proposed<Command>[]>;

export function useUndo() {
  const group = useGroup();
  const sync = useSync();
  const [history, setHistory] = useState<History>({ done: [], undone: [] });
  useEffect(() => sync.onPropose((step) => setHistory(({ done }) => ({ done: [...done, step], undone: [] }))), [sync]);

  function send(command: Command) {
    if (command.op !== 'add') return sync.submit(command).proposed;
    // A removed card's text is in no field. With `propose`, it is kept even if its column is already full.
    const step = group.propose(command, { timeoutMs: Infinity });
    step.catch(() => undefined);
    return step;
  }

  /** Reverts the last step that was not refused. It leaves the history even if that fails, or it would block it. */
  function revert(from: keyof History, to: keyof History) {
    const steps = history[from];
    const index = steps.findLastIndex((step) => group.predict(step).kind === 'applied');
    const inverse = index >= 0 && group.predict(steps[index]).result;
    const step = inverse && send(inverse);
    // This replaces the update of `onPropose`, which took the step for a new change.
    setHistory({ ...history, [from]: steps.slice(0, Math.max(index, 0)), [to]: history[to].concat(step || []) });
  }

  return {
    undo: history.done.length > 0 ? () => revert('done', 'undone') : undefined,
    redo: history.undone.length > 0 ? () => revert('undone', 'done') : undefined,
  };
}
