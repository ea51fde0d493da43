/** One notice of the default view: its quote, text, choices and actions. */
import type { SyncLabels } from '../texts.ts';
import type { NoticeAction, NoticeChoice, SyncNotice } from '../types.ts';
import { type ActionOwner, ActionView } from './action-view.ts';
import { element, KeyedViews, setAttribute, withChildren, withText } from './elements.ts';

/** Users write in any direction, and must recognize their words on a page that the browser translates. */
const ownWords = { dir: 'auto', translate: 'no' };

class ChoiceView {
  readonly #label = element('b', ownWords);
  readonly #doubt = element('small');
  readonly #root: Element;

  constructor({ id, doubt }: NoticeChoice) {
    const box = element('input', { type: 'checkbox', value: id });
    box.checked = doubt === undefined;
    this.#root = element('p', {}, element('label', {}, box, ' ', this.#label, ' ', this.#doubt));
  }

  render({ label, doubt = '' }: NoticeChoice): Element {
    withText(this.#label, label);
    withText(this.#doubt, doubt);
    return this.#root;
  }
}

/** Notices with the same key can share a `NoticeView`. The status line stays one live region, whatever its id. */
export function noticeKey({ id, kind, choices }: SyncNotice): string {
  return kind === 'status' ? kind : `${choices === undefined} ${id}`;
}

export class NoticeView implements ActionOwner {
  readonly #root: Element;
  readonly #box: Element;
  readonly #quote = element('legend', { 'data-part': 'quote', ...ownWords });
  readonly #text = element('p', { 'data-part': 'text' });
  readonly #copyable = element('textarea', { readonly: '', rows: '3', ...ownWords });
  readonly #choices = element('div', { 'data-part': 'choices' });
  readonly #actions = element('div', { 'data-part': 'actions' });
  readonly #failure = element('p', { role: 'alert', 'data-part': 'failure' });
  readonly #choiceViews = new KeyedViews(
    // A choice that becomes doubtful loses its tick.
    ({ id, doubt }: NoticeChoice) => `${doubt === undefined} ${id}`,
    (choice) => new ChoiceView(choice),
  );
  readonly #actionViews = new KeyedViews(
    // A user must not confirm an explanation that has changed.
    ({ label, confirm }: NoticeAction) => JSON.stringify([label, confirm]),
    (action) => new ActionView(action, this),
  );
  #shownText = '';

  constructor({ kind, choices }: SyncNotice) {
    // A fieldset has a frame without the stylesheet, and its legend tells a screen reader what a button refers to.
    this.#box = element(kind === 'status' ? 'div' : 'fieldset', { 'data-part': 'notice' });
    if (kind === 'status' || kind === 'error') {
      this.#text.setAttribute('role', kind === 'error' ? 'alert' : 'status');
      this.#root = this.#box;
    } else {
      this.#root = element(choices === undefined ? 'article' : 'form', {}, this.#box);
      this.#root.addEventListener('submit', (event) => event.preventDefault());
    }
  }

  render({ kind, text, quote, choices, actions }: SyncNotice, labels: SyncLabels): Element {
    // A failure belongs to the situation in which it happened.
    if (text !== this.#shownText) this.showFailure(undefined);
    this.#shownText = text;
    const isCopyable = kind === 'unstored' || kind === 'people';
    if (isCopyable) setAttribute(this.#copyable, 'aria-label', text);
    if (choices !== undefined) setAttribute(this.#root, 'aria-label', labels[kind]);
    const boxes = this.#choiceViews.map(choices ?? [], (view, choice) => view.render(choice));
    const buttons = this.#actionViews.map(actions, (view, action) => view.render(action, labels));
    withChildren(this.#choices, boxes);
    withChildren(this.#actions, buttons);
    withChildren(this.#box, [
      quote !== undefined && !isCopyable && withText(this.#quote, quote),
      withText(this.#text, text),
      quote !== undefined && isCopyable && withText(this.#copyable, quote),
      boxes.length > 0 && this.#choices,
      buttons.length > 0 && this.#actions,
      this.#box.contains(this.#failure) && this.#failure,
    ]);
    return this.#root;
  }

  ticked(): readonly string[] {
    return Array.from(this.#choices.querySelectorAll<HTMLInputElement>(':checked'), ({ value }) => value);
  }

  showFailure(sentence: string | undefined): void {
    if (sentence === undefined) this.#failure.remove();
    else this.#box.append(withText(this.#failure, sentence));
  }
}
