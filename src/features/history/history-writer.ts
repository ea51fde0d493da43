/**
 * Changes a group's stored history. The group works without it, so a failure is only a warning.
 *
 * Every tab with the option has a writer, and none of them is in charge (K22). A writer reads the history, and derives
 * its change from what it has read. The write fails if another tab has written meanwhile, and is then derived again.
 * So that one tab encodes a state and not all, a writer first stores a claim, for which the others wait one pause.
 * A claim only saves work: it excludes nobody, so its tab may crash or freeze.
 */
import { warnOnce } from '../../group/ignored-options.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import { reasonOf } from '../../machine/log/committed-command.ts';
import { SerialQueue } from '../../queue.ts';
import type { HistoryChange, HistoryHead, HistoryRecord, HistoryStore } from '../../storage/history-store.ts';
import type { DeletionGuard, HistoryView } from './deletion-guard.ts';
import { maxWaitMs, minPauseMs, pauseMsFor } from './pauses.ts';
import { findByContent, findByPosition, insert, isBeforeDamage, placeOf, withoutRepeats } from './placement.ts';
import { compressState, type EncodedState, encodeState } from './state-codec.ts';
import type { SeenState } from './state-watch.ts';
import { isExpired, maxStoredBytes, thin } from './thinning.ts';

/** A state that this tab has selected, and has yet to store or to find stored. */
interface PendingState {
  readonly state: SeenState;
  /** Whether it was selected only because the group has not paused for a minute. Each tab counts its own minutes. */
  readonly isRoutine: boolean;
  /** Whether the group's state replaces it. Another tab may have stored a different state for its position. */
  readonly isGivenUp?: true;
  /** Whether it has been newer than all records. It then keeps its place if a later state is stored first. */
  wasNewest: boolean;
  encoded?: EncodedState;
  data?: Uint8Array;
}

/** The result of one attempt to store a state. `again` starts the next attempt at once, and `later` after a pause. */
type Progress = 'done' | 'again' | 'later';

type RecordChange = Pick<HistoryChange, 'remove' | 'put'>;

const noChange: RecordChange = { remove: [], put: [] };

/** Returns the change that turns `before` into `after`. `data` belongs to the one record that `before` lacks. */
function changeBetween(
  before: readonly HistoryRecord[],
  after: readonly HistoryRecord[],
  data?: Uint8Array,
): RecordChange {
  const has = (records: readonly HistoryRecord[], { at }: HistoryRecord): boolean =>
    records.some((each) => each.at === at);
  const changed = after.filter((record) => !before.includes(record));
  return {
    remove: before.filter((record) => !has(after, record)),
    put: changed.map((record) => ({ record, data: has(before, record) ? undefined : data })),
  };
}

export class HistoryWriter {
  readonly #context: FeatureContext;
  readonly #store: HistoryStore;
  readonly #guard: DeletionGuard;
  readonly #queue = new SerialQueue();
  readonly #warned = new Set<string>();
  readonly #openedAt: number;
  /** Oldest first. */
  readonly #pending: PendingState[] = [];
  /** The last state that this tab has stored or found stored, with the `at` of its record. */
  #matched: { readonly state: SeenState; readonly at: number } | null = null;
  /** The newest record before this page's first write, or null if there was none. Undefined until that is known. */
  #inherited: HistoryRecord | null | undefined;
  #cancelRetry: (() => void) | undefined;

  constructor(context: FeatureContext, store: HistoryStore, guard: DeletionGuard) {
    this.#context = context;
    this.#store = store;
    this.#guard = guard;
    this.#openedAt = this.#now;
  }

  get #now(): number {
    return Math.floor(this.#context.platform.clock.wallTime());
  }

  /** A sign-out deletes the group once it has stopped, so nothing may be written after that. */
  readonly #isOpen = (): boolean => !this.#context.replicas.isStopped();

  /** Returns the records after all queued changes, oldest first. Omits those that only wait for their deletion. */
  list(): Promise<HistoryRecord[]> {
    return this.#queue.run(async () => {
      if (this.#guard.isGone(await this.#store.head())) return [];
      return withoutRepeats(this.#unexpired(await this.#store.list()));
    });
  }

  #unexpired(stored: readonly HistoryRecord[]): HistoryRecord[] {
    const records = stored.filter((record) => !this.#guard.isErased(record) && !isExpired(record, this.#now));
    return records.sort((one, other) => one.at - other.at);
  }

  clear(): Promise<void> {
    return this.#queue.run(async () => {
      const at = this.#now;
      const position = await this.#guard.positionOfBrowser(await this.#store.list());
      const announce = async (): Promise<boolean> => {
        while (!(await this.#write(await this.#store.head(), noChange, { cleared: { at, position } })));
        return true;
      };
      // The head comes first, so that the writes that other tabs have prepared fail. A full disk may refuse it.
      const isAnnounced = await announce().catch(() => false);
      await this.#store.clear(at);
      if (!isAnnounced) await announce().catch(() => false);
    });
  }

  /** Deletes the states that have expired or been erased. */
  tidy(): void {
    this.#run(() => this.#read());
  }

  /** Protects the last state from before this page, whose replay has reached another state. */
  markReplay(): void {
    this.#mark(({ at }) => at === this.#inherited?.at);
  }

  /** Protects the last state from before a wall-clock time, at which some tab's state was replaced. */
  markBefore(time: number): void {
    this.#mark(({ at }) => at < time);
  }

  #mark(matches: (record: HistoryRecord) => boolean): void {
    this.#run(async () => {
      for (;;) {
        const { head, records } = await this.#read();
        const before = records.findLast(matches);
        if (before === undefined || before.isBeforeReplay === true) return;
        if (await this.#write(head, { remove: [], put: [{ record: { ...before, isBeforeReplay: true } }] })) return;
      }
    });
  }

  /** Stores and protects a state that is about to be replaced. Resolves after one attempt, and never rejects. */
  protect(state: SeenState): Promise<void> {
    this.#pending.push({ state, isRoutine: false, isGivenUp: true, wasNewest: false });
    this.stopWaiting();
    return this.#queue.run(() => Promise.resolve());
  }

  /** Stores states, oldest first, unless another tab does. `isBusy` says that the group has not paused. */
  add(states: readonly SeenState[], isBusy: boolean): void {
    const isRoutine = isBusy && states.length === 1;
    for (const state of states) {
      if (this.#pending.some((pending) => pending.state === state && !pending.isRoutine)) continue;
      this.#pending.push({ state, isRoutine, wasNewest: false });
    }
    this.#run(() => this.#storePending(true));
  }

  /** Stores the pending states without waiting for the claim of another tab. */
  stopWaiting(): void {
    this.#run(() => this.#storePending(false));
  }

  close(): void {
    this.#cancelRetry?.();
    this.#pending.length = 0;
  }

  #run(step: () => Promise<unknown>): void {
    this.#queue.run(async () => this.#isOpen() && step()).catch((error: unknown) => this.#warn(error));
  }

  #warn(error: unknown): void {
    if (this.#isOpen()) warnOnce(this.#warned, `the history could not keep a state: ${reasonOf(error)}`);
  }

  #retryLater(): void {
    this.#cancelRetry?.();
    if (!this.#isOpen()) return;
    this.#cancelRetry = this.#context.platform.clock.after(pauseMsFor(this.#pending[0]?.state.bytes ?? 0), () =>
      this.#run(() => this.#storePending(true)),
    );
  }

  /** Reads the history, and tidies it first if necessary. */
  async #read(): Promise<HistoryView> {
    // The head is read first, so that a write between the two reads makes the next write fail.
    const head = await this.#store.head();
    if (this.#guard.isGone(head)) throw new Error('another tab has deleted the group: reload this page');
    const stored = await this.#store.list();
    const records = this.#unexpired(stored);
    if (this.#inherited === undefined) this.#inherited = records.at(-1) ?? null;
    const remove = stored.filter((record) => !records.includes(record));
    // A transaction that only deletes also succeeds on a full disk.
    if (remove.length > 0) await this.#store.write({ remove, put: [] }, this.#isOpen);
    return { head, records };
  }

  /** Writes a change with the successor of `head`. Returns false if another tab has written since `head` was read. */
  #write(
    head: HistoryHead | null,
    change: RecordChange,
    fields: Pick<HistoryHead, 'claim' | 'cleared'> = {},
    mayWrite = this.#isOpen,
  ): Promise<boolean> {
    const { revision = 0, epoch, ...others } = head ?? {};
    const newEpoch = epoch === undefined ? this.#context.tab : undefined;
    return this.#store.write({ ...change, head: { ...others, ...fields, revision: revision + 1 }, newEpoch }, mayWrite);
  }

  async #storePending(mayWait: boolean): Promise<void> {
    for (let [next] = this.#pending; next !== undefined; [next] = this.#pending) {
      const progress = await this.#attempt(next, mayWait).catch((error: unknown): Progress => {
        this.#warn(error);
        return 'done';
      });
      if (progress === 'later') break;
      if (progress === 'done') this.#pending.shift();
    }
    if (this.#pending.length > 0) this.#retryLater();
  }

  async #attempt(pending: PendingState, mayWait: boolean): Promise<Progress> {
    const { state, encoded, data, isGivenUp = false } = pending;
    const mark = isGivenUp ? { isBeforeReplay: true } : {};
    const view = await this.#read();
    const { head, records } = view;
    for (const each of this.#pending) each.wasNewest ||= placeOf(records, each.state, this.#now) === records.length;
    const place = placeOf(records, state, this.#now);
    if (!isGivenUp && (this.#isStored(records, state) || !this.#isWanted(records, place, pending))) return 'done';
    if (await this.#guard.isDeleted(state, head)) return 'done';
    if (await this.#guard.mayMissErasure(view)) {
      if (this.#context.replicas.visible.member.refusal === null) return 'later';
      throw new Error('this page has halted, and cannot tell whether the state has been erased');
    }
    if (encoded === undefined && mayWait) {
      if (this.#isClaimed(head, state)) return 'later';
      const claim = { tab: this.#context.tab, at: this.#now };
      if (!(await this.#write(head, noChange, { claim }))) return 'again';
    }

    pending.encoded ??= await encodeState(state.instance.snapshot(), this.#store);
    const { checksum, bytes } = pending.encoded;
    const { at, erasedAt, recoveries, version, form, position } = state;
    const twin = findByContent(records, place, { checksum, version }, this.#openedAt);
    if (twin === undefined) pending.data ??= await compressState(pending.encoded, this.#store);
    // That took a while, so the history is read again.
    if (pending.encoded !== encoded || pending.data !== data) return 'again';

    if (twin !== undefined) {
      // With the position, the other tabs recognize the state without encoding it.
      const isLocated = twin === records[place] && twin.position !== undefined;
      const put = isLocated && !isGivenUp ? [] : [{ record: { ...twin, ...mark, ...(!isLocated && { position }) } }];
      return this.#commit(head, { remove: [], put }, state, twin.at);
    }
    const sizes = { bytes: state.bytes || bytes, storedBytes: data?.length ?? 0 };
    const record = { at, erasedAt, recoveries, version, form, position, checksum, ...sizes, ...mark };
    const inserted = insert(records, place, record);
    if (inserted === null) return 'done';
    const kept = thin(inserted.records);
    const progress = await this.#commit(head, changeBetween(records, kept, data), state, inserted.at);
    if (progress === 'done' && place === records.length && kept.at(-1)?.at !== inserted.at)
      throw new RangeError(`it does not fit into the history's ${maxStoredBytes} bytes`);
    return progress;
  }

  #isStored(records: readonly HistoryRecord[], state: SeenState): boolean {
    const matched = this.#matched;
    if (matched?.state === state && records.some(({ at }) => at === matched.at)) return true;
    const record = findByPosition(records, state);
    // One position has two states after a replay that differs, or an edit in development mode. The content is therefore
    // compared for the first state of a page, and for a second one at the same position.
    if (record === undefined || matched === null || matched.at === record.at) return false;
    this.#matched = { state, at: record.at };
    return true;
  }

  #isWanted(records: readonly HistoryRecord[], place: number, { state, isRoutine, wasNewest }: PendingState): boolean {
    const newest = records.at(-1);
    if (state.isReplayed && (newest === undefined || newest.version > state.version)) return false;
    const ageMs = this.#now - (newest?.at ?? -Infinity);
    if (isRoutine && ageMs >= 0 && ageMs < maxWaitMs - minPauseMs) return false;
    const next = records[place];
    // A tab that lags has selected other states than the tab that was there at the time.
    return next === undefined || wasNewest || isBeforeDamage(state, next);
  }

  #isClaimed(head: HistoryHead | null, { bytes }: SeenState): boolean {
    if (head?.claim === undefined || head.claim.tab === this.#context.tab) return false;
    // A claim from the future only shows that the clock has gone back.
    const ageMs = this.#now - head.claim.at;
    return ageMs >= 0 && ageMs < pauseMsFor(bytes);
  }

  /** Writes the change that stores `state` under `at`, and ends the claim. */
  async #commit(head: HistoryHead | null, change: RecordChange, state: SeenState, at: number): Promise<Progress> {
    const mayWrite = (): boolean => this.#isOpen() && !this.#guard.isErased(state);
    if (!(await this.#write(head, change, { claim: undefined }, mayWrite))) return 'again';
    this.#matched = { state, at };
    // Not every deletion writes a head, so the write can succeed even if one came first.
    const added = change.put.filter(({ data }) => data !== undefined).map(({ record }) => record);
    if (added.length > 0 && (await this.#guard.isDeleted(state, await this.#store.head())))
      await this.#store.write({ remove: added, put: [] }, () => true);
    return 'done';
  }
}
