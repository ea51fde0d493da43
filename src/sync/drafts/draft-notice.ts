/** Builds the notice of a draft, for a text or a form. Most drafts have none. */
import type { PageContext } from '../context.ts';
import type { DraftText, SyncNotice } from '../types.ts';

/** What the application says about a draft that is not on the page. */
export interface DraftDescription {
  readonly words?: string | undefined;
  /** Leads the user back to the draft's form. */
  readonly open?: (() => void) | undefined;
}

interface DraftFacts {
  readonly isOnPage: boolean;
  readonly isUnstored: boolean;
  /** Sentences that matter while the user can still save the draft. */
  readonly remarks: readonly string[];
  /** The words of the refused change that the draft corrects. */
  readonly quote?: string | undefined;
  readonly description?: DraftDescription | undefined;
  /** Offered for a draft whose field may have no other way to save it. */
  readonly save?: (() => void) | undefined;
  readonly discard: () => unknown;
}

export function draftNotice(context: PageContext, draft: DraftText, facts: DraftFacts): SyncNotice | [] {
  const { texts } = context;
  const { words, open } = facts.description ?? {};
  const remarks = facts.isOnPage ? facts.remarks : [open ? texts.draftOfClosedForm : texts.draftWithoutField];
  const text = [...remarks, ...(facts.isUnstored ? [texts.draftUnstored] : [])].join(' ');
  if (text === '') return [];
  // A screen reader would repeat a quote that changes with each keystroke.
  const quote = facts.isOnPage ? facts.quote : (words ?? (draft.text || facts.quote));
  const actions = remarks.length > 0 ? [context.action(texts.discard, facts.discard)] : [];
  if (facts.isOnPage && facts.save) actions.unshift(context.action(texts.saveDraft, facts.save));
  if (open) actions.unshift(context.action(texts.edit, open, 'primary'));
  return { id: `draft.${draft.id}`, kind: 'draft', text, ...(quote !== undefined && { quote }), actions };
}
