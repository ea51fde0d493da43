/** The lessons and tasks that were finished in this browser. If it refuses to store them, the page forgets them. */
export interface FinishedList {
  readonly read: () => ReadonlySet<string>;
  readonly add: (id: string) => void;
}

function storedUnder(key: string): FinishedList {
  const read = (): ReadonlySet<string> => {
    try {
      const stored: unknown = JSON.parse(localStorage.getItem(key) ?? '[]');
      return new Set(Array.isArray(stored) ? stored.filter((id) => typeof id === 'string') : []);
    } catch {
      return new Set();
    }
  };
  const add = (id: string): void => {
    try {
      localStorage.setItem(key, JSON.stringify([...new Set([...read(), id])]));
    } catch {
      // The storage is full, or closed to this page.
    }
  };
  return { read, add };
}

export const finishedTasks: FinishedList = storedUnder('flotilla tasks done');
export const finishedLessons: FinishedList = storedUnder('flotilla lessons done');
