/**
 * Imports the refused cards and waiting changes that the starter of Flotilla 0.8.0 keeps in `localStorage`. Each key
 * there is `NAME TIME UUID` or just `NAME`, and holds a JSON array of items of any board. A row's id derives from its
 * item, so an import can be repeated, and an item is deleted only when its row is on disk or has been taken.
 */
import { RaftError } from '../errors.ts';
import type { KeptRow } from '../storage/kept-table.ts';
import type { SyncContext } from './context.ts';
import type { KeptList } from './kept-list.ts';
import { checksumOf, payloadOf, storedError } from './kept-rows.ts';

const keyPattern = /^(?:refused cards|waiting changes)(?: (\d+) |$)/;

interface Item {
  readonly board: string;
  readonly text: string;
  readonly reason?: unknown;
  readonly version?: unknown;
  readonly command?: unknown;
}

const idOf = (key: string, item: Item): string => `starter.${key}.${checksumOf(JSON.stringify(item))}`;

export class StarterImport {
  readonly #context: SyncContext;
  readonly #list: KeptList;
  /** The rows of this group's items, as of the last scan. */
  #found: readonly KeptRow[] = [];

  constructor(context: SyncContext, list: KeptList) {
    this.#context = context;
    this.#list = list;
    this.#scan();
    context.environment.listen((event) => {
      if (event.kind !== 'storage' || !keyPattern.test(event.key)) return;
      this.#scan();
      context.changed();
    }, context.signal);
  }

  /** The rows that the list lacks. */
  get missing(): readonly KeptRow[] {
    return this.#found.filter(({ id }) => !this.#list.knows(id));
  }

  get isDue(): boolean {
    return this.missing.length > 0 || this.#found.some(({ id }) => this.#isImported(id));
  }

  #isImported(id: string): boolean {
    return this.#list.isOnDisk(id) || this.#list.isTaken(id);
  }

  /** Imports the items, under the list's lock. */
  async run(): Promise<void> {
    if (!this.isDue) return;
    const { localStorage } = this.#context.environment;
    this.#scan();
    await this.#list.put(this.missing);
    for (const key of this.#keys()) {
      const items = this.#read(key);
      const left = items.filter((item) => !this.#isOwn(item) || !this.#isImported(idOf(key, item)));
      if (left.length === items.length) continue;
      if (left.length === 0) localStorage.delete(key);
      else localStorage.set(key, JSON.stringify(left));
    }
    this.#found = this.#found.filter(({ id }) => !this.#isImported(id));
  }

  #scan(): void {
    this.#found = this.#keys().flatMap((key) =>
      this.#read(key).flatMap((item, position) => (this.#isOwn(item) ? [this.#rowOf(key, item, position)] : [])),
    );
  }

  #keys(): readonly string[] {
    return this.#context.environment.localStorage.keys().filter((key) => keyPattern.test(key));
  }

  #read(key: string): readonly unknown[] {
    try {
      const items: unknown = JSON.parse(this.#context.environment.localStorage.get(key) ?? '[]');
      return Array.isArray(items) ? items : [];
    } catch {
      return [];
    }
  }

  #isOwn(item: unknown): item is Item {
    const { board, text } = (item ?? {}) as Partial<Item>;
    return board === this.#context.group.id && typeof text === 'string';
  }

  #rowOf(key: string, item: Item, position: number): KeptRow {
    const { text, reason, version, command } = item;
    const time = Number(keyPattern.exec(key)?.[1] ?? 0) + position;
    const row = { id: idOf(key, item), time, ...this.#context.host.erasures.stamp() };
    if (typeof version === 'string' || typeof version === 'number') {
      return { ...row, payload: payloadOf(this.#context, command), review: { fate: 'waiting', text, awaits: version } };
    }
    const error = new RaftError('REJECTED', typeof reason === 'string' ? reason : '');
    return { ...row, error: storedError(error), review: { fate: 'failed', text } };
  }
}
