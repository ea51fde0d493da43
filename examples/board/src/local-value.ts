import { useSyncExternalStore } from 'react';

/** A value that is not shared with other users. It is kept in `localStorage`, or in memory if that is unavailable. */
export function localValue<Value>(key: string, initial: Value) {
  const changed = new EventTarget();
  let value = initial;
  function load() {
    try {
      value = JSON.parse(localStorage.getItem(key) ?? 'null') ?? initial;
    } catch {
      value = initial;
    }
    changed.dispatchEvent(new Event('change'));
  }
  function set(next: Value) {
    value = next;
    changed.dispatchEvent(new Event('change'));
    try {
      localStorage.setItem(key, JSON.stringify(next));
    } catch (error) {
      console.warn(`${key} will not survive a reload`, error);
    }
  }
  function subscribe(listener: () => void) {
    changed.addEventListener('change', listener);
    return () => changed.removeEventListener('change', listener);
  }
  load();
  addEventListener('storage', (event) => event.key === key && load()); // another tab has changed it
  const get = () => value;
  // React Compiler recognizes a hook by its name, and would cache the call of any other function.
  return { get, set, useValue: () => useSyncExternalStore(subscribe, get) };
}
