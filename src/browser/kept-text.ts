/** Deletes the text that `trackSync` keeps outside a group's database, when the group is deleted. */
import type { GroupId } from '../ids.ts';

/** With a group's id, the key in `localStorage` which says that the group is tracked. */
export const trackedMarkPrefix = 'flotilla.kept.';

/** The start of the keys of a group's drafts. The starter of 0.8.0 has the same keys. */
export const draftPrefix = (group: GroupId): string => `draft ${group} `;

/** Each erases a group's text from this page's memory. */
export const memoryErasers: Set<(group: GroupId) => void> = /* @__PURE__ */ new Set();

/** Removes a group's items from a list that the starter of 0.8.0 has stored. */
function eraseStarterItems(key: string, group: GroupId): void {
  try {
    const items = JSON.parse(localStorage.getItem(key) ?? '') as { readonly board: unknown }[];
    const others = items.filter(({ board }) => board !== group);
    if (others.length === 0) localStorage.removeItem(key);
    else localStorage.setItem(key, JSON.stringify(others));
  } catch {
    // The item is no such list.
  }
}

export function eraseKeptText(group: GroupId): void {
  for (const erase of memoryErasers) erase(group);
  try {
    // Without the mark, such keys belong to the application's own code.
    if (localStorage.getItem(trackedMarkPrefix + group) === null) return;
    for (const key of Object.keys(localStorage)) {
      if (key.startsWith(draftPrefix(group))) localStorage.removeItem(key);
      else if (/^(refused cards|waiting changes)/.test(key)) eraseStarterItems(key, group);
    }
    localStorage.removeItem(trackedMarkPrefix + group);
  } catch {
    // `localStorage` is blocked or missing.
  }
}
