/** Implements the `history` option: decides when the states of a group are stored, and provides `group.history`. */
import { integerInRange, object } from '../../arguments.ts';
import { RaftError } from '../../errors.ts';
import { type GroupHistory, type HistoryEntry, unsupportedHistory } from '../../group/history.ts';
import { warnOnce } from '../../group/ignored-options.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { AnyReplica, GroupFeature } from '../../host/feature.ts';
import type { Generation } from '../../identity/group-generation.ts';
import type { HistoryRecord, HistoryStore } from '../../storage/history-store.ts';
import { IndexedDbHistory } from '../../storage/indexeddb/indexeddb-history.ts';
import { DeletionGuard } from './deletion-guard.ts';
import { readMigrated, readRaw } from './history-reader.ts';
import { HistoryWriter } from './history-writer.ts';
import { LogPositions } from './log-position.ts';
import { maxWaitMs, minPauseMs, pauseMsFor } from './pauses.ts';
import { decodeState } from './state-codec.ts';
import { type SeenState, StateWatch } from './state-watch.ts';

const expiryIntervalMs = 60 * 60 * 1000;

type EntryId = Pick<HistoryEntry, 'at'>;

const validateEntry = object<EntryId>({ at: integerInRange(0) }, 'at');

const entryOf = ({ at, form, bytes, lostBytes }: HistoryRecord): HistoryEntry => ({
  at,
  version: form,
  bytes,
  isBeforeLoss: lostBytes !== undefined,
});

function withoutHistory(requirement: string): { readonly history: GroupHistory<unknown> } {
  warnOnce(new Set(), `this page keeps no history: the \`history\` option needs ${requirement}`);
  return { history: unsupportedHistory(requirement) };
}

export function createHistory(
  context: FeatureContext,
  generation: () => Generation,
): GroupFeature & { readonly history: GroupHistory<unknown> } {
  const { group } = context.record;
  const { history: source } = context.platform.database;
  // An application may have chosen other storage to keep clear text off the disk.
  if (source === undefined) return withoutHistory('IndexedDB, and not memory or custom storage');
  if (!('apply' in context.machine)) return withoutHistory('a machine from `defineMachine`');
  const store = 'use' in source ? new IndexedDbHistory(source, group) : source(group);
  return new HistoryFeature(context, store, new LogPositions(generation));
}

class HistoryFeature implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #store: HistoryStore;
  readonly #writer: HistoryWriter;
  readonly #positions: LogPositions;
  readonly #watches = new WeakMap<AnyReplica, StateWatch>();
  /** The watch of the visible replica; undefined before the start and after the close. */
  #watch: StateWatch | undefined;
  /** The current state as of the last change, and the monotonic time of that change. */
  #latest: SeenState | null = null;
  #changedAt = 0;
  #lossStoredAt = -Infinity;
  #hasMarkedReplay = false;
  /** The times of the replacements for which this page has protected a state. */
  readonly #markedTimes = new Set<number>();
  /** Set while a change waits for a pause. */
  #cancelPause: (() => void) | undefined;
  #cancelExpiry: (() => void) | undefined;

  readonly history: GroupHistory<unknown> = {
    list: () =>
      this.#whileOpen(async () => {
        // The user may be about to restore, and must be able to come back.
        this.#flush();
        this.#writer.stopWaiting();
        const records = await this.#writer.list();
        return records.map(entryOf).reverse();
      }),
    read: (entry) => this.#whileOpen(() => this.#read(entry, readMigrated)),
    readRaw: (entry) => this.#whileOpen(() => this.#read(entry, readRaw)),
    clear: async () => {
      this.#context.replicas.checkOpen();
      await this.#writer.clear();
    },
  };

  constructor(context: FeatureContext, store: HistoryStore, positions: LogPositions) {
    this.#context = context;
    this.#store = store;
    this.#writer = new HistoryWriter(context, store, new DeletionGuard(context, store, positions));
    this.#positions = positions;
  }

  onReplicaCreated(replica: AnyReplica): void {
    this.#positions.add(replica);
    this.#watches.set(replica, new StateWatch(replica, this.#context.platform.clock, this.#positions));
  }

  /** Runs before the group has any link, so the first state is the one that this browser has stored. */
  start(): void {
    const { replicas, replacements, platform } = this.#context;
    if (replicas.isStopped()) return;
    this.#watch = this.#watches.get(replicas.visible);
    this.#cancelExpiry = platform.clock.every(expiryIntervalMs, () => this.#writer.tidy());
    this.#writer.tidy();
    replacements.subscribe(() => this.#markReplacements());
    this.#markReplacements();
    this.onGroupChanged();
  }

  /** The tab whose state was replaced may keep no history, so every tab protects the last state from before that. */
  #markReplacements(): void {
    for (const { at } of this.#context.replacements.latest) {
      if (!this.#markedTimes.has(at)) this.#writer.markBefore(at);
      this.#markedTimes.add(at);
    }
  }

  async onStateGivenUp(replica: AnyReplica): Promise<void> {
    const watch = this.#watches.get(replica);
    const state = watch?.latest ?? null;
    if (state === null) return;
    if (watch === this.#watch) this.#flush();
    await this.#writer.protect(state);
  }

  onGroupChanged(): void {
    if (this.#watch === undefined) return;
    const { replicas, platform } = this.#context;
    const { applier, replayCheck } = replicas.visible.member.components;
    if (replayCheck?.difference !== undefined && !this.#hasMarkedReplay) {
      this.#hasMarkedReplay = true;
      this.#writer.markReplay();
    }
    const watch = this.#watches.get(replicas.visible) ?? this.#watch;
    // The next replica may lack the last state of this one, as after a recovery.
    if (watch !== this.#watch) this.#flush();
    this.#watch = watch;
    watch.begin();
    const { latest } = watch;
    if (latest === null) return;
    if (latest !== this.#latest) {
      this.#latest = latest;
      this.#changedAt = platform.clock.now();
      if (this.#cancelPause === undefined) this.#flushAfterPause(this.#changedAt + maxWaitMs);
    }
    // A halted page is about to be reloaded with other code.
    const isLastChance = applier.refusal !== null && this.#cancelPause !== undefined;
    // A user who sees a loss may reload at once. The limit is for states that shrink all the time, such as a queue.
    const isNewLoss = watch.hasLoss && this.#changedAt - this.#lossStoredAt >= maxWaitMs;
    if (isNewLoss) this.#lossStoredAt = this.#changedAt;
    if (watch.isUrgent || isLastChance || isNewLoss) this.#flush();
  }

  close(): void {
    this.#watch = undefined;
    this.#cancelPause?.();
    this.#cancelExpiry?.();
    this.#writer.close();
  }

  /** A command does not restart the timer, which would cost more than the rest of its work here. */
  #flushAfterPause(deadline: number): void {
    const { clock } = this.#context.platform;
    const pauseEnd = this.#changedAt + pauseMsFor(this.#latest?.bytes ?? 0);
    const waitMs = Math.min(deadline, pauseEnd) - clock.now();
    // The state may shrink meanwhile, and then needs a shorter pause.
    if (waitMs >= 1) {
      this.#cancelPause = clock.after(Math.min(waitMs, minPauseMs), () => this.#flushAfterPause(deadline));
      return;
    }
    const isBusy = pauseEnd - clock.now() >= 1;
    this.#flush(isBusy);
    // The writer may skip the state of a busy group, so that state still needs its pause.
    if (isBusy) this.#flushAfterPause(clock.now() + maxWaitMs);
  }

  #flush(isBusy = false): void {
    this.#cancelPause?.();
    this.#cancelPause = undefined;
    this.#writer.add(this.#watch?.take() ?? [], isBusy);
  }

  /** Rejects with the reason why the group has stopped, also if that happens during the call. */
  async #whileOpen<Result>(call: () => Promise<Result>): Promise<Result> {
    const { replicas } = this.#context;
    replicas.checkOpen();
    return call().finally(() => replicas.checkOpen());
  }

  async #read(entry: EntryId, read: typeof readRaw): Promise<unknown> {
    const { at } = validateEntry(entry, 'entry');
    const record = (await this.#writer.list()).find((each) => each.at === at);
    try {
      const data = record && (await this.#store.read(record));
      const { machine, replicas } = this.#context;
      const { seal } = replicas.visible.member.components.machine;
      if (record && data) return await read(machine, { ...record, seal, sections: decodeState(data, this.#store) });
    } catch (cause) {
      if (cause instanceof RaftError) throw cause;
      throw new RaftError('STORAGE_CORRUPT', 'this state of the history is damaged: read another one', {
        userMessage: 'This version is damaged. Choose another one.',
        cause,
      });
    }
    throw new RaftError('COMPACTED', 'this state is no longer kept: list the history again', {
      userMessage: 'This version is no longer kept. Choose another one.',
    });
  }
}
