/** Finds the unsaved work that a page keeps outside the outboxes, before a deletion would lose it. */
import type { GroupId } from '../ids.ts';
import type { Database } from '../storage/database.ts';
import { hasKeptChanges } from '../storage/kept-table-of.ts';
import { textStorage } from './kept-text.ts';
import { storedDraftsIn } from './stored-drafts.ts';

/** Returns whether a group has a draft or a kept change, of any user of this browser. */
export async function hasKeptWork(database: Database, group: GroupId): Promise<boolean> {
  return storedDraftsIn(textStorage(() => localStorage)).hasInput(group) || hasKeptChanges(database, group);
}
