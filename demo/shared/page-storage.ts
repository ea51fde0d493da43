/** Web Storage for the demo's pages. Where it is blocked or full, a value lasts until the page closes. */
export type PageStorage = Pick<Storage, 'getItem' | 'setItem'>;

function withFallback(area: 'localStorage' | 'sessionStorage'): PageStorage {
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
  };
}

export const browserStorage: PageStorage = withFallback('localStorage');
export const tabStorage: PageStorage = withFallback('sessionStorage');
