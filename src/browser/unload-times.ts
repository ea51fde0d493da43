/** Keeps `IdleTime` in `localStorage`, whose writes complete while a page unloads. Those of IndexedDB can be lost. */
import type { UnloadTimes } from '../host/platform.ts';
import type { GroupId } from '../ids.ts';
import type { IdleTime } from '../storage/database.ts';

const key = 'flotilla.idle-times';
/** An older group still has the last periodic value in its store. */
const maxGroups = 100;

type Item = readonly [GroupId, IdleTime];

function readAll(): readonly Item[] {
  try {
    const items = JSON.parse(localStorage.getItem(key) ?? '[]') as Item[];
    return items.filter(([, { elapsedMs }]) => Number.isSafeInteger(elapsedMs));
  } catch {
    // `localStorage` is blocked or missing, or other code has overwritten the item.
    return [];
  }
}

function writeAll(items: readonly Item[]): boolean {
  try {
    if (items.length === 0) localStorage.removeItem(key);
    else localStorage.setItem(key, JSON.stringify(items.slice(-maxGroups)));
    return true;
  } catch {
    return false;
  }
}

const allExcept = (group: GroupId): readonly Item[] => readAll().filter(([id]) => id !== group);

export const unloadTimes: UnloadTimes = {
  get: (group) => readAll().find(([id]) => id === group)?.[1],
  set(group, time) {
    const known = unloadTimes.get(group);
    if (known?.lastTime === time.lastTime && known.index >= time.index && known.elapsedMs > time.elapsedMs) return true;
    return writeAll([...allExcept(group), [group, time]]);
  },
  delete: (group) => void writeAll(allExcept(group)),
};
