/** What `edited-fields.ts` remembers of a field or a form, and the rules for how long that counts. */
import { contentOf, isChooser, isRichText } from './field-values.ts';
import { isReloadSafe, type Operation } from './form-controls.ts';

/** An event that may lead to calls of `submit`. One refusal outweighs any accepted command. */
export interface Action {
  readonly event: Event;
  readonly target: Element;
  outcome?: 'accepted' | 'refused';
}

/** A time during which a status on the page is `blocked`. */
export interface Block {
  readonly since: number;
}

interface Readable {
  /**
   * - `input`: the user has typed, chosen or pasted. The status shows only this kind as unsaved.
   * - `early`: the field was already filled when the watching began.
   * - `visited`: the user has turned to an editor, whose shortcuts and toolbar can change it without an event.
   */
  readonly kind: 'input' | 'early' | 'visited';
  /** The content before the user's first input, if it is known. */
  readonly original: string | undefined;
  readonly isEmptiedByUser: boolean;
}

/** The user has operated a control that we cannot read. The edit's `field` is the whole form or editor. */
interface Unreadable {
  readonly kind: 'operated';
  /** Null after several different operations. */
  readonly only: Operation | null;
}

export type Evidence = Readable | Unreadable;

/** Each input replaces its field's `Edit`, so accepting an earlier one never releases what was entered later. */
export type Edit = Evidence & {
  readonly field: Element;
  /** A field of an earlier step has left the page, and no longer knows its form. */
  readonly form: Element | null;
  acceptedIn?: Action;
  reset?: Event;
  /** The block during which the form stayed on the page, and which is thus not the cause of a later removal. */
  outlasted: Block | undefined;
  /** Whether the previous recheck found the form removed. */
  wasRemoved?: boolean;
};

export const isFinished = ({ acceptedIn, reset }: Edit): boolean =>
  acceptedIn?.outcome === 'accepted' || reset?.defaultPrevented === false;

export const isOnPage = ({ field, form }: Edit): boolean => field.isConnected || form?.isConnected === true;

/** Whether an edit may stand for unsaved input, on the page or not. */
export function hasInput(edit: Edit): boolean {
  const { field, form } = edit;
  if (isFinished(edit) || isReloadSafe(field) || (form !== null && isReloadSafe(form))) return false;
  if (edit.kind === 'operated') return true;
  // An editor may empty its element when it is unmounted.
  if (edit.kind === 'input' && !field.isConnected && isRichText(field)) return true;
  const content = contentOf(field);
  return content !== edit.original && (content !== '' || edit.isEmptiedByUser);
}

/** Whether the status counts an edit. A choice outside a form, such as a filter or a role, usually acts at once. */
export function isShownAsUnsaved(edit: Edit): boolean {
  const { kind, field, form } = edit;
  return kind === 'input' && field.isConnected && (form !== null || !isChooser(field)) && hasInput(edit);
}
