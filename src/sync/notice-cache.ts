/** Reuses the notices of a long list, because the status is computed again at every keystroke. */
import type { SyncNotice } from './types.ts';

/** How many notices of one kind the default view shows at first. A longer list gets a summary. */
export const shortListLength = 5;

export function isSameNotice(one: SyncNotice | undefined, other: SyncNotice | undefined): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}

interface Built<Item> {
  readonly items: readonly Item[];
  readonly revision: unknown;
  /** The first few notices of each kind, with their items. */
  readonly first: readonly (readonly [Item, SyncNotice])[];
  readonly notices: readonly SyncNotice[];
}

/**
 * The identity of the options does not tell when the wording changes: a component passes new ones at each render, and a
 * text function can read the current language. So the first notices are always built again. If one differs, all are.
 */
export class NoticeCache<Item extends object> {
  readonly #build: (item: Item) => SyncNotice | undefined;
  /** A list can grow by one item at a time, which must not build the others again. */
  #byItem = new WeakMap<Item, SyncNotice>();
  #last: Built<Item> | undefined;

  constructor(build: (item: Item) => SyncNotice | undefined) {
    this.#build = build;
  }

  /** @param items an immutable list of immutable items. `revision` stands for whatever else the notices depend on. */
  of(items: readonly Item[], revision?: unknown): readonly SyncNotice[] {
    const last = this.#last;
    const isValid = last !== undefined && last.revision === revision && this.#hasSameWording(last);
    if (isValid && last.items === items) return last.notices;
    if (!isValid) this.#byItem = new WeakMap();
    const notices: SyncNotice[] = [];
    const first: [Item, SyncNotice][] = [];
    const counts = new Map<string, number>();
    for (const item of items) {
      const notice = this.#byItem.get(item) ?? this.#build(item);
      if (notice === undefined) continue;
      this.#byItem.set(item, notice);
      const count = counts.get(notice.kind) ?? 0;
      counts.set(notice.kind, count + 1);
      if (count < shortListLength) first.push([item, notice]);
      notices.push(notice);
    }
    this.#last = { items, revision, first, notices };
    return notices;
  }

  #hasSameWording({ first }: Built<Item>): boolean {
    return first.every(([item, notice]) => isSameNotice(this.#build(item), notice));
  }
}
