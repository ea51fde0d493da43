/** Where a dragged card goes. A drag rearranges a copy of the columns, while other users can change the board. */
import type { DragMoveEvent } from '@dnd-kit/react';
import { type Card, type ColumnId, columnIds, type Columns, findCard } from './board.ts';

type Place = { column: ColumnId; index: number };

/**
 * Returns the place for a card that is over a column, but over none of its cards; otherwise null. dnd-kit would choose
 * an end by the column's middle, which is far below the cards of a short column.
 */
export function placeInFreeSpace({ target }: DragMoveEvent['operation'], y: number): Place | null {
  const column = columnIds.find((id) => id === target?.id);
  if (!column) return null;
  const cards = target?.element?.querySelectorAll('.card:not([data-dnd-dragging], [data-dnd-placeholder])') ?? [];
  const above = [...cards]
    .map((card) => card.getBoundingClientRect())
    .filter(({ top, height }) => top + height / 2 < y);
  return { column, index: above.length };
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
