/** The button of a notice's action, and the dialog that explains the action first. */
import type { SyncLabels } from '../texts.ts';
import type { NoticeAction } from '../types.ts';
import { button, element, setAttribute, withText } from './elements.ts';

/** The notice that an action belongs to. */
export interface ActionOwner {
  ticked(): readonly string[];
  showFailure(sentence: string | undefined): void;
}

/**
 * The dialog lies beside its button, so it goes when the action is no longer offered. An action runs once at a time.
 */
export class ActionView {
  readonly #owner: ActionOwner;
  readonly #button = button(() => this.#press());
  /** The space separates buttons on a page without the stylesheet. */
  readonly #root = element('span', {}, this.#button, ' ');
  readonly #accept = button(() => void this.#run(this.#asked));
  readonly #close = button(() => this.#dialog?.close());
  readonly #failure = element('p', { role: 'alert', 'data-part': 'failure' });
  #action: NoticeAction;
  /** The action as it was when its dialog opened. A later one with the same words can cover other changes. */
  #asked: NoticeAction;
  #dialog: HTMLDialogElement | undefined;
  #isRunning = false;

  constructor(action: NoticeAction, owner: ActionOwner) {
    this.#action = action;
    this.#asked = action;
    this.#owner = owner;
  }

  render(action: NoticeAction, labels: SyncLabels): Element {
    this.#action = action;
    withText(this.#button, action.label);
    withText(this.#accept, action.confirm?.label ?? '');
    withText(this.#close, labels.close ?? '');
    setAttribute(this.#button, 'aria-haspopup', action.confirm && 'dialog');
    setAttribute(this.#button, 'data-tone', action.tone);
    setAttribute(this.#accept, 'data-tone', action.tone ?? 'primary');
    return this.#root;
  }

  #press(): void {
    const { label, confirm } = this.#action;
    if (confirm === undefined) void this.#run(this.#action);
    else this.#ask(label, confirm.paragraphs);
  }

  #ask(title: string, paragraphs: readonly string[]): void {
    const dialog = element(
      'dialog',
      { 'aria-label': title, 'aria-live': 'off' },
      // With the focus here, a long explanation is read from its start, and a repeated Enter confirms nothing.
      element('h2', { tabindex: '-1', autofocus: '' }, title),
      ...paragraphs.map((text) => element('p', {}, text)),
      element('div', { 'data-part': 'actions' }, this.#close, ' ', this.#accept),
    );
    dialog.addEventListener('close', () => dialog.remove());
    // The application's shortcuts must not act on the page behind the dialog.
    dialog.addEventListener('keydown', (event) => event.stopPropagation());
    this.#asked = this.#action;
    this.#dialog = dialog;
    this.#root.append(dialog);
    dialog.showModal();
  }

  async #run(action: NoticeAction): Promise<void> {
    if (this.#isRunning) return;
    this.#setRunning(true);
    this.#failure.remove();
    this.#owner.showFailure(undefined);
    try {
      const failure = await action.run(this.#owner.ticked());
      if (failure === undefined) this.#dialog?.close();
      else this.#showFailure(failure);
    } finally {
      this.#setRunning(false);
    }
  }

  #showFailure(sentence: string): void {
    const dialog = this.#dialog;
    if (dialog?.open === true && dialog.isConnected) dialog.lastElementChild?.before(withText(this.#failure, sentence));
    else this.#owner.showFailure(sentence);
  }

  #setRunning(isRunning: boolean): void {
    this.#isRunning = isRunning;
    // A button with `disabled` would lose the focus.
    for (const each of [this.#button, this.#accept])
      setAttribute(each, 'aria-disabled', isRunning ? 'true' : undefined);
  }
}
