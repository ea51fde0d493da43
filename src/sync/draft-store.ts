/**
 * Stores a group's drafts for `drafts.ts`, each under its own key in `localStorage`. They stay in the page's memory if
 * that fails, or if the application has chosen memory or its own storage.
 */
import { draftPrefix, trackedMarkPrefix } from '../browser/kept-text.ts';
import type { SyncContext } from './context.ts';
import type { DraftText } from './types.ts';

export interface StoredDraft extends DraftText {
  /** The applied index at the last keystroke. A later erasure deletes the draft. */
  readonly index: number;
}

export class DraftStore {
  readonly #context: SyncContext;
  readonly #prefix: string;
  readonly #usesDisk: boolean;
  /** Stands in for the index that the drafts of the 0.8.0 starter lack. */
  readonly #firstIndex: number;

  constructor(context: SyncContext) {
    this.#context = context;
    this.#prefix = draftPrefix(context.group.id);
    this.#usesDisk = context.host.table !== undefined;
    this.#firstIndex = context.host.appliedIndex();
    this.#mark();
  }

  /** Returns a draft's key, which is also the name of its lock. */
  keyOf(id: string): string {
    return this.#prefix + id;
  }

  ids(): string[] {
    const { environment, host } = this.#context;
    const keys = this.#usesDisk ? environment.localStorage.keys() : [];
    const onDisk = keys.filter((key) => key.startsWith(this.#prefix)).map((key) => key.slice(this.#prefix.length));
    return [...new Set([...host.memory.drafts.keys(), ...onDisk])];
  }

  read(id: string): StoredDraft | undefined {
    return this.#context.host.memory.drafts.get(id) ?? this.#readFromDisk(id);
  }

  /** Whether this tab has shown a draft, also before a reload. */
  isOwn(id: string): boolean {
    const { environment, host } = this.#context;
    return host.memory.drafts.has(id) || environment.sessionStorage.get(this.keyOf(id)) !== null;
  }

  markOwn(id: string): void {
    if (this.#usesDisk) this.#context.environment.sessionStorage.set(this.keyOf(id), '');
  }

  write(draft: StoredDraft): void {
    const { environment, group, host } = this.#context;
    const key = this.keyOf(draft.id);
    // After a rollback, the starter of 0.8.0 needs `board`.
    if (this.#mark() && environment.localStorage.set(key, JSON.stringify({ ...draft, board: group.id }))) {
      this.markOwn(draft.id);
      host.memory.drafts.delete(draft.id);
    } else {
      host.memory.drafts.set(draft.id, draft);
    }
  }

  moveToMemory(draft: StoredDraft): void {
    this.delete(draft.id);
    this.#context.host.memory.drafts.set(draft.id, draft);
  }

  delete(id: string): void {
    const { environment, host } = this.#context;
    host.memory.drafts.delete(id);
    environment.localStorage.delete(this.keyOf(id));
    environment.sessionStorage.delete(this.keyOf(id));
  }

  /** Sets the mark without which `eraseKeptText` would leave the drafts. Returns whether they may be on disk. */
  #mark(): boolean {
    if (!this.#usesDisk) return false;
    const { environment, group } = this.#context;
    const key = trackedMarkPrefix + group.id;
    if (environment.localStorage.get(key) !== null) return true;
    // A stopped group may have been deleted.
    return group.status().stopped === null && environment.localStorage.set(key, '');
  }

  #readFromDisk(id: string): StoredDraft | undefined {
    try {
      const json = this.#context.environment.localStorage.get(this.keyOf(id));
      const { field, text, was, index } = JSON.parse(json ?? '{}') as Record<string, unknown>;
      if (typeof field !== 'string' || typeof text !== 'string' || typeof was !== 'string') return undefined;
      return { id, field, text, was, index: typeof index === 'number' ? index : this.#firstIndex };
    } catch {
      // Other code has overwritten the item.
      return undefined;
    }
  }
}
