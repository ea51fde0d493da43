/** Lists a group's drafts in `localStorage` for the deletions, which must reach them also without `trackSync`. */
import type { StoredDraftItem, StoredDrafts } from '../host/platform.ts';
import type { GroupId } from '../ids.ts';
import { isBefore, type ItemStamp } from '../storage/erasure-mark.ts';
import { draftPrefix, markKeyOf, readCutoff, readObject, type TextStorage, writeCutoff } from './kept-text.ts';

function stampIn(json: string | null): ItemStamp | null {
  try {
    const { recoveries, index, text } = JSON.parse(json ?? '') as Record<string, unknown>;
    if (typeof text !== 'string') return null;
    return { ...(typeof recoveries === 'number' && { recoveries }), ...(typeof index === 'number' && { index }) };
  } catch {
    return null;
  }
}

/** Returns whether a draft has input. One whose text is that of its field again has none. */
function isTyped({ text, was, form }: Record<string, unknown>): boolean {
  return typeof text === 'string' && (form !== undefined || text !== was);
}

export function storedDraftsIn(storage: TextStorage): StoredDrafts {
  // Without the mark, the keys of drafts belong to the application's own code.
  const isTracked = (group: GroupId): boolean => storage.get(markKeyOf(storage, group)) !== null;
  return {
    list(group) {
      if (!isTracked(group)) return [];
      return storage.keys().flatMap((key): StoredDraftItem[] => {
        const stamp = key.startsWith(draftPrefix(group)) ? stampIn(storage.get(key)) : null;
        return stamp === null ? [] : [{ stamp, delete: () => storage.delete(key) }];
      });
    },
    hasInput(group) {
      const keys = isTracked(group) ? storage.keys() : [];
      return keys.some((key) => key.startsWith(draftPrefix(group)) && isTyped(readObject(storage, key)));
    },
    noteCutoff(group, cutoff) {
      if (isTracked(group) && isBefore(readCutoff(storage, group), cutoff)) writeCutoff(storage, group, cutoff);
    },
  };
}
