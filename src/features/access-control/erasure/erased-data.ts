/** Deletes what precedes the latest erasure from each place that `stored-places.ts` names (P45). */
import { copiesAmong, deleteStored } from '../../../host/delete-stored.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import { unsharedLock } from '../../../host/platform.ts';
import type { GroupRecord } from '../../../storage/database.ts';
import type { ErasureMark } from '../../../storage/erasure-mark.ts';
import { IndexedDbHistory } from '../../../storage/indexeddb/indexeddb-history.ts';
import { keptTableOf } from '../../../storage/kept-table-of.ts';
import type { KeptRow } from '../../../storage/kept-table.ts';
import { isApartFrom, reaches } from './erased-copies.ts';

/** Returns the group's copies. `awaited` has those that have yet to be compared with the group. */
export async function copiesOf({
  platform,
  record,
}: FeatureContext): Promise<{ readonly all: readonly GroupRecord[]; readonly awaited: readonly GroupRecord[] }> {
  const records = await platform.database.groups();
  const own = records.find(({ group }) => group === record.group) ?? record;
  const ids = copiesAmong(records, own);
  const all = records.filter(({ group }) => ids.includes(group));
  const isRetained = (copy: GroupRecord): boolean => own.retainedLogs?.some((log) => log.group === copy.group) === true;
  return { all, awaited: all.filter((copy) => copy.lost === undefined && isRetained(copy)) };
}

/** One attempt at the deletion. A place that fails does not hold up the others. */
export class ErasedData {
  readonly #context: FeatureContext;
  readonly #mark: ErasureMark;
  #isComplete = true;

  constructor(context: FeatureContext, mark: ErasureMark) {
    this.#context = context;
    this.#mark = mark;
  }

  /** Resolves with false if something is left for another attempt. */
  async delete(): Promise<boolean> {
    const { platform, record, replicas } = this.#context;
    const attempt = (step: () => Promise<void>) => async (): Promise<void> => {
      // After a stop, the group's data may be gone, or belong to another user.
      if (!replicas.isStopped()) await step().catch(() => (this.#isComplete = false));
    };
    await deleteStored(platform, 'erasure', record.group, {
      drafts: attempt(() => this.#deleteDrafts()),
      copies: attempt(() => this.#deleteCopies()),
      keptChanges: attempt(() => this.#deleteKeptChanges()),
      history: attempt(() => this.#deleteHistory()),
    });
    return this.#isComplete;
  }

  /** Stores the notice before the work is deleted, so that a crash cannot conceal the loss. */
  async #reportLoss(): Promise<void> {
    // A full disk must not prevent the erasure.
    await this.#context.erasures.setWorkLost(true).catch(() => undefined);
  }

  async #deleteDrafts(): Promise<void> {
    const { platform, record, erasures } = this.#context;
    platform.storedDrafts?.noteCutoff(record.group, this.#mark.cutoff);
    const erased = () => platform.storedDrafts?.list(record.group).filter(({ stamp }) => erasures.covers(stamp)) ?? [];
    if (erased().length === 0) return;
    await this.#reportLoss();
    // The user may have typed meanwhile.
    for (const draft of erased()) draft.delete();
  }

  async #deleteCopies(): Promise<void> {
    const { platform, record, erasures } = this.#context;
    const { all, awaited } = await copiesOf(this.#context);
    for (const copy of all) {
      if (this.#mark.spared.includes(copy.group)) continue;
      const erasedIn = erasures.erasedGeneration;
      const isOfOtherSide = erasedIn !== null && isApartFrom(erasedIn, record.group, copy);
      if (!isOfOtherSide && (await reaches(platform.database, record.group, copy, this.#mark.cutoff))) continue;
      // Another attempt also follows a deletion, because a tab that was just opening the copy can store it again.
      this.#isComplete = false;
      // Only the comparison can tell whether the copy has unsaved work.
      if (!awaited.includes(copy)) await this.#deleteCopy(copy);
    }
  }

  async #deleteCopy({ group, lost }: GroupRecord): Promise<void> {
    const { platform, replicas } = this.#context;
    await replicas.change(async () => {
      if (this.#context.isOpenHere(group)) return;
      const lock = platform.shared ? await platform.shared.locks.take(group) : unsharedLock;
      if (lock === null) return;
      try {
        if ((await platform.database.group(group)) === null) return;
        // Releases before 0.8 have not recorded what was lost.
        if (lost === undefined || lost.indexes.length > 0 || !lost.isComplete) await this.#reportLoss();
        await deleteStored(platform, 'discardCopy', group);
      } finally {
        lock.release();
      }
    });
  }

  async #deleteKeptChanges(): Promise<void> {
    const { platform, record, erasures } = this.#context;
    const { group } = record;
    const table = keptTableOf(platform.database);
    if (table === undefined) return;
    const { rows, taken } = await table.read(group);
    const gone = new Set(taken);
    const isListed = (row: Partial<KeptRow> | null): boolean => typeof row?.id === 'string' && !gone.has(row.id);
    const erased = rows.filter((row) => isListed(row) && erasures.covers(row));
    if (erased.length === 0) return;
    if (erased.some(({ review }) => review?.fate !== 'result')) await this.#reportLoss();
    // A tracker may have taken one of the rows meanwhile.
    if (!(await table.write(erased.map(({ id }) => ({ group, take: id }))))) await this.#deleteKeptChanges();
  }

  async #deleteHistory(): Promise<void> {
    const { platform, record, erasures } = this.#context;
    const { history } = platform.database;
    if (history === undefined) return;
    const store = 'use' in history ? new IndexedDbHistory(history, record.group) : history(record.group);
    const states = await store.list();
    const remove = states.filter(({ recoveries, erasedAt }) => erasures.covers({ recoveries, index: erasedAt }));
    if (remove.length > 0) await store.write({ remove, put: [] }, () => true);
  }
}
