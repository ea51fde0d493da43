/** Where a dragged card goes. A drag rearranges a copy of the columns, while other users can change the board. */
import type { Droppable } from '@dnd-kit/dom';
import { type Card, type ColumnId, columnIds, type Columns, findCard } from './board.ts';

export type Place = { column: ColumnId; index: number };

/** Returns the place for a card that the pointer holds over `target`, or null if that is no column. */
export function placeAtHeight(target: Droppable | null, y: number): Place | null {
  const column = columnIds.find((id) => id === target?.id);
  if (!column) return null;
  const cards = [
    ...(target?.element?.querySelectorAll('.card:not([data-dnd-dragging], [data-dnd-placeholder])') ?? []),
  ];
  const index = cards.findIndex((card) => {
    const { top, height } = card.getBoundingClientRect();
    return top + height / 2 >= y;
  });
  return { column, index: index < 0 ? cards.length : index };
}

/** Returns the next place in the direction of an arrow key, or null at the edge of the board. */
export function placeBeside(columns: Columns, id: string, direction: { x: number; y: number }): Place | null {
  const found = findCard(columns, id);
  if (!found) return null;
  const column = columnIds[columnIds.indexOf(found.column) + Math.sign(direction.x)];
  if (!column) return null;
  const index = columns[found.column].indexOf(found.card) + Math.sign(direction.y);
  if (column !== found.column) return { column, index: Math.min(index, columns[column].length) };
  return columns[column][index] ? { column, index } : null;
}

export function withCardAt(columns: Columns, id: string, { column, index }: Place): Columns {
  const found = findCard(columns, id);
  if (!found || columns[column][index] === found.card) return columns;
  const rest = { ...columns, [found.column]: columns[found.column].filter((card) => card !== found.card) };
  return { ...rest, [column]: rest[column].toSpliced(index, 0, found.card) };
}

/**
 * Returns the card that will follow a dropped one, or null for the end. It counts the cards above the drop, because
 * any one neighbour may have been moved or removed during the drag.
 * @param seen the column as the user saw it, with the dropped card
 * @param current the column as it is now
 */
export function cardAfterDrop(id: string, seen: Card[], current: Card[]): string | null {
  const ids = seen.map((card) => card.id);
  const known = new Set(ids);
  const above = new Set(ids.slice(0, ids.indexOf(id)));
  const remaining = current.map((card) => card.id).filter((other) => other !== id && known.has(other));
  return remaining[remaining.filter((other) => above.has(other)).length] ?? null;
}
