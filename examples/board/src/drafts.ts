/**
 * The text in the board's fields that is not saved yet. It lives outside the components, so that it outlasts them, and
 * stays stored from the first keystroke until Flotilla has its command on disk.
 */
import { type KeyboardEvent, useEffect, useEffectEvent, useSyncExternalStore } from 'react';
import { type Board, columnIds, type Command, findCard } from './board.ts';
import { type BoardGroup, useGroup } from './group.ts';
import { claimDrafts, deleteDraft, type Draft, isDeletionOf, releaseDrafts, storeDraft } from './stored-drafts.ts';
import type { Change } from './use-changes.ts';

/** The drafts of the open board, by field: `title`, the id of a column for its new card, or the id of a card. */
const shown = new Map<string, Draft>();
const listeners = new Set<() => void>();
/** Emits `vacant` when a field's draft has ended. */
const events = new EventTarget();

function subscribe(listener: () => void) {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

function show(field: string, draft: Draft | undefined) {
  if (draft) shown.set(field, draft);
  else shown.delete(field);
  for (const listener of listeners) listener();
}

/** Returns the command that saves a draft, or null if there is nothing to save. */
function commandOf({ id, field, text: typed, was }: Draft): Command | null {
  const text = typed.trim();
  const to = columnIds.find((column) => column === field);
  if (text === '' || text === was) return null;
  if (field === 'title') return { op: 'rename', title: text, was };
  // A new card has the id of its draft, so the board refuses to add it twice.
  return to ? { op: 'add', id, text, to, before: null } : { op: 'edit', id: field, text, was };
}

/** A page can end after it has sent a draft, and before it has deleted it. */
function isUnsaved(draft: Draft, { title, columns }: Board) {
  const command = commandOf(draft);
  if (!command) return false;
  if (command.op === 'rename') return command.title !== title;
  const card = findCard(columns, command.id)?.card;
  return command.op === 'edit' ? command.text !== card?.text : !card;
}

function close(field: string) {
  show(field, undefined);
  events.dispatchEvent(new Event('vacant'));
}

function discard(draft: Draft | undefined) {
  if (!draft) return;
  deleteDraft(draft);
  if (shown.get(draft.field)?.id === draft.id) close(draft.field);
}

function save(draft: Draft | undefined, change: Change) {
  const command = draft && commandOf(draft);
  if (!command) discard(draft);
  else if (change(command, () => discard(draft))) close(draft.field);
}

/** Returns the text of a field's draft, if it has one. `was` is the text that the field has without a draft. */
export function useDraft(field: string, was: string, change: Change) {
  const board = useGroup().id;
  const text = useSyncExternalStore(subscribe, () => shown.get(field)?.text);
  function type(text: string) {
    const draft = { id: crypto.randomUUID(), board, field, was, ...shown.get(field), text };
    storeDraft(draft);
    show(field, draft);
  }
  return { text, type, save: () => save(shown.get(field), change), discard: () => discard(shown.get(field)) };
}

export const useHasUnsavedText = () => useSyncExternalStore(subscribe, () => [...shown.values()].some(commandOf));

/** Restores the drafts of the open board, and releases them when it closes. Call it once. */
export function useStoredDrafts(group: BoardGroup, change: Change) {
  // If another user removes a card, its edit is refused, which keeps the text.
  const saveEditsOfRemovedCards = useEffectEvent(() => {
    const isCard = (field: string) => field !== 'title' && !columnIds.some((column) => column === field);
    for (const [field, draft] of shown) {
      if (isCard(field) && !findCard(group.optimistic.columns, field)) save(draft, change);
    }
  });

  useEffect(() => {
    const listening = new AbortController();
    const { signal } = listening;
    function restore(event?: Event) {
      void claimDrafts({
        board: group.id,
        waits: event?.type === 'focus',
        // A second draft for one field stays stored until the field is vacant.
        wants: ({ field }) => !signal.aborted && !shown.has(field),
        take(draft) {
          if (isUnsaved(draft, group.optimistic)) show(draft.field, draft);
          else deleteDraft(draft);
          saveEditsOfRemovedCards();
        },
      });
    }
    // Another tab's lock can be released before its deletion of a saved draft is visible here.
    function onStorage(event: StorageEvent) {
      discard([...shown.values()].find((draft) => isDeletionOf(draft, event)));
    }
    function leave() {
      for (const field of shown.keys()) show(field, undefined);
      releaseDrafts();
    }
    restore();
    events.addEventListener('vacant', restore, { signal });
    addEventListener('focus', restore, { signal });
    addEventListener('storage', onStorage, { signal });
    // A page in the back-forward cache must hold no locks.
    addEventListener('pagehide', leave, { signal });
    addEventListener('pageshow', restore, { signal });
    const stopWatching = group.on('optimistic', () => saveEditsOfRemovedCards());
    return () => {
      listening.abort();
      stopWatching();
      leave();
    };
  }, [group]);
}

/** Whether a key belongs to an input method. Safari ends the composition before it reports the confirming Enter. */
export const isComposing = ({ nativeEvent }: KeyboardEvent) => nativeEvent.isComposing || nativeEvent.keyCode === 229;
