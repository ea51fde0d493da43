/**
 * Keeps drafts in `localStorage`, each under a key of its own. The tab that shows a draft holds a Web Lock on it, so no
 * other tab takes or overwrites it. The browser releases that lock when the tab closes or crashes.
 */
import { attempt, localKeys, readLocal, removeLocal, writeLocal } from './local-value.ts';

/** Text that is being typed into a field. `was` is what the field showed before. */
export type Draft = { id: string; board: string; field: string; text: string; was: string };

/** How long a page that is closing may need to release its locks. */
const closingMs = 2000;

const prefixOf = (board: string) => `draft ${board} `;
const keyOf = ({ board, id }: Draft) => prefixOf(board) + id;
const unlocks = new Map<string, () => void>();

/** Stores a draft that this tab has started or claimed. */
export function storeDraft(draft: Draft) {
  const key = keyOf(draft);
  if (!unlocks.has(key)) {
    const unlocked = hold(key);
    void navigator.locks.request(key, () => unlocked);
  }
  writeLocal(key, draft);
}

/** Marks a draft as this tab's, also across a reload. Resolves when the draft is released. */
function hold(key: string) {
  attempt(() => sessionStorage.setItem(key, ''));
  return new Promise<void>((unlock) => unlocks.set(key, unlock));
}

function release(key: string) {
  unlocks.get(key)?.();
  unlocks.delete(key);
}

function remove(key: string) {
  removeLocal(key);
  attempt(() => sessionStorage.removeItem(key));
  release(key);
}

export const deleteDraft = (draft: Draft) => remove(keyOf(draft));
export const deleteDrafts = (board: string) => localKeys(prefixOf(board)).forEach(remove);

/** Leaves this tab's drafts to the next tab that opens their board. */
export const releaseDrafts = () => [...unlocks.keys()].forEach(release);

/** Whether a `storage` event says that another tab has deleted a draft. */
export const isDeletionOf = (draft: Draft, { key, newValue }: StorageEvent) =>
  key === keyOf(draft) && newValue === null;

type Claim = {
  board: string;
  /** Whether to wait a moment for the drafts of another tab, which may be closing. */
  waits: boolean;
  wants: (draft: Draft) => boolean;
  take: (draft: Draft) => void;
};

/** Takes over the stored drafts that no tab shows, first those that this tab had before a reload. */
export async function claimDrafts(request: Claim) {
  const keys = localKeys(prefixOf(request.board)).filter((key) => !unlocks.has(key));
  const own = keys.filter((key) => attempt(() => key in sessionStorage));
  const others = keys.filter((key) => !own.includes(key));
  await Promise.all(own.map((key) => claim(key, { ...request, waits: true })));
  await Promise.all(others.map((key) => claim(key, request)));
}

async function claim(key: string, { waits, wants, take }: Claim) {
  function readWanted() {
    const draft = readLocal<Draft>(key);
    return draft && wants(draft) ? draft : null;
  }
  if (!readWanted()) return;
  const options = waits ? { signal: AbortSignal.timeout(closingMs) } : { ifAvailable: true };
  await new Promise((answered) => {
    function granted(lock: Lock | null) {
      answered(lock);
      const draft = lock && readWanted();
      if (!draft) return undefined;
      const unlocked = hold(key);
      take(draft);
      return unlocked;
    }
    navigator.locks.request(key, options, granted).catch(answered); // the wait has timed out
  });
}
