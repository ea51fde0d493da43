/** Changes a group's stored history, one step at a time. The group works without it, so a failure is only a warning. */
import { warnOnce } from '../../group/ignored-options.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { reasonOf } from '../../machine/committed-command.ts';
import { SerialQueue } from '../../queue.ts';
import type { HistoryRecord, HistoryStore } from '../../storage/history-store.ts';
import { compressState, encodeState } from './state-codec.ts';
import type { SeenState } from './state-watch.ts';
import { append, isExpired, maxStoredBytes, thin } from './thinning.ts';

export class HistoryWriter {
  readonly #context: FeatureContext;
  readonly #store: HistoryStore;
  readonly #queue = new SerialQueue();
  readonly #warned = new Set<string>();
  /** The `at` under which each state was stored, so that it is not encoded again. */
  readonly #storedAt = new WeakMap<SeenState, number>();
  /** The newest record before this page's first write, or null if there was none. Undefined until that is known. */
  #inherited: HistoryRecord | null | undefined;

  constructor(context: FeatureContext, store: HistoryStore) {
    this.#context = context;
    this.#store = store;
  }

  get #now(): number {
    return Math.floor(this.#context.platform.clock.wallTime());
  }

  get #erasedAt(): number {
    return this.#context.replicas.visible.member.components.machine.erasedAt;
  }

  /** A sign-out deletes the group once it has stopped, so nothing may be written after that. */
  readonly #mayWrite = (): boolean => !this.#context.replicas.isStopped() && this.#context.replicas.isPrimary();

  /** Returns the records after all queued changes, oldest first. Omits those that only wait for their deletion. */
  list(): Promise<HistoryRecord[]> {
    return this.#queue.run(async () => this.#unexpired(await this.#store.list()));
  }

  #unexpired(stored: readonly HistoryRecord[]): HistoryRecord[] {
    // A halted page may not have reached the erasure after which the states were kept.
    const records = stored.filter((record) => record.erasedAt >= this.#erasedAt && !isExpired(record, this.#now));
    return records.sort((one, other) => one.at - other.at);
  }

  clear(): Promise<void> {
    return this.#queue.run(() => this.#store.clear(this.#now));
  }

  expire(): void {
    this.#change(() => Promise.resolve());
  }

  /** Protects the last state from before this page, whose replay has reached another state. */
  markReplay(): void {
    this.#change(async (records) => {
      const before = records.find(({ at }) => at === this.#inherited?.at);
      if (before === undefined) return;
      await this.#store.write({ remove: [], put: [{ record: { ...before, isBeforeReplay: true } }] }, this.#mayWrite);
    });
  }

  add(state: SeenState): void {
    this.#change((records) => this.#add(records, state));
  }

  /** Queues a step, which receives the records that have not expired. Does nothing in a secondary tab. */
  #change(step: (records: readonly HistoryRecord[]) => Promise<void>): void {
    const change = async (): Promise<void> => {
      if (!this.#mayWrite()) return;
      const stored = await this.#store.list();
      const records = this.#unexpired(stored);
      if (this.#inherited === undefined) this.#inherited = records.at(-1) ?? null;
      const remove = stored.filter((record) => !records.includes(record));
      // A transaction that only deletes also succeeds on a full disk.
      if (remove.length > 0) await this.#store.write({ remove, put: [] }, this.#mayWrite);
      await step(records);
    };
    this.#queue.run(change).catch((error: unknown) => {
      if (this.#mayWrite()) warnOnce(this.#warned, `the history could not keep a state: ${reasonOf(error)}`);
    });
  }

  async #add(records: readonly HistoryRecord[], state: SeenState): Promise<void> {
    const store = this.#store;
    const { erasedAt, version, form } = state;
    const newest = records.at(-1);
    if (records.some(({ at }) => at === this.#storedAt.get(state))) return;
    if (state.isReplayed && (newest === undefined || newest.version > version)) return;
    if (state.isSecondary && state.at < Math.max(this.#inherited?.at ?? 0, await store.clearedAt())) return;

    const encoded = await encodeState(state.instance.snapshot(), store);
    const { checksum } = encoded;
    if (newest?.checksum === checksum && newest.version === version && newest.replacedAt === undefined) {
      this.#storedAt.set(state, newest.at);
      return;
    }
    const data = await compressState(encoded, store);
    // The clock may have gone back.
    const at = Math.max(state.at, (newest?.at ?? 0) + 1);
    const bytes = state.bytes || encoded.bytes;
    const kept = thin(append(records, { at, erasedAt, version, form, bytes, checksum, storedBytes: data.length }));
    const remove = records.filter((record) => !kept.some((other) => other.at === record.at));
    const changed = kept.filter((record) => !records.includes(record));
    const put = changed.map((record) => ({ record, data: record.at === at ? data : undefined }));

    // A state that was already replaced when a tab cleared the history must not come back from memory.
    if (state.replacedAt !== null && state.replacedAt <= (await store.clearedAt())) return;
    await store.write({ remove, put }, () => this.#mayWrite() && erasedAt === this.#erasedAt);
    if (kept.at(-1)?.at !== at) throw new RangeError(`it does not fit into the history's ${maxStoredBytes} bytes`);
    this.#storedAt.set(state, at);
  }
}
