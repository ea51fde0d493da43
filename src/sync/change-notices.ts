/** Builds the notices of kept changes, and of pending ones that will probably be refused. */
import type { PendingCommand } from '../group/proposing.ts';
import type { KeptRow } from '../storage/kept-table.ts';
import type { ChangeSender } from './change-sender.ts';
import type { Editor, SyncContext } from './context.ts';
import type { KeptList } from './kept-list.ts';
import {
  awaitsOwnRules,
  canRebuild,
  commandOf,
  describeCommand,
  describeRow,
  errorOf,
  isInState,
  kindOf,
  whyFailed,
} from './kept-rows.ts';
import { predict } from './result-watch.ts';
import type { SyncNotice } from './types.ts';

function reasonOf(context: SyncContext, list: KeptList, row: KeptRow): string {
  const { texts } = context;
  const error = errorOf(row);
  if (error.outcome === 'unknown') return texts.unsure;
  const isOutdated = kindOf(row) === 'waiting' || ['VERSION_NOT_IN_FORCE', 'COMMAND_OUTDATED'].includes(error.code);
  return texts.refused(isOutdated ? texts.outdated : whyFailed(context, list, row));
}

/** Adds whom the upgrade waits for to a sentence about waiting changes. */
export function withAwaited({ group, texts }: SyncContext, text: string): string {
  const upgrade = group.versions.pendingUpgrade;
  if (upgrade === null) return text;
  const awaitsSomebody = upgrade.voters.length > 0 || upgrade.owners !== null || upgrade.awaitsCreator === true;
  return awaitsSomebody ? `${text} ${texts.waitsFor(upgrade)}` : text;
}

export function keptNotice(
  context: SyncContext,
  list: KeptList,
  sender: ChangeSender,
  editor: Editor,
  row: KeptRow,
): SyncNotice | undefined {
  const { texts, users } = context;
  const kind = kindOf(row);
  if (kind === null || kind === 'needless') return undefined;
  const id = `kept.${row.id}`;
  const remove = (): Promise<void> => list.locked(() => list.discard(row.id));
  if (kind === 'result') return { id, kind, text: row.review?.text ?? '', actions: [context.action(texts.ok, remove)] };

  const quote = describeRow(context, row) ?? texts.someChange;
  const discard = context.action(texts.discard, remove);
  const maker = users.otherMakerOf(row);
  if (maker === undefined && awaitsOwnRules(context, row))
    return { id, kind, quote, text: withAwaited(context, texts.waits), actions: [discard] };

  const readable = commandOf(context, row);
  const canSend = readable !== null || canRebuild(context, row);
  if (maker !== undefined) {
    const reason = texts.otherUsersChange(maker);
    const text = row.error?.outcome === 'unknown' ? `${reason} ${texts.unsure}` : texts.refused(reason);
    const adopter = users.id;
    const adopt = context.action(texts.saveAsMine(maker, users.name), () => sender.retry(row.id, adopter));
    // An unchanged notice keeps its earlier action, so the id names the user who agrees.
    return { id: `${id} ${adopter}`, kind, quote, text, actions: canSend ? [adopt, discard] : [discard] };
  }
  if (!canSend) {
    const needsOtherCode = row.payload !== undefined && row.error?.outcome !== 'unknown';
    const text = needsOtherCode ? texts.refused(texts.outdated) : reasonOf(context, list, row);
    return { id, kind, quote, text, actions: [discard] };
  }
  const edit = editor.editAction(row);
  const retry = context.action(
    texts.retry(readable?.command),
    () => sender.retry(row.id),
    edit ? undefined : 'primary',
  );
  return {
    id,
    kind,
    quote,
    text: reasonOf(context, list, row),
    actions: edit ? [edit, retry, discard] : [retry, discard],
  };
}

/** A pending change leaves the optimistic state as soon as it conflicts, which can be long before it is refused. */
export function unlikelyNotice(context: SyncContext, entry: PendingCommand<unknown, unknown>): SyncNotice | undefined {
  const { texts } = context;
  // A command with an index has run, and has its row if it was refused.
  const error = entry.index === null ? predict(context, entry)?.error : undefined;
  if (error === undefined) return undefined;
  const words = describeCommand(context, entry.command);
  if (isInState(context, entry.command, words)) return undefined;
  const text = texts.unlikely(texts.error(error));
  return { id: `pending.${entry.id}`, kind: 'refused', quote: words ?? texts.someChange, text, actions: [] };
}
