/**
 * Keeps a tab from writing a state back that another tab has deleted (K23). The tab may have been frozen meanwhile, and
 * the other may run an earlier release, so the guard relies on what is stored, and on no message.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import { type GroupRecord, storeOf } from '../../storage/database.ts';
import type { HistoryHead, HistoryRecord, HistoryStore, LogPosition } from '../../storage/history-store.ts';
import { generationIdOf, hasReached, type LogPositions } from './log-position.ts';
import type { SeenState } from './state-watch.ts';

/** A stored history at one moment. */
export interface HistoryView {
  readonly head: HistoryHead | null;
  /** The records that have neither expired nor been erased, oldest first. */
  readonly records: readonly HistoryRecord[];
}

export class DeletionGuard {
  readonly #context: FeatureContext;
  readonly #store: HistoryStore;
  readonly #positions: LogPositions;
  /** The epoch of the first head that this tab has read. */
  #epoch: string | undefined;
  /** A `clear` by release 0.9.0, which notes no position, with that of the store when this tab first found it. */
  #unlocatedClear: HistoryHead['cleared'];
  /** The position of the store that a replica has yet to reach. It saves reading the log again while that lags. */
  readonly #awaited = new WeakMap<object, LogPosition>();

  constructor(context: FeatureContext, store: HistoryStore, positions: LogPositions) {
    this.#context = context;
    this.#store = store;
    this.#positions = positions;
  }

  get #erasedAt(): number {
    return this.#context.replicas.visible.member.components.machine.erasedAt;
  }

  /** Returns whether a state precedes an erasure that this tab knows. */
  isErased({ recoveries, erasedAt }: Pick<HistoryRecord, 'recoveries' | 'erasedAt'>): boolean {
    return this.#context.erasures.covers({ recoveries, index: erasedAt });
  }

  /** Returns whether the group has been deleted since this tab first read a head. A later history is not its own. */
  isGone(head: HistoryHead | null): boolean {
    this.#epoch ??= head?.epoch;
    return head?.epoch !== this.#epoch;
  }

  /** Returns whether a state must not be stored, or must be removed again. Call it before and after the write. */
  async isDeleted(state: SeenState, head: HistoryHead | null): Promise<boolean> {
    if (this.isGone(head)) return true;
    const stored = await this.#storedRecord();
    if (stored === null) return true;
    if (stored.erasure !== undefined) this.#context.erasures.advanceTo(stored.erasure.cutoff);
    if (this.isErased(state)) return true;
    const { account = stored.account } = this.#context.record;
    return account !== stored.account || this.#isCleared(state, head, stored);
  }

  async #isCleared(state: SeenState, head: HistoryHead | null, stored: GroupRecord): Promise<boolean> {
    const at = await this.#store.clearedAt();
    if (state.replacedAt !== null && state.replacedAt <= at) return true;
    // A tab that lags sees a state replaced only after the `clear`, or not at all. Its position gives it away.
    const last = { ...state.position, index: state.lastIndex };
    const precedes = ({ generation, index }: LogPosition): boolean =>
      generation === last.generation ? last.index < index : generation === generationIdOf(stored);
    if (head?.cleared !== undefined && precedes(head.cleared.position)) return true;
    if (at === 0 || at === head?.cleared?.at) return false;
    // The stored member does not lag behind its own store, so its times suffice.
    if (state.replacedAt !== null && !state.isSecondary) return false;
    if (this.#unlocatedClear?.at !== at) this.#unlocatedClear = { at, position: await this.#positionOfStore(stored) };
    return precedes(this.#unlocatedClear.position);
  }

  /**
   * Returns whether this tab must catch up with the store before it writes. An erasure by an earlier release leaves no
   * trace but a history that is empty or has started again, and a tab learns of it only from the log.
   */
  async mayMissErasure({ records }: HistoryView): Promise<boolean> {
    const { record, replicas } = this.#context;
    // Only a group with access control has erasures.
    if (record.keys === undefined) return false;
    const { visible } = replicas;
    const own = this.#positions.recoveriesOf(visible);
    const ofGeneration = records.filter(({ recoveries = own }) => recoveries >= own);
    if (ofGeneration.length > 0 && ofGeneration.every(({ erasedAt }) => erasedAt === this.#erasedAt)) return false;
    const goal = this.#awaited.get(visible) ?? (await this.#positionOfStore((await this.#storedRecord()) ?? record));
    const isBehind = !hasReached(this.#positions.of(visible), goal);
    if (isBehind) this.#awaited.set(visible, goal);
    else this.#awaited.delete(visible);
    return isBehind;
  }

  /** Returns the furthest position that this browser is known to have reached, for a `clear`. */
  async positionOfBrowser(records: readonly HistoryRecord[]): Promise<LogPosition> {
    const own = this.#positions.of(this.#context.replicas.visible);
    // A damaged store must not prevent the deletion.
    const ofStore = await this.#storedRecord()
      .then((stored) => (stored === null ? own : this.#positionOfStore(stored)))
      .catch(() => own);
    return [own, ...records.map(({ position = own }) => position)].reduce(
      (furthest, position) => (hasReached(position, furthest) ? position : furthest),
      ofStore,
    );
  }

  #storedRecord(): Promise<GroupRecord | null> {
    const { platform, record } = this.#context;
    return platform.database.group(record.group);
  }

  /** This reads the whole log, so it is only for the rare cases above. */
  async #positionOfStore(stored: GroupRecord): Promise<LogPosition> {
    const { platform, replicas } = this.#context;
    if (platform.shared === undefined) return this.#positions.of(replicas.visible);
    const committed = await platform.shared.database.committed(storeOf(stored));
    return { generation: generationIdOf(stored), index: committed?.state.hardState.commit ?? 0 };
  }
}
