/** Words the notices about a copy. `LostWork` decides which to show, and supplies their actions. */
import type { SyncContext } from './context.ts';
import type { Comparison, LostCopy, Offer, OfferedChange } from './lost-copy.ts';
import type { AllTexts } from './texts.ts';
import type { NoticeChoice } from './types.ts';

/** Returns the text for a copy that offers nothing. It says "nothing to add" only if the copy was read as before. */
export function emptyText(texts: AllTexts, { comparison, cause }: LostCopy): string {
  if (comparison === null) return texts.lostUnreadable;
  if (comparison.fidelity === 'differs') return texts.lostDiffers;
  if (cause !== undefined) return texts.lostState;
  if (comparison.fidelity !== 'same') return texts.lostUnchecked;
  return comparison.isWhole ? texts.lostNothing : texts.lostInPart;
}

/** @param isOnlyOffer whether the copy has no other offer */
export function offerText(
  context: SyncContext,
  comparison: Comparison,
  { offer, changes, isOnlyOffer }: { offer: Offer; changes: readonly OfferedChange[]; isOnlyOffer: boolean },
): string {
  const { texts, group } = context;
  const { isWhole, fidelity } = comparison;
  const isUnchecked = fidelity === 'unchecked' || fidelity === 'doubtful';
  const sentences: string[] = [];
  if (offer === 'others') {
    const names = new Set(changes.map((change) => authorOf(context, change)));
    sentences.push(texts.lostOfOthers([...names]));
  } else if (offer === 'own' && !isOnlyOffer) {
    sentences.push(texts.lostOwn);
  }
  if (isWhole) sentences.push(sentences.length === 0 ? texts.lost : texts.lostUnticked);
  else if (fidelity === 'differs') sentences.push(texts.lostDiffers);
  else if (!isUnchecked) sentences.push(texts.lostInPart);
  if (isUnchecked) sentences.push(texts.lostUnchecked);
  if (offer === 'all' && group.me !== null) sentences.push(texts.lostBecomeYours);
  return sentences.join(' ');
}

export function choiceOf(context: SyncContext, change: OfferedChange): NoticeChoice {
  const { texts } = context;
  const { id, label, offer, isDoubtful } = change;
  if (offer === 'others') return { id, label, doubt: `${texts.madeBy(authorOf(context, change))} ${texts.doubtful}` };
  return { id, label, ...(isDoubtful && { doubt: texts.doubtful }) };
}

/** Prefers the name that the group has now. */
function authorOf({ group, texts }: SyncContext, { author }: OfferedChange): string {
  const current = group.users.list.find(({ id }) => id === author?.id)?.name ?? '';
  return current === '' ? (author?.name ?? texts.unknownAuthor) : current;
}
