/** Sends this user's changes, undoes them, and reports those that fail. */
import { type Proposed, RaftError } from 'flotilla';
import { useCallback, useEffect, useState } from 'react';
import { type Board, type Command, findCard } from './board.ts';
import type { BoardGroup } from './group.ts';
import { keepRefused } from './refused-cards.tsx';
import { keepUntilUpgrade } from './waiting-changes.tsx';

/** A change in the undo history. Its result is its inverse, which `predict` knows before the change is saved. */
type Step = Proposed<Command>;

/**
 * Returns false if the change is refused at once.
 * @param onDone called once the caller can forget the change: it is on disk, or is shown as waiting or refused
 */
export type Change = (command: Command, onDone?: () => void) => boolean;

type SetNotice = (notice: string) => void;

const watched = new WeakSet<Promise<unknown>>();

/** Resolves when a change is in the outbox or has a known outcome. Until then, only this page has it. */
function whenStored(group: BoardGroup, { settled }: Step) {
  return new Promise<unknown>((resolve) => {
    const stop = group.on('pending', (pending) => {
      const entry = pending.findLast((other) => other.settled === settled);
      if (entry?.isPersisted) resolve(entry);
      if (entry?.isPersisted !== false) stop();
    });
    settled.then(resolve, (error: RaftError) => error.outcome === 'not-done' && resolve(error));
  });
}

function isHarmless(group: BoardGroup, command: Command, { code, outcome }: RaftError) {
  // The outbox still has such a change, and sends it when the board is open again.
  if (outcome === 'unknown' && ['CLOSED', 'RECOVERED'].includes(code)) return true;
  // The user has left the board in one of their tabs, and chosen to lose the change.
  if (code === 'SIGNED_OUT') return true;
  // Two tabs have sent the same draft.
  return 'text' in command && findCard(group.state.columns, command.id)?.card.text === command.text;
}

/** Whether a command's text comes from a field that nobody else has changed or removed since. */
function hasField({ title, columns }: Board, command: Command) {
  if (command.op === 'rename') return title === command.was;
  if (command.op === 'edit') return findCard(columns, command.id)?.card.text === command.was;
  return command.op === 'add';
}

function report(group: BoardGroup, command: Command, error: RaftError, setNotice: SetNotice) {
  if (isHarmless(group, command, error) || keepUntilUpgrade(group, command, error)) return;
  // After a rollback, the outbox can have a change of the withdrawn version, and no reload helps.
  const reason = error.code === 'VERSION_NOT_IN_FORCE' ? 'This needs another version of the app.' : error.userMessage;
  if (!keepRefused(group.id, command, reason)) setNotice(reason);
}

/** Proposes a command, or withdraws it at once and returns the error if the visible board already refuses it. */
function send(group: BoardGroup, command: Command, setNotice: SetNotice): Step | RaftError {
  const withdrawal = new AbortController();
  const step = group.propose(command, { timeoutMs: Infinity, signal: withdrawal.signal });
  const { error } = group.predict(step);
  step.catch((reason: RaftError) => error ?? report(group, command, reason, setNotice));
  if (error) withdrawal.abort();
  return error ?? step;
}

export function useChanges(group: BoardGroup) {
  const [done, setDone] = useState<Step[]>([]);
  const [undone, setUndone] = useState<Step[]>([]);
  const [notice, setNotice] = useState('');

  // The outbox also sends the changes from before a reload, and those of a tab that has closed meanwhile.
  useEffect(() => {
    function watchRestored() {
      for (const { command, settled } of group.restored) {
        if (!watched.has(settled)) settled.catch((error: RaftError) => report(group, command, error, setNotice));
        watched.add(settled);
      }
    }
    watchRestored();
    return group.on('pending', watchRestored);
  }, [group]);

  // Every card gets this function, and would render again if it were replaced.
  const change: Change = useCallback(
    (command, onDone) => {
      const step = send(group, command, setNotice);
      if (step instanceof RaftError) {
        if (keepUntilUpgrade(group, command, step)) {
          onDone?.();
          return true;
        }
        // A text stays in its field if the user can still save it, for example by shortening it, or after a reload.
        const isFinal = step.code === 'REJECTED' && !hasField(group.optimistic, command);
        if (!isFinal || !keepRefused(group.id, command, step.userMessage)) setNotice(step.userMessage);
        if (isFinal) onDone?.();
        return false;
      }
      void whenStored(group, step).then(onDone);
      setNotice('');
      setDone((steps) => [...steps, step]);
      setUndone([]);
      return true;
    },
    [group],
  );

  /** Reverts the last step that was not refused. It leaves the history even if that fails, or it would block it. */
  function revert(steps: Step[], setSteps: typeof setDone, setOpposite: typeof setDone) {
    const index = steps.findLastIndex((step) => group.predict(step).kind === 'applied');
    const inverse = index >= 0 && group.predict(steps[index]).result;
    setSteps(steps.slice(0, Math.max(index, 0)));
    if (!inverse) return;
    const step = send(group, inverse, setNotice);
    setNotice(step instanceof RaftError ? step.userMessage : '');
    if (!(step instanceof RaftError)) setOpposite((others) => [...others, step]);
    // A removed card's text is nowhere else, and its column may be full, or above a lowered limit.
    else if (inverse.op === 'add') report(group, inverse, step, setNotice);
  }

  return {
    change,
    undo: done.length > 0 ? () => revert(done, setDone, setUndone) : undefined,
    redo: undone.length > 0 ? () => revert(undone, setUndone, setDone) : undefined,
    notice,
    setNotice,
  };
}
