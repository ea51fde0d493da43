/**
 * Lists the notices of changes, and adds a summary to each long list, with the actions for all of it. No notice
 * is omitted here, because an application's own view may count them. The default view shows the first few.
 */
import { PredictionBasis } from '../group/prediction-basis.ts';
import type { PendingCommand } from '../group/proposing.ts';
import type { KeptRow } from '../storage/kept-table.ts';
import { keptNotice, unlikelyNotice, withAwaited } from './change-notices.ts';
import type { ChangeSender } from './change-sender.ts';
import type { Editor, SyncContext } from './context.ts';
import type { KeptList } from './kept-list.ts';
import { blockingError, isSafeToRetry, kindOf, type RowKind } from './kept-rows.ts';
import { NoticeCache, shortListLength } from './notice-cache.ts';
import type { NoticeAction, SyncNotice } from './types.ts';

export class NoticeLists {
  readonly #context: SyncContext;
  readonly #list: KeptList;
  readonly #sender: ChangeSender;
  readonly #editor: () => Editor;
  readonly #kept: NoticeCache<KeptRow>;
  readonly #unlikely: NoticeCache<PendingCommand<unknown, unknown>>;
  readonly #basis = new PredictionBasis();
  /** Whether a list has a row that is safe to retry. */
  #canRetry = new WeakMap<readonly KeptRow[], boolean>();
  /** The user for whom `#canRetry` holds. */
  #user: string | undefined;

  constructor(context: SyncContext, list: KeptList, sender: ChangeSender, editor: () => Editor) {
    this.#editor = editor;
    this.#context = context;
    this.#list = list;
    this.#sender = sender;
    this.#kept = new NoticeCache((row) => keptNotice(context, list, sender, editor(), row));
    this.#unlikely = new NoticeCache((entry) => unlikelyNotice(context, entry));
  }

  notices(): SyncNotice[] {
    const { group, users } = this.#context;
    if (users.id !== this.#user) this.#canRetry = new WeakMap();
    this.#user = users.id;
    const isBlocked = blockingError(this.#context) !== null;
    const unlikely = isBlocked ? [] : this.#unlikely.of(group.pending, this.#basis.revisionOf(group));
    const summaries = [this.#summary('waiting'), this.#summary('refused', unlikely.length), this.#summary('result')];
    const revision = `${this.#user} ${isBlocked || this.#editor().revision}`;
    return this.#kept.of(this.#list.rows, revision).concat(unlikely, ...summaries);
  }

  #summary(kind: Exclude<RowKind, 'needless'>, pendingCount = 0): readonly SyncNotice[] {
    const { texts } = this.#context;
    const rows = this.#list.ofKind(kind);
    const count = rows.length + pendingCount;
    if (count <= shortListLength) return [];
    const many = { waiting: texts.manyWaiting, refused: texts.manyRefused, result: texts.manyResults }[kind](count);
    const text = kind === 'waiting' ? withAwaited(this.#context, many) : many;
    const actions = rows.length === 0 ? [] : this.#actions(kind, rows);
    return [{ id: `summary.${kind}`, kind: 'summary', text, actions, list: { kind, showMore: texts.showMore } }];
  }

  /** The actions apply to `rows`, which the user was told about, and to no row that arrives later. */
  #actions(kind: RowKind, rows: readonly KeptRow[]): readonly NoticeAction[] {
    const context = this.#context;
    const { texts } = context;
    const remove = (): Promise<void> => this.#discard(kind, rows);
    if (kind === 'result') return [context.action(texts.dismissAll, remove)];
    const discard = context.action(texts.discardAll(rows.length), remove, 'danger');
    const canRetry = this.#canRetry.get(rows) ?? rows.some((row) => isSafeToRetry(context, row));
    this.#canRetry.set(rows, canRetry);
    return canRetry ? [context.action(texts.retryAll, () => this.#retry(kind, rows), 'primary'), discard] : [discard];
  }

  /** Returns the ids of the rows that are still in the list of `kind`. */
  #remaining(kind: RowKind, rows: readonly KeptRow[]): readonly string[] {
    return rows.flatMap(({ id }) => {
      const current = this.#list.get(id);
      return current !== undefined && kindOf(current) === kind ? id : [];
    });
  }

  #discard(kind: RowKind, rows: readonly KeptRow[]): Promise<void> {
    return this.#list.locked(() => this.#list.discardAll(this.#remaining(kind, rows)));
  }

  /** Resolves with a sentence if changes stay listed, because the button would otherwise seem to have done nothing. */
  async #retry(kind: RowKind, rows: readonly KeptRow[]): Promise<string | undefined> {
    await this.#sender.retryAll(rows.map(({ id }) => id));
    return this.#remaining(kind, rows).length > 0 ? this.#context.texts.notAllRetried : undefined;
  }
}
