/** Connects the board to the sync status: its drafts, and the words and retries of refused changes. */
import { type Draft, type DraftText, type SyncOptions, type SyncTracker, trackSync } from 'flotilla';
import { useGroup } from 'flotilla/react';
import { useSyncExternalStore } from 'react';
import { nameField } from '../shared/name-field.ts';
import { type Column, columns } from './earlier-machines.ts';
import { type BoardCommand, seenIn, undoOf } from './machine.ts';
import type { Board } from './third-machine.ts';

/** The names of the drafts. */
export const fields = {
  card: (id: string): string => `card ${id}`,
  newCard: (column: Column): string => `new ${column}`,
} as const;

const columnOf = (field: string): Column | undefined => columns.find((each) => fields.newCard(each) === field);

function savedText(field: string, { name, cards }: Board): string | undefined {
  if (field === nameField) return name;
  return columnOf(field) === undefined ? cards.find(({ id }) => fields.card(id) === field)?.title : '';
}

function saveDraft({ id, field, text, was }: DraftText, board: Board): BoardCommand | null {
  const title = text.trim();
  const saved = savedText(field, board) ?? was;
  if (field === nameField) return title === saved || title === was ? null : { op: 'name', name: title, was };
  if (title === '' || title === saved) return null;
  const column = columnOf(field);
  if (column === undefined) return { op: 'edit', id: field.slice(fields.card('').length), title, was };
  return board.cards.some((card) => card.id === id) ? null : { op: 'add', id, title, column, before: null };
}

function describe(command: BoardCommand): string {
  if (command.op === 'name') return command.name === '' ? "Remove the board's name" : command.name;
  if (command.op === 'add' || command.op === 'edit') return command.title;
  const card = command.saw === null ? 'a card' : `“${command.saw.title}”`;
  return command.op === 'move' ? `Move ${card} to “${command.column}”` : `Remove ${card}`;
}

const newCard = (id: string, title: string): BoardCommand => ({
  op: 'add',
  id,
  title,
  column: columns[0],
  before: null,
});

/** Fits a refused command to the board that its user sees now. Returns null if the board has the change. */
export function retry(
  { command, text }: { readonly command: BoardCommand | undefined; readonly text: string },
  { name, cards }: Board,
): BoardCommand | null {
  if (command === undefined) return newCard(crypto.randomUUID(), text);
  // An undo never replaces another user's change.
  if (command.undoes) return command;
  if (command.op === 'name') return command.name === name ? null : { ...command, was: name };
  const saw = seenIn(cards, command.id);
  if (command.op === 'remove') return saw && { ...command, saw };
  if (command.op === 'move') {
    return saw?.column === command.column && saw.before === command.before
      ? null
      : { ...command, saw: saw ?? command.saw };
  }
  if (saw?.title === command.title) return null;
  if (command.op === 'add' ? saw === null : saw?.title === command.was) return command;
  // Both texts are kept.
  return newCard(saw === null ? command.id : crypto.randomUUID(), command.title);
}

const retryLabels = {
  name: 'Rename anyway',
  add: 'Try again',
  edit: 'Keep my text',
  move: 'Move anyway',
  remove: 'Remove anyway',
} as const;

export const syncOptions: SyncOptions<Board, BoardCommand, null> = {
  describe,
  retry,
  invert: undoOf,
  drafts: { command: saveDraft, value: savedText },
  texts: {
    retry(given) {
      const { op = 'add', undoes } = (given ?? {}) as Partial<BoardCommand>;
      return undoes ? 'Try again' : retryLabels[op];
    },
  },
};

export function useSync(): SyncTracker<BoardCommand, null> {
  return trackSync(useGroup<Board, BoardCommand, null>());
}

/** Returns the draft of a field, and its unsaved text. */
export function useDraft(field: string): readonly [draft: Draft, text: string | undefined] {
  const draft = useSync().draft(field);
  return [draft, useSyncExternalStore(draft.subscribe, draft.getSnapshot)];
}
