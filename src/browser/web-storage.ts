/** Web Storage that never throws, for pending invites and the ids of recent groups. */

type Area = 'localStorage' | 'sessionStorage';

/** Stores each value in the first of its areas that is neither blocked nor full, or else in memory. */
export class WebStorage {
  readonly #areas: readonly Area[];
  readonly #memory = new Map<string, string>();

  constructor(...areas: readonly Area[]) {
    this.#areas = areas;
  }

  keys(): readonly string[] {
    return [...this.#memory.keys(), ...this.#areas.flatMap((area) => attempt(area, Object.keys) ?? [])];
  }

  get(key: string): string | null {
    const stored = this.#areas.flatMap((area) => attempt(area, (storage) => storage.getItem(key)) ?? []);
    return this.#memory.get(key) ?? stored[0] ?? null;
  }

  /** Returns whether the value survives a reload. */
  set(key: string, value: string): boolean {
    this.delete(key);
    const isStored = this.#areas.some((area) => attempt(area, (storage) => storage.setItem(key, value)) !== null);
    if (!isStored) this.#memory.set(key, value);
    return isStored;
  }

  delete(key: string): void {
    this.#memory.delete(key);
    for (const area of this.#areas) attempt(area, (storage) => storage.removeItem(key));
  }
}

function attempt<Result>(area: Area, action: (storage: Storage) => Result): Result | null {
  try {
    return action(globalThis[area]);
  } catch {
    return null;
  }
}

export const tabStorage: WebStorage = /* @__PURE__ */ new WebStorage('sessionStorage');
export const originStorage: WebStorage = /* @__PURE__ */ new WebStorage('localStorage', 'sessionStorage');
