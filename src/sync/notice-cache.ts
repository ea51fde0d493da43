/** Reuses the notices of a long list, because the status is computed again at every keystroke. */
import { sharedPrefix } from '../shared-prefix.ts';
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
  /** The indexes of the items that have a notice. */
  readonly indexes: readonly number[];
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
    const indexes: number[] = [];
    // Of the items that have kept their places, those without a notice are skipped.
    const unchanged = isValid ? sharedPrefix(last.items, items) : 0;
    const earlier = last?.indexes.filter((index) => index < unchanged) ?? [];
    for (const index of earlier.concat(items.slice(unchanged).map((_, i) => unchanged + i))) {
      const item = items[index];
      const notice = item && (this.#byItem.get(item) ?? this.#build(item));
      if (item === undefined || notice === undefined) continue;
      indexes.push(index);
      this.#byItem.set(item, notice);
      const count = counts.get(notice.kind) ?? 0;
      counts.set(notice.kind, count + 1);
      if (count < shortListLength) first.push([item, notice]);
      notices.push(notice);
    }
    this.#last = { items, revision, first, indexes, notices };
    return notices;
  }

  #hasSameWording({ first }: Built<Item>): boolean {
    return first.every(([item, notice]) => isSameNotice(this.#build(item), notice));
  }
}
