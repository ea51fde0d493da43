/** How cards are dragged, and what a screen reader says about it. */
import { Accessibility, defaultPreset, KeyboardSensor, PointerSensor } from '@dnd-kit/dom';
import { useDragDropMonitor } from '@dnd-kit/react';
import { isSortable } from '@dnd-kit/react/sortable';
import { useState } from 'react';
import { type ColumnId, columnRules } from './board.ts';

export const dragSettings = {
  sensors: [
    KeyboardSensor,
    // A mouse or a long touch drags the whole card, and the keyboard its handle.
    PointerSensor.configure({
      activatorElements: ({ element }) => [element],
      preventActivation: ({ target }) => target instanceof HTMLTextAreaElement,
    }),
  ],
  // That plugin visits every card whenever one is mounted, which takes quadratic time. `Announcer` replaces it.
  plugins: defaultPreset.plugins.filter((plugin) => plugin !== Accessibility),
};

export const dragHelpId = 'drag-help';

/** Tells the user of a screen reader how to drag, and where the card is. */
export function Announcer() {
  const [text, setText] = useState('');
  useDragDropMonitor({
    onDragStart: ({ operation }) => setText(`Picked up ${operation.source?.data.text}.`),
    onDragOver({ operation: { target } }) {
      const column = (isSortable(target) ? target.group : target?.id) as ColumnId | undefined;
      if (column) setText(`${columnRules[column].name}${isSortable(target) ? `, place ${target.index + 1}` : ''}`);
    },
    onDragEnd: ({ canceled }) => setText(canceled ? 'Cancelled.' : 'Dropped.'),
  });
  return (
    <>
      <p id={dragHelpId} hidden>
        Space picks the card up and drops it, the arrow keys move it, and Escape cancels.
      </p>
      <p className="visually-hidden" aria-live="polite" aria-atomic>
        {text}
      </p>
    </>
  );
}
