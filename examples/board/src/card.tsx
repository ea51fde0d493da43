import { useDraggable } from '@dnd-kit/react';
import { type KeyboardEvent, memo, type MouseEvent, useRef } from 'react';
import { flushSync } from 'react-dom';
import type { Card } from './board.ts';
import { dragHelpId } from './dragging.tsx';
import { PendingMark } from './pending-mark.tsx';
import { isComposing, useDraft, useSync } from './sync.ts';

type Caret = { hasFocus: boolean; selection: Parameters<HTMLTextAreaElement['setSelectionRange']> };

/** The caret that each card's editor gets when it is mounted, which happens again in another column after a move. */
const carets = new Map<string | undefined, Caret>();
const atEnd = (hasFocus: boolean, { length }: string): Caret => ({ hasFocus, selection: [length, length] });

function keepCaret(editor: HTMLTextAreaElement) {
  const { card } = editor.dataset;
  // A restored draft takes the focus only if no field has it.
  const { hasFocus, selection } = carets.get(card) ?? atEnd(document.activeElement === document.body, editor.value);
  editor.setSelectionRange(...selection);
  if (hasFocus) editor.focus();
  return () => {
    carets.set(card, {
      hasFocus: document.activeElement === editor,
      selection: [editor.selectionStart, editor.selectionEnd, editor.selectionDirection],
    });
  };
}

/** Moves the focus to the next card, or else to the previous one, or else to the column's field. */
function focusNeighbour(button: HTMLElement) {
  const card = button.closest('li');
  const neighbour = card?.nextElementSibling ?? card?.previousElementSibling ?? card?.closest('section');
  neighbour?.querySelector<HTMLElement>(neighbour.matches('li') ? '.text, textarea' : 'input')?.focus();
}

// The reducer keeps the objects of unchanged cards, so `memo` skips them.
export const CardView = memo(function CardView({ card }: { card: Card }) {
  const { id, text } = card;
  const { ref, handleRef, isDragging } = useDraggable({ id });
  const { submit } = useSync();
  const draft = useDraft(id);
  const textButton = useRef<HTMLButtonElement>(null);

  function edit() {
    carets.set(id, atEnd(true, text));
    draft.type(text);
  }

  function onKeyDown(event: KeyboardEvent) {
    const saves = event.key === 'Enter' && !event.shiftKey;
    if (isComposing(event) || !(saves || event.key === 'Escape')) return;
    event.preventDefault();
    flushSync(saves ? draft.save : draft.discard);
    textButton.current?.focus();
  }

  function remove({ currentTarget, detail }: MouseEvent<HTMLElement>) {
    // No pointer has made a click without `detail`. After a tap, a focused field would open the phone's keyboard.
    if (detail === 0) focusNeighbour(currentTarget);
    submit({ op: 'remove', id, was: text });
  }

  return (
    <li ref={ref} className="card">
      <button
        ref={handleRef}
        className="handle"
        aria-label={`Move ${text}`}
        aria-roledescription="draggable"
        aria-describedby={dragHelpId}
        aria-pressed={isDragging}
        tabIndex={0}
      />
      {draft.text === undefined ? (
        <button ref={textButton} className="text" title="Edit" onClick={edit}>
          {text}
        </button>
      ) : (
        <textarea
          ref={keepCaret}
          data-card={id}
          data-reload-safe
          aria-label="Card text"
          className="is-draft"
          value={draft.text}
          onChange={({ target }) => draft.type(target.value)}
          onBlur={draft.save}
          onKeyDown={onKeyDown}
        />
      )}
      <button className="remove" aria-label={`Remove ${text}`} onClick={remove} />
      <PendingMark field={id} />
    </li>
  );
});
