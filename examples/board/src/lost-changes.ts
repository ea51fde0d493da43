/** Compares the shared board with a copy that a recovery has left in this browser. */
import type { GroupCopy, LostChange } from 'flotilla';
import { type Board, columnIds, columnRules, type Command } from './board.ts';
import { cardsInOrder } from './order.ts';

export function cardsById({ columns }: Board) {
  const cards = columnIds.flatMap((column) => columns[column].map((card) => ({ ...card, column })));
  return new Map(cards.map((card) => [card.id, card]));
}

/**
 * The two states show what differs, and the copy's lost commands show on which side it was changed. Without them, a
 * card that was added in the copy looks like one that was removed from the board.
 */
export function lostChanges(board: Board, copy: Board, { commands, isComplete }: GroupCopy<Command>) {
  const theirCards = cardsById(board);
  const ourCards = cardsById(copy);
  const histories = new Map<string, Command[]>();
  for (const command of commands) {
    if ('id' in command) histories.set(command.id, [...(histories.get(command.id) ?? []), command]);
  }
  const changes: LostChange<Command>[] = [];
  /** @param isSure whether the copy has changed what the board still has; else it is offered only if `isOurs` */
  function offer(command: Command, label: string, isSure: boolean, isOurs: boolean) {
    if (isSure || isOurs || !isComplete) changes.push({ command, label, isDoubtful: !isSure });
  }

  if (copy.title !== board.title) {
    const renames = commands.filter((command) => command.op === 'rename');
    const isSure = renames.some(({ was }) => was === board.title);
    offer({ op: 'rename', title: copy.title, was: board.title }, `Title: ${copy.title}`, isSure, renames.length > 0);
  }

  for (const { id, text, column } of theirCards.values()) {
    const ours = ourCards.get(id);
    const history = histories.get(id) ?? [];
    const hasSeenText = history.some((command) => 'was' in command && command.was === text);
    const has = (op: Command['op']) => history.some((command) => command.op === op);
    if (!ours) {
      if (has('remove')) offer({ op: 'remove', id, was: text }, `Remove “${text}”`, hasSeenText, true);
      continue;
    }
    if (ours.text !== text) {
      const label = `Change “${text}” to “${ours.text}”`;
      offer({ op: 'edit', id, text: ours.text, was: text }, label, hasSeenText, has('edit'));
    }
    if (ours.column !== column) {
      const label = `Move “${ours.text}” to ${columnRules[ours.column].name}`;
      const isSure = history.some((command) => command.op === 'move' && command.from === column);
      offer(
        { op: 'move', id, from: column, to: ours.column, before: null, label: ours.text },
        label,
        isSure,
        has('move'),
      );
    }
  }

  for (const column of columnIds) {
    const shared = copy.columns[column].filter(({ id }) => theirCards.get(id)?.column === column);
    if (cardsInOrder(shared, board.columns[column]).size === shared.length) continue;
    // Only the copy's own moves are offered, each to the place before the next card that it has not moved.
    const isMoved = (id: string) => histories.get(id)?.some(({ op }) => op === 'move');
    for (const [index, { id, text }] of shared.entries()) {
      if (!isMoved(id)) continue;
      const before = shared.slice(index).find((card) => !isMoved(card.id))?.id ?? null;
      const label = `Move “${text}” within ${columnRules[column].name}`;
      offer({ op: 'move', id, from: column, to: column, before, label: text }, label, true, true);
    }
  }

  for (const { id, text, column } of ourCards.values()) {
    if (theirCards.has(id)) continue;
    const history = histories.get(id) ?? [];
    // An older card has been removed from the board. It is worth a question only for its new text.
    const isEdited = history.some(({ op }) => op === 'edit');
    offer({ op: 'add', id, text, to: column, before: null }, text, history[0]?.op === 'add', isEdited);
  }
  return changes;
}
