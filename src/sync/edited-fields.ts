/**
 * Finds the form fields that have unsaved input, from the page's events alone, so that it works with any framework or
 * form library. It stores nothing. In doubt a field stays edited, which only delays a reload.
 */
import type { Clock } from '../clock.ts';
import type { EditedFields } from './environment.ts';
import {
  contentOf,
  defaultContentOf,
  hasFreeText,
  isFilled,
  isQuotedIn,
  isRichText,
  isToggle,
  wordsIn,
} from './field-values.ts';

/** No event reports that a script has cleared or removed a field. */
const recheckMs = 500;

const actionEvents = ['pointerdown', 'click', 'keydown', 'keyup', 'beforeinput', 'input', 'change', 'blur', 'focusout'];
/** These events do not leave a shadow root. */
const uncomposedEvents = ['submit', 'reset', 'change'];

/** Each input replaces its field's `Edit`, so accepting an earlier one never releases what was typed later. */
interface Edit {
  readonly field: Element;
  /** The content before the user's first input, if it is known. */
  readonly original: string | undefined;
  readonly isEmptiedByUser: boolean;
  /** False for a field that was already filled when the watching began. */
  readonly isObserved: boolean;
  acceptedIn?: Action;
  reset?: Event;
}

/** An event that may lead to calls of `submit`. One refusal outweighs any accepted command. */
interface Action {
  readonly event: Event;
  readonly target: Element;
  outcome?: 'accepted' | 'refused';
}

interface Submission extends Action {
  readonly edits: readonly Edit[];
  /** Whether the user has done something else since. */
  isSuperseded: boolean;
}

/** Like `closest`, across shadow roots. */
function enclosing(element: Element, selector: string): Element | null {
  const root = element.getRootNode();
  return element.closest(selector) ?? (root instanceof ShadowRoot ? enclosing(root.host, selector) : null);
}

const formOf = (element: Element): Element | null =>
  'form' in element && element.form instanceof HTMLFormElement ? element.form : enclosing(element, 'form');

const isRunning = (action: Action | undefined): boolean =>
  action !== undefined && action.event.eventPhase !== Event.NONE;

const isFinished = ({ acceptedIn, reset }: Edit): boolean =>
  acceptedIn?.outcome === 'accepted' || reset?.defaultPrevented === false;

function isUnsaved(edit: Edit): boolean {
  const { field, original, isEmptiedByUser } = edit;
  if (isFinished(edit) || !field.isConnected || enclosing(field, '[data-reload-safe]') !== null) return false;
  const content = contentOf(field);
  return content !== original && (content !== '' || isEmptiedByUser);
}

export class PageFields implements EditedFields {
  readonly #clock: Clock;
  readonly #changed: () => void;
  readonly #edits = new Map<Element, Edit>();
  /** The content of a field when the user last turned to it. */
  readonly #beforeInput = new WeakMap<Element, string | undefined>();
  #action: Action | undefined;
  #submission: Submission | undefined;
  #reportedCount = 0;
  #isRecheckScheduled = false;

  constructor(clock: Clock, changed: () => void) {
    this.#clock = clock;
    this.#changed = changed;
    this.#listen(window, ['focusin', ...actionEvents, ...uncomposedEvents]);
    if ((navigator as Partial<Navigator>).userActivation?.hasBeenActive === false) return;
    for (const field of document.querySelectorAll('input, textarea, select, [contenteditable]')) {
      if (!isFilled(field)) continue;
      const isEmptiedByUser = contentOf(field) === '';
      this.#edits.set(field, { field, original: isEmptiedByUser ? undefined : '', isEmptiedByUser, isObserved: false });
    }
  }

  count(): number {
    return this.#unsaved().filter(({ isObserved }) => isObserved).length;
  }

  mayHaveInput(): boolean {
    return this.#unsaved().length > 0;
  }

  submitted(isAccepted: boolean, command: unknown): void {
    const words = new Set(isAccepted && this.#edits.size > 0 ? wordsIn(command) : []);
    const settle = (action: Action, edits: readonly Edit[]): void => {
      if (action.outcome !== 'refused') action.outcome = isAccepted ? 'accepted' : 'refused';
      for (const edit of edits) edit.acceptedIn = action;
    };
    const action = this.#action;
    const submission = this.#submission;
    if (action !== undefined) settle(action, this.#savedBy(action, words));
    // A call during another event does not come from the form.
    if (submission !== undefined && !isRunning(action)) {
      settle(submission, this.#isCommandOf(submission, words) ? submission.edits : []);
    }
    this.#report();
  }

  #unsaved(): Edit[] {
    return [...this.#edits.values()].filter(isUnsaved);
  }

  #unsavedIn(form: Element | null): Edit[] {
    return this.#unsaved().filter(({ field }) => formOf(field) === form);
  }

  /**
   * Whether a command comes from a submitted form. A form library calls back after validating, or never if that fails,
   * so a later command may be unrelated. Its words decide.
   */
  #isCommandOf(submission: Submission, words: ReadonlySet<string>): boolean {
    if (isRunning(submission)) return true;
    const texts = submission.edits.filter((edit) => this.#edits.get(edit.field) === edit && hasFreeText(edit.field));
    if (texts.length === 0) return !submission.isSuperseded;
    const quoted = texts.filter(({ field }) => isQuotedIn(words, field));
    return submission.isSuperseded ? quoted.length === texts.length : quoted.length > 0;
  }

  /** Returns the edits that a command saves without a `submit` event: from a field's own handler, or from a button. */
  #savedBy(action: Action, words: ReadonlySet<string>): Edit[] {
    const own = this.#edits.get(action.target);
    if (own !== undefined && isUnsaved(own)) {
      return isQuotedIn(words, own.field) || (isRunning(action) && !hasFreeText(own.field)) ? [own] : [];
    }
    const form = formOf(action.target);
    const edits = this.#unsavedIn(form);
    const quoted = edits.filter(({ field }) => isQuotedIn(words, field));
    const texts = edits.filter(({ field }) => hasFreeText(field));
    const isWholeForm = form !== null && texts.length > 0 && texts.every((edit) => quoted.includes(edit));
    return isWholeForm ? edits : quoted;
  }

  /** Listens in the capture phase, which comes before the application's handlers, and which they cannot stop. */
  #listen(root: EventTarget, types: readonly string[]): void {
    for (const type of types) root.addEventListener(type, this.#onEvent, true);
  }

  readonly #onEvent = (event: Event): void => {
    const [target] = event.composedPath();
    if (!(target instanceof Element)) return;
    const { type } = event;
    if (type === 'submit') {
      this.#submission = { event, target, edits: this.#unsavedIn(target), isSuperseded: false };
      this.#action = undefined;
    } else if (type === 'reset') {
      for (const edit of this.#unsavedIn(target)) edit.reset = event;
      this.#report();
    } else {
      this.#onFieldEvent(event, target);
    }
  };

  #onFieldEvent(event: Event, target: Element): void {
    const { type } = event;
    if (['focusin', 'pointerdown', 'keydown', 'beforeinput'].includes(type))
      this.#beforeInput.set(target, contentOf(target));
    // A checkbox has already changed when its click is dispatched.
    if (type === 'click' && target.matches('input[type=checkbox]'))
      this.#beforeInput.set(target, defaultContentOf(target));
    // Many rich text editors cancel `beforeinput` and change the content themselves, without an `input` event.
    if (type === 'input' || (type === 'beforeinput' && isRichText(target))) this.#onInput(target);
    if (type === 'focusin') return;
    // A form's handler that moves the focus causes further events, which are not the user's.
    if (isRunning(this.#submission)) return;
    this.#action = { event, target };
    if (this.#submission !== undefined && ['pointerdown', 'click', 'keydown', 'input'].includes(type)) {
      this.#submission.isSuperseded = true;
    }
  }

  #onInput(field: Element): void {
    const before = this.#beforeInput.get(field);
    this.#beforeInput.delete(field);
    // React calls a checkbox's `onChange` during the click, so its command precedes this event.
    const click = this.#action?.event.type === 'click' ? this.#action : undefined;
    if (isToggle(field) && click?.target === field && click.outcome === 'accepted') return;

    const earlier = this.#edits.get(field);
    const isContinued = earlier !== undefined && !isFinished(earlier);
    const original = isContinued ? earlier.original : (before ?? defaultContentOf(field));
    const isReadable = 'value' in field || isRichText(field);
    const isEmptiedByUser = contentOf(field) === '';
    this.#edits.set(field, { field, original: isReadable ? original : undefined, isEmptiedByUser, isObserved: true });

    const root = (formOf(field) ?? field).getRootNode();
    if (root instanceof ShadowRoot) this.#listen(root, uncomposedEvents);
    this.#report();
  }

  #report(): void {
    if (!this.#isRecheckScheduled && [...this.#edits.values()].some(({ isObserved }) => isObserved)) {
      this.#isRecheckScheduled = true;
      this.#clock.after(recheckMs, () => this.#recheck());
    }
    const count = this.count();
    if (count === this.#reportedCount) return;
    this.#reportedCount = count;
    // A render between this listener and the application's would write the old value back into a controlled input.
    this.#clock.later(this.#changed);
  }

  #recheck(): void {
    this.#isRecheckScheduled = false;
    for (const edit of this.#edits.values()) if (!isUnsaved(edit)) this.#edits.delete(edit.field);
    this.#report();
  }
}
