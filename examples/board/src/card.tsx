import { Accessibility, defaultPreset, KeyboardSensor, PointerSensor } from '@dnd-kit/dom';
import type { DragEndEvent, DragOverEvent, DragStartEvent } from '@dnd-kit/react';
import { isSortable, useSortable } from '@dnd-kit/react/sortable';
import { type KeyboardEvent, useRef } from 'react';
import { flushSync } from 'react-dom';
import { type Card, type ColumnId, columnRules, maxTextLength } from './board.ts';

/** The text that the user is typing, and the card's text when they began. */
export type Draft = { id: string; text: string; was: string };

export const dragSettings = {
  sensors: [
    KeyboardSensor,
    // A mouse or a long touch drags the whole card, and the keyboard its handle.
    PointerSensor.configure({
      activatorElements: ({ element }) => [element],
      preventActivation: ({ target }) => target instanceof HTMLTextAreaElement,
    }),
  ],
  plugins: [
    ...defaultPreset.plugins,
    Accessibility.configure({
      announcements: {
        dragstart: ({ operation }: DragStartEvent) => `Picked up ${operation.source?.data.text}.`,
        dragover: ({ operation: { target } }: DragOverEvent) => {
          const column = (isSortable(target) ? target.group : target?.id) as ColumnId | undefined;
          return column && `${columnRules[column].name}${isSortable(target) ? `, place ${target.index + 1}` : ''}`;
        },
        dragend: ({ canceled }: DragEndEvent) => (canceled ? 'Cancelled.' : 'Dropped.'),
      },
    }),
  ],
};

type Props = {
  card: Card;
  column: ColumnId;
  index: number;
  draft: Draft | undefined;
  setDraft: (draft: Draft | undefined) => void;
  saveDraft: () => void;
  remove: () => void;
};

export function CardView({ card, column, index, draft, setDraft, saveDraft, remove }: Props) {
  const { id, text } = card;
  const { ref, handleRef } = useSortable({ id, index, group: column, data: card });
  const textButton = useRef<HTMLButtonElement>(null);

  function onKeyDown(event: KeyboardEvent) {
    const saves = event.key === 'Enter' && !event.shiftKey;
    if (event.nativeEvent.isComposing || !(saves || event.key === 'Escape')) return;
    event.preventDefault();
    flushSync(saves ? saveDraft : () => setDraft(undefined));
    textButton.current?.focus();
  }

  return (
    <li ref={ref} className="card">
      <button ref={handleRef} className="handle" aria-label={`Move ${text}`} />
      {draft ? (
        <textarea
          aria-label="Card text"
          autoFocus
          maxLength={maxTextLength}
          value={draft.text}
          onChange={({ target }) => setDraft({ ...draft, text: target.value })}
          onFocus={({ target }) => target.setSelectionRange(maxTextLength, maxTextLength)}
          onBlur={saveDraft}
          onKeyDown={onKeyDown}
        />
      ) : (
        <button ref={textButton} className="text" title="Edit" onClick={() => setDraft({ id, text, was: text })}>
          {text}
        </button>
      )}
      <button className="remove" aria-label={`Remove ${text}`} onClick={remove} />
    </li>
  );
}
