/** Data that is not shared with other users. It is kept in `localStorage`, or in memory if that is unavailable. */
import { useSyncExternalStore } from 'react';

function inMemory<Value>(initial: Value) {
  const changed = new EventTarget();
  let value = initial;
  const get = () => value;
  function set(next: Value) {
    value = next;
    changed.dispatchEvent(new Event('change'));
  }
  function subscribe(listener: () => void) {
    changed.addEventListener('change', listener);
    return () => changed.removeEventListener('change', listener);
  }
  // React Compiler recognizes a hook by its name, and would cache the call of any other function.
  return { get, set, useValue: () => useSyncExternalStore(subscribe, get) };
}

/** Runs an action on a storage, which can be full or blocked. Returns undefined if it fails. */
export function attempt<Value>(action: () => Value) {
  try {
    return action();
  } catch (error) {
    console.warn('some data will not survive a reload', error);
    return undefined;
  }
}

/** The values that `localStorage` has refused. They end with this page. */
const unstored = new Map<string, unknown>();

export const readLocal = <Value>(key: string) =>
  (unstored.get(key) ?? attempt(() => JSON.parse(localStorage.getItem(key) ?? 'null'))) as Value | null | undefined;

export function writeLocal(key: string, value: unknown) {
  unstored.set(key, value);
  attempt(() => {
    localStorage.setItem(key, JSON.stringify(value));
    unstored.delete(key);
  });
}

export function removeLocal(key: string) {
  unstored.delete(key);
  attempt(() => localStorage.removeItem(key));
}

export function localKeys(prefix: string) {
  const keys = new Set([...(attempt(() => Object.keys(localStorage)) ?? []), ...unstored.keys()]);
  return [...keys].filter((key) => key.startsWith(prefix));
}

/** Returns the `text` of each draft or change that a reload would lose. */
export const unstoredTexts = () =>
  [...unstored.values()].flat().flatMap((item) => (item as { text?: string }).text ?? []);

export function localValue<Value>(key: string, initial: Value) {
  const load = () => readLocal<Value>(key) ?? initial;
  const { get, set: show, useValue } = inMemory(load());
  function set(next: Value) {
    show(next);
    writeLocal(key, next);
  }
  addEventListener('storage', (event) => event.key === key && show(load())); // another tab has changed it
  return { get, set, useValue };
}

/** A list to which several tabs can add at once. Each addition has its own key, or one would overwrite the other. */
export function localList<Item>(name: string) {
  const parts = new Map<string, Item[]>();
  const { set: show, useValue } = inMemory<Item[]>([]);
  function remember(key: string, part: Item[]) {
    if (part.length > 0) parts.set(key, part);
    else parts.delete(key);
    show([...parts.values()].flat());
  }
  function store(key: string, part: Item[]) {
    remember(key, part);
    if (part.length > 0) writeLocal(key, part);
    else removeLocal(key);
  }
  function remove(matches: (item: Item) => boolean) {
    for (const [key, part] of parts) {
      if (part.some(matches))
        store(
          key,
          part.filter((item) => !matches(item)),
        );
    }
  }
  const load = (key: string) => remember(key, readLocal<Item[]>(key) ?? []);
  localKeys(name).toSorted().forEach(load);
  addEventListener('storage', ({ key }) => key?.startsWith(name) && load(key));
  return { add: (item: Item) => store(`${name} ${Date.now()} ${crypto.randomUUID()}`, [item]), remove, useValue };
}
