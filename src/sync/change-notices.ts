/** Builds the notices of kept changes, and of pending ones that will probably be refused. */
import type { KeptRow } from '../storage/kept-table.ts';
import type { ChangeSender } from './change-sender.ts';
import type { SyncContext } from './context.ts';
import { isInterrupted } from './failure-review.ts';
import type { KeptList } from './kept-list.ts';
import {
  awaitsOwnRules,
  blockingError,
  commandOf,
  describeCommand,
  describeRow,
  errorOf,
  isInState,
} from './kept-rows.ts';
import { predict } from './result-watch.ts';
import type { SyncNotice } from './types.ts';

/** The kind of a row's notice; null before its review. */
export function kindOf({ review }: KeptRow): 'waiting' | 'refused' | 'result' | null {
  if (!review) return null;
  return review.fate === 'waiting' || review.fate === 'result' ? review.fate : 'refused';
}

function reasonOf({ texts }: SyncContext, row: KeptRow): string {
  const error = errorOf(row);
  if (error.outcome === 'unknown') return texts.unsure;
  const isOutdated = kindOf(row) === 'waiting' || ['VERSION_NOT_IN_FORCE', 'COMMAND_OUTDATED'].includes(error.code);
  return texts.refused(isOutdated ? texts.outdated : texts.error(error));
}

export function keptNotices(context: SyncContext, list: KeptList, sender: ChangeSender): readonly SyncNotice[] {
  const { texts, options } = context;
  return list.rows.flatMap((row): SyncNotice | [] => {
    const kind = kindOf(row);
    if (kind === null) return [];
    const id = `kept.${row.id}`;
    const remove = (): Promise<void> => list.locked(() => list.discard(row.id));
    if (kind === 'result')
      return { id, kind, text: row.review?.text ?? '', actions: [context.action(texts.ok, remove)] };

    const quote = describeRow(context, row) ?? texts.someChange;
    const discard = context.action(texts.discard, remove);
    if (awaitsOwnRules(context, row)) return { id, kind, quote, text: texts.waits, actions: [discard] };

    const readable = commandOf(context, row);
    const canRebuild = options.retry !== undefined && row.review?.text !== undefined && !isInterrupted(row);
    if (readable === null && !canRebuild) {
      const needsOtherCode = row.payload !== undefined && row.error?.outcome !== 'unknown';
      const text = needsOtherCode ? texts.refused(texts.outdated) : reasonOf(context, row);
      return { id, kind, quote, text, actions: [discard] };
    }
    const retry = context.action(texts.retry(readable?.command), () => sender.retry(row.id), 'primary');
    return { id, kind, quote, text: reasonOf(context, row), actions: [retry, discard] };
  });
}

/** A pending change leaves the optimistic state as soon as it conflicts, which can be long before it is refused. */
export function unlikelyNotices(context: SyncContext): readonly SyncNotice[] {
  const { group, texts } = context;
  if (blockingError(context) !== null) return [];
  return group.pending.flatMap((entry): SyncNotice | [] => {
    // A command with an index has run, and has its row if it was refused.
    const error = entry.index === null ? predict(context, entry)?.error : undefined;
    if (error === undefined) return [];
    const words = describeCommand(context, entry.command);
    if (isInState(context, entry.command, words)) return [];
    const text = texts.unlikely(texts.error(error));
    return { id: `pending.${entry.id}`, kind: 'refused', quote: words ?? texts.someChange, text, actions: [] };
  });
}
