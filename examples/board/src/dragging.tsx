/**
 * Drags cards by mouse, touch and keyboard. dnd-kit reads the input and draws the dragged card, and this file chooses
 * its place. With `useSortable`, each card would need its index, so one move would render whole columns.
 */
import { Accessibility, defaultPreset, type DragDropManager, KeyboardSensor, PointerSensor } from '@dnd-kit/dom';
import { useDragDropManager, useDragDropMonitor } from '@dnd-kit/react';
import { useEffect, useEffectEvent, useState } from 'react';
import { columnRules, type Columns, findCard } from './board.ts';
import { cardAfterDrop, type Place, placeAtHeight, placeBeside, withCardAt } from './placement.ts';
import { useSync } from './sync.ts';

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

/** A drag rearranges a copy of the columns, so that other users' changes do not move the cards under the pointer. */
type Drag = { id: string; start: Columns; now: Columns };

const usesKeyboard = ({ dragOperation }: DragDropManager) => dragOperation.activatorEvent instanceof KeyboardEvent;

/** The gap that dnd-kit leaves where the dragged card would land. */
const findGap = () => document.querySelector('[data-dnd-placeholder]');

function moveCardOverGap({ actions }: DragDropManager) {
  const gap = findGap()?.getBoundingClientRect();
  if (gap) actions.move({ to: { x: gap.x + gap.width / 2, y: gap.y + gap.height / 2 }, propagate: false });
}

function describe({ id, start, now }: Drag) {
  const found = findCard(now, id);
  if (!found) return '';
  if (now === start) return `Picked up ${found.card.text}.`;
  return `${columnRules[found.column].name}, place ${now[found.column].indexOf(found.card) + 1}`;
}

/** Returns the columns to show, and what to announce. Call it once, inside the `DragDropProvider`. */
export function useDragging(columns: Columns) {
  const { submit } = useSync();
  const manager = useDragDropManager();
  const [drag, setDrag] = useState<Drag>();
  const [outcome, setOutcome] = useState('');

  function moveTo(choose: (drag: Drag) => Place | null) {
    setDrag((last) => {
      const place = last && choose(last);
      if (!place) return last;
      const now = withCardAt(last.now, last.id, place);
      return now === last.now ? last : { ...last, now };
    });
  }

  function followPointer({ dragOperation }: DragDropManager, y = dragOperation.position.current.y) {
    const place = placeAtHeight(dragOperation.target, y);
    moveTo(() => place);
  }

  function drop({ id, start, now }: Drag) {
    const from = findCard(start, id);
    const to = findCard(now, id);
    if (!from || !to || (from.column === to.column && from.before === to.before)) return;
    const before = cardAfterDrop(id, now[to.column], columns[to.column]);
    submit({ op: 'move', id, from: from.column, to: to.column, before, label: from.card.text });
  }

  useDragDropMonitor({
    onDragStart: ({ operation }) => setDrag({ id: String(operation.source?.id), start: columns, now: columns }),
    onDragOver: (_, manager) => usesKeyboard(manager) || followPointer(manager),
    onDragMove(event, manager) {
      const { by, to } = event;
      if (!by) return followPointer(manager, to?.y);
      event.preventDefault(); // an arrow key moves the card by one place, not by pixels
      moveTo(({ id, now }) => placeBeside(now, id, by));
    },
    onDragEnd({ canceled }) {
      if (drag && !canceled) drop(drag);
      setDrag(undefined);
      setOutcome(canceled ? 'Cancelled.' : 'Dropped.');
    },
  });

  const onScroll = useEffectEvent((manager: DragDropManager) =>
    usesKeyboard(manager) ? moveCardOverGap(manager) : followPointer(manager),
  );

  useEffect(() => {
    if (!drag || !manager) return;
    const listening = new AbortController();
    addEventListener('scroll', () => onScroll(manager), { signal: listening.signal });
    // dnd-kit moves the gap after React has moved the card.
    const frame = requestAnimationFrame(() => {
      if (!usesKeyboard(manager)) return;
      findGap()?.scrollIntoView({ block: 'nearest' });
      moveCardOverGap(manager);
    });
    return () => {
      listening.abort();
      cancelAnimationFrame(frame);
    };
  }, [drag, manager]);

  return { shown: drag?.now ?? columns, announcement: drag ? describe(drag) : outcome };
}

export const dragHelpId = 'drag-help';

/** Tells the user of a screen reader how to drag, and where the card is. */
export function Announcer({ text }: { text: string }) {
  return (
    <>
      <p id={dragHelpId} hidden>
        Space picks the card up and drops it, and Escape cancels. The up and down arrows move it in its column, and the
        left and right arrows to another column.
      </p>
      <p className="visually-hidden" aria-live="polite" aria-atomic>
        {text}
      </p>
    </>
  );
}
