/** Sends this user's changes, undoes them, and reports those that fail. */
import type { Proposed, RaftError } from 'flotilla';
import { useEffect, useState } from 'react';
import type { Command } from './board.ts';
import { useGroup } from './group.ts';
import { keepRefused } from './refused-cards.tsx';

/** A change in the undo history. Its result is its inverse, which `predict` knows before the change is saved. */
type Step = Proposed<Command>;

const watched = new WeakSet<Promise<unknown>>();

export function useChanges() {
  const group = useGroup();
  const [done, setDone] = useState<Step[]>([]);
  const [undone, setUndone] = useState<Step[]>([]);
  const [notice, setNotice] = useState('');

  function report(command: Command, error: RaftError) {
    // The outbox still has such a change, and sends it when the board is open again.
    if (error.outcome === 'unknown' && ['CLOSED', 'RECOVERED'].includes(error.code)) return;
    if (!keepRefused(group.id, command, error.userMessage)) setNotice(error.userMessage);
  }

  // The outbox also sends the changes from before a reload, and those of a tab that has closed meanwhile.
  useEffect(() => {
    function watchRestored() {
      for (const { command, settled } of group.restored) {
        if (!watched.has(settled)) settled.catch((error: RaftError) => report(command, error));
        watched.add(settled);
      }
    }
    watchRestored();
    return group.on('pending', watchRestored);
  }, [group]);

  /** Proposes a command, or withdraws it at once and returns the reason if the visible board already refuses it. */
  function send(command: Command): Step | string {
    const withdrawal = new AbortController();
    const step = group.propose(command, { timeoutMs: Infinity, signal: withdrawal.signal });
    const { error } = group.predict(step);
    step.catch((reason: RaftError) => error ?? report(command, reason));
    if (error) withdrawal.abort();
    return error?.userMessage ?? step;
  }

  /** Returns false if the change is refused at once. The field of a new card then still has its text. */
  function change(command: Command): boolean {
    const step = send(command);
    if (typeof step === 'string') {
      if (command.op === 'edit') keepRefused(group.id, command, step);
      else setNotice(step);
      return false;
    }
    setNotice('');
    setDone((steps) => [...steps, step]);
    setUndone([]);
    return true;
  }

  /** Reverts the last step that was not refused. It leaves the history even if that fails, or it would block it. */
  function revert(steps: Step[], setSteps: typeof setDone, setOpposite: typeof setDone) {
    const index = steps.findLastIndex((step) => group.predict(step).kind === 'applied');
    const inverse = index >= 0 && group.predict(steps[index]).result;
    setSteps(steps.slice(0, Math.max(index, 0)));
    if (!inverse) return;
    const step = send(inverse);
    setNotice(typeof step === 'string' ? step : '');
    if (typeof step !== 'string') setOpposite((others) => [...others, step]);
  }

  return {
    change,
    undo: done.length > 0 ? () => revert(done, setDone, setUndone) : undefined,
    redo: undone.length > 0 ? () => revert(undone, setUndone, setDone) : undefined,
    notice,
    setNotice,
  };
}
