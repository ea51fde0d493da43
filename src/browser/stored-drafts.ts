/** Lists a group's drafts in `localStorage` for an erasure, which must reach them also without `trackSync`. */
import type { Platform, StoredDraftItem } from '../host/platform.ts';
import type { ItemStamp } from '../storage/erasure-mark.ts';
import { draftPrefix, markKeyOf, type TextStorage } from './kept-text.ts';

function stampIn(json: string | null): ItemStamp | null {
  try {
    const { recoveries, index, text } = JSON.parse(json ?? '') as Record<string, unknown>;
    if (typeof text !== 'string') return null;
    return { ...(typeof recoveries === 'number' && { recoveries }), ...(typeof index === 'number' && { index }) };
  } catch {
    return null;
  }
}

export function storedDraftsIn(storage: Omit<TextStorage, 'set'>): NonNullable<Platform['storedDrafts']> {
  return (group) => {
    // Without the mark, such keys belong to the application's own code.
    if (storage.get(markKeyOf(storage, group)) === null) return [];
    return storage.keys().flatMap((key): StoredDraftItem[] => {
      const stamp = key.startsWith(draftPrefix(group)) ? stampIn(storage.get(key)) : null;
      return stamp === null ? [] : [{ stamp, delete: () => storage.delete(key) }];
    });
  };
}
