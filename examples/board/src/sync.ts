/** Flotilla keeps typed text and failed changes until they are saved. This file tells it what they mean on a board. */
import { type DraftText, type SyncOptions, trackSync } from 'flotilla';
import { type KeyboardEvent, useSyncExternalStore } from 'react';
import { type Board, columnIds, columnRules, type Command, findCard } from './board.ts';
import { useGroup } from './group.ts';
import { lostChanges } from './lost-changes.ts';
import { retry } from './retry.ts';

/** A field is `title`, the id of a column for its new card, or the id of a card. */
function savedText(field: string, { title, columns }: Board) {
  if (field === 'title') return title;
  return columnIds.some((column) => column === field) ? '' : findCard(columns, field)?.card.text;
}

/** Returns the command that saves a draft, or null if there is nothing to save. */
function commandOf({ id, field, text: typed, was }: DraftText, board: Board): Command | null {
  const text = typed.trim();
  if (text === '' || text === was || text === savedText(field, board)) return null;
  if (field === 'title') return { op: 'rename', title: text, was };
  const to = columnIds.find((column) => column === field);
  if (!to) return { op: 'edit', id: field, text, was };
  // A new card has the id of its draft, so it is added only once.
  return findCard(board.columns, id) ? null : { op: 'add', id, text, to, before: null };
}

function describe(command: Command) {
  if (command.op === 'rename') return command.title;
  if (command.op === 'move') {
    const card = command.label === undefined ? 'a card' : `“${command.label}”`;
    return `Move ${card} ${command.from === command.to ? 'within' : 'to'} ${columnRules[command.to].name}`;
  }
  if (command.op === 'remove') return `Remove “${command.was}”`;
  return 'text' in command ? command.text : undefined;
}

export const syncOptions: SyncOptions<Board, Command, Command> = {
  noun: 'board',
  checkForUpdate: import.meta.env.BASE_URL, // an outdated tab reloads itself once the site has another build
  drafts: { value: savedText, command: commandOf },
  describe,
  retry,
  invert: (_, inverse) => inverse, // the reducer returns it
  lostChanges,
  texts: {
    labels: { refused: 'Refused cards' },
    retry: (command) => (!command || Object.hasOwn(command, 'text') ? 'Add as a new card' : 'Try again'),
  },
};

/** Returns the open board's tracker, which submits changes. The component does not render when the status changes. */
export const useSync = () => trackSync(useGroup());

/**
 * Returns a field's draft. Mark the field with `data-reload-safe`, because its text now survives a reload. Give it no
 * `maxLength`, which cuts a pasted text silently: the reducer refuses a long text, which then stays in its field.
 */
export function useDraft(field: string) {
  const { subscribe, getSnapshot, type, save, discard } = useSync().draft(field);
  return { text: useSyncExternalStore(subscribe, getSnapshot), type, save, discard };
}

/** Whether a key belongs to an input method. Safari ends the composition before it reports the confirming Enter. */
export const isComposing = ({ nativeEvent }: KeyboardEvent) => nativeEvent.isComposing || nativeEvent.keyCode === 229;
