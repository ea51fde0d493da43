/** Moves cards with a mouse, a pen or a finger, and with the arrow keys. */
import { type PointerEvent, useRef, useState } from 'react';
import { type Card, columns } from './earlier-machines.ts';
import type { Place } from './third-machine.ts';

export interface Drag {
  readonly id: string;
  /** The card's offset from its original position, in pixels. */
  readonly x: number;
  readonly y: number;
  /** The drop target at the current position; null outside all columns. */
  readonly to: Place | null;
}

/** A pointer that moves less than this is a click. */
const clickPixels = 5;

/** Finds the drop target under the pointer, from the data attributes of columns and cards. */
function placeAt({ clientX, clientY }: PointerEvent, dragged: string): Place | null {
  const column = document.elementFromPoint(clientX, clientY)?.closest<HTMLElement>('[data-column]');
  const name = columns.find((each) => each === column?.dataset.column);
  if (!column || name === undefined) return null;
  const next = [...column.querySelectorAll<HTMLElement>('[data-card]')].find((card) => {
    const { top, height } = card.getBoundingClientRect();
    return card.dataset.card !== dragged && clientY < top + height / 2;
  });
  return { column: name, before: next?.dataset.card ?? null };
}

interface Dragging {
  readonly drag: Drag | null;
  /** For the element that contains all columns. */
  readonly handlers: Readonly<
    Record<'onPointerDown' | 'onPointerMove' | 'onPointerUp' | 'onPointerCancel', (event: PointerEvent) => void>
  >;
}

export function useDragging(drop: (id: string, to: Place) => void): Dragging {
  const grip = useRef<{ readonly id: string; readonly x: number; readonly y: number } | null>(null);
  const [drag, setDrag] = useState<Drag | null>(null);
  const end = (): void => {
    grip.current = null;
    setDrag(null);
  };
  const onPointerDown = ({ target, pointerType, button, pageX: x, pageY: y }: PointerEvent): void => {
    if (!(target instanceof Element) || button !== 0) return;
    // A touch scrolls the page, unless it starts on the handle.
    const held = pointerType === 'touch' ? target.closest('.handle') : target;
    const id = held?.closest<HTMLElement>('[data-card]')?.dataset.card;
    if (id !== undefined && target.closest('form') === null) grip.current = { id, x, y };
  };
  /** Null for a click. */
  const dragOf = (event: PointerEvent): Drag | null => {
    if (grip.current === null) return null;
    const { id } = grip.current;
    const x = event.pageX - grip.current.x;
    const y = event.pageY - grip.current.y;
    return drag === null && Math.hypot(x, y) < clickPixels ? null : { id, x, y, to: placeAt(event, id) };
  };
  const onPointerMove = (event: PointerEvent): void => {
    const next = dragOf(event);
    if (next === null) return;
    // From now on the events come here, and the card gets no click.
    event.currentTarget.setPointerCapture(event.pointerId);
    setDrag(next);
  };
  const onPointerUp = (event: PointerEvent): void => {
    const last = dragOf(event);
    if (last !== null && last.to !== null) drop(last.id, last.to);
    end();
  };
  return { drag, handlers: { onPointerDown, onPointerMove, onPointerUp, onPointerCancel: end } };
}

/** Where an arrow key moves a card; null for other keys, and at the edge of the board. */
export function placeBeside(cards: readonly Card[], { id, column }: Card, key: string): Place | null {
  const inColumn = cards.filter((card) => card.column === column);
  const at = inColumn.findIndex((card) => card.id === id);
  if (key === 'ArrowUp') return at === 0 ? null : { column, before: inColumn[at - 1]?.id ?? null };
  if (key === 'ArrowDown') return at === inColumn.length - 1 ? null : { column, before: inColumn[at + 2]?.id ?? null };
  const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
  const next = step && columns[columns.indexOf(column) + step];
  return next ? { column: next, before: null } : null;
}
