/** Web Storage for the demo's pages. Where it is blocked or full, a value lasts until the page closes. */
export type PageStorage = Pick<Storage, 'getItem' | 'setItem'>;
type RemovingStorage = PageStorage & Pick<Storage, 'removeItem'>;

function withFallback(area: 'localStorage' | 'sessionStorage'): RemovingStorage {
  const unsaved = new Map<string, string>();
  return {
    getItem(key) {
      try {
        return unsaved.get(key) ?? globalThis[area].getItem(key);
      } catch {
        return null;
      }
    },
    setItem(key, value) {
      try {
        globalThis[area].setItem(key, value);
        unsaved.delete(key);
      } catch {
        unsaved.set(key, value);
      }
    },
    removeItem(key) {
      unsaved.delete(key);
      try {
        globalThis[area].removeItem(key);
      } catch {
        // Blocked storage has nothing to remove.
      }
    },
  };
}

export const browserStorage: RemovingStorage = withFallback('localStorage');
export const tabStorage: PageStorage = withFallback('sessionStorage');
