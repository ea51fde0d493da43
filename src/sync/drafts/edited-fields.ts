/**
 * Finds the form fields that have unsaved input, from the page's events alone, so that it works with any framework or
 * form library. It stores nothing. In doubt a field stays edited, which only delays a reload.
 *
 * The status counts only visible input. A reload also waits for what may be input: see `field-edits.ts`.
 */
import type { Clock } from '../../clock.ts';
import type { EditedFields } from '../environment.ts';
import {
  type Action,
  type Block,
  type Edit,
  type Evidence,
  hasInput,
  isFinished,
  isOnPage,
  isShownAsUnsaved,
} from './field-edits.ts';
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
import { editorOf, formOf, isNativeField, isReloadSafe, type Operation, operationOf } from './form-controls.ts';

/** No event reports that a script has cleared or removed a field. */
const recheckMs = 500;
/** How long a blocked page may take to remove its view, as with a transition. */
const unmountMs = 3000;
/** For how long after its `submit` event a form without text is taken for the source of a command. */
const validationMs = 5000;

const actionEvents = ['pointerdown', 'click', 'keydown', 'keyup', 'beforeinput', 'input', 'change', 'blur', 'focusout'];
const transferEvents = ['paste', 'cut', 'drop'];
/** With one of these events, the user begins to do something else. */
const gestureEvents = ['pointerdown', 'click', 'keydown', 'input', 'paste', 'cut', 'drop'];
/** These events do not leave a shadow root. */
const uncomposedEvents = ['submit', 'reset', 'change'];

interface Submission extends Action {
  readonly at: number;
  readonly edits: readonly Edit[];
  /** Whether the user has done something else since. */
  isSuperseded: boolean;
}

const isRunning = (action: Action | undefined): boolean =>
  action !== undefined && action.event.eventPhase !== Event.NONE;

/** Returns the edits whose words a form's command would repeat. A removed field may have been discarded. */
function textsAmong(edits: readonly Edit[]): Edit[] {
  const texts = edits.filter(({ field }) => hasFreeText(field));
  const shown = texts.filter(({ field }) => field.isConnected);
  return shown.length > 0 ? shown : texts;
}

const isDeletion = (event: Event): boolean =>
  event.type === 'cut' || (event.type === 'keydown' && ['Backspace', 'Delete'].includes((event as KeyboardEvent).key));

const onlyOperationOf = (edit: Edit): Operation | null => (edit.kind === 'operated' ? edit.only : null);

export class PageFields implements EditedFields {
  readonly #clock: Clock;
  readonly #changed: () => void;
  readonly #edits = new Map<Element, Edit>();
  /** The content of a field when the user last turned to it. */
  readonly #beforeInput = new WeakMap<Element, string | undefined>();
  readonly #blockedStatuses = new Set<object>();
  #block: Block | undefined;
  #action: Action | undefined;
  #submission: Submission | undefined;
  #reportedCount = 0;
  #isRecheckScheduled = false;

  constructor(clock: Clock, changed: () => void) {
    this.#clock = clock;
    this.#changed = changed;
    this.#listen(window, ['focusin', 'pointerup', ...actionEvents, ...transferEvents, ...uncomposedEvents]);
    if ((navigator as Partial<Navigator>).userActivation?.hasBeenActive === false) return;
    for (const field of document.querySelectorAll('input, textarea, select, [contenteditable]')) {
      if (!isFilled(field)) continue;
      const isEmptiedByUser = contentOf(field) === '';
      this.#record(field, { kind: 'early', original: isEmptiedByUser ? undefined : '', isEmptiedByUser });
    }
  }

  count(): number {
    return [...this.#edits.values()].filter(isShownAsUnsaved).length;
  }

  mayHaveInput(): boolean {
    return [...this.#edits.values()].some((edit) => (isOnPage(edit) || this.#isHeldByBlock(edit)) && hasInput(edit));
  }

  isBlurring(): boolean {
    return isRunning(this.#action) && ['blur', 'focusout'].includes(this.#action?.event.type ?? '');
  }

  setBlocked(status: object, isBlocked: boolean): void {
    if (isBlocked === this.#blockedStatuses.has(status)) return;
    if (isBlocked) {
      this.#blockedStatuses.add(status);
      this.#block = { since: this.#clock.now() };
    } else {
      this.#blockedStatuses.delete(status);
      if (this.#blockedStatuses.size === 0) this.#block = undefined;
    }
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
      settle(submission, this.#savedByForm(submission, words));
      if (this.#isRecent(submission)) this.#forgetSubmitButton(submission.target);
    }
    this.#report();
  }

  /** A submit button that has led to a command, even a refused one, was no "Next" button. */
  #forgetSubmitButton(form: Element): void {
    const edit = this.#edits.get(form);
    if (edit !== undefined && onlyOperationOf(edit)?.kind === 'submit') this.#edits.delete(form);
  }

  #isHeldByBlock(edit: Edit): boolean {
    return this.#block !== undefined && edit.outlasted !== this.#block;
  }

  /** Whether a blocked page has had the time to remove what it does not show. */
  #hasUnmounted(): boolean {
    return this.#block !== undefined && this.#clock.now() - this.#block.since > unmountMs;
  }

  #markOutlasting(): void {
    for (const edit of this.#edits.values()) if (isOnPage(edit)) edit.outlasted = this.#block;
  }

  #unsavedIn(form: Element | null): Edit[] {
    return [...this.#edits.values()].filter((edit) => edit.form === form && hasInput(edit));
  }

  /**
   * Returns the edits of a submitted form that a command saves. A form library calls back after validating, or never if
   * that fails, so a later command may be unrelated. Its words decide.
   */
  #savedByForm(submission: Submission, words: ReadonlySet<string>): readonly Edit[] {
    const { edits, isSuperseded } = submission;
    if (isRunning(submission)) return edits;
    const texts = textsAmong(edits.filter((edit) => this.#edits.get(edit.field) === edit));
    if (texts.length === 0) {
      if (this.#isRecent(submission)) return edits;
      return isSuperseded ? [] : edits.filter(({ kind, field }) => kind !== 'operated' && field.isConnected);
    }
    const quoted = texts.filter(({ field }) => isQuotedIn(words, field));
    const isOfForm = isSuperseded ? quoted.length === texts.length : quoted.length > 0;
    return isOfForm ? edits : [];
  }

  #isRecent({ isSuperseded, at }: Submission): boolean {
    return !isSuperseded && this.#clock.now() - at < validationMs;
  }

  /** Returns the edits that a command saves without a `submit` event: from a field's own handler, or from a button. */
  #savedBy(action: Action, words: ReadonlySet<string>): Edit[] {
    const own = this.#edits.get(action.target);
    if (own !== undefined && hasInput(own)) {
      return isQuotedIn(words, own.field) || (isRunning(action) && !hasFreeText(own.field)) ? [own] : [];
    }
    const form = formOf(action.target);
    const edits = this.#unsavedIn(form);
    const quoted = edits.filter(({ field }) => isQuotedIn(words, field));
    const texts = textsAmong(edits);
    const isWholeForm = form !== null && texts.length > 0 && texts.every((edit) => quoted.includes(edit));
    if (isWholeForm) return edits;
    // A control that sends its own command has saved itself, but no other control of its form.
    // The path is empty once the event is over, so a timer's command saves no control.
    const path = action.event.composedPath();
    return edits.filter(
      (edit) => quoted.includes(edit) || path.some((node) => node === onlyOperationOf(edit)?.control),
    );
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
      this.#onOperation({ event, target });
      this.#submission = { event, target, at: this.#clock.now(), edits: this.#unsavedIn(target), isSuperseded: false };
      this.#action = undefined;
    } else if (type === 'reset') {
      for (const edit of this.#edits.values()) if (edit.form === target && !isFinished(edit)) edit.reset = event;
      this.#report();
    } else {
      this.#onFieldEvent(event, isNativeField(target) ? target : (editorOf(target) ?? target));
    }
  };

  #onFieldEvent(event: Event, target: Element): void {
    const { type } = event;
    const isTransfer = transferEvents.includes(type) && (isNativeField(target) || isRichText(target));
    if (isTransfer || ['focusin', 'pointerdown', 'keydown', 'beforeinput'].includes(type))
      this.#beforeInput.set(target, contentOf(target));
    // A checkbox has already changed when its click is dispatched.
    if (type === 'click' && target.matches('input[type=checkbox]'))
      this.#beforeInput.set(target, defaultContentOf(target));
    // Many rich text editors cancel these events and change the content themselves, without an `input` event.
    if (type === 'input' || isTransfer || (type === 'beforeinput' && isRichText(target))) this.#onInput(target);
    // A form's handler that moves the focus causes further events, which are not the user's.
    if (isRunning(this.#submission)) return;
    const action = { event, target };
    if (!isRichText(target)) this.#onOperation(action);
    else if (['focusin', 'pointerdown', 'keydown'].includes(type)) this.#onVisit(target);
    if (isRichText(target) && isDeletion(event)) this.#onDeletion(target);
    if (type === 'focusin' || type === 'pointerup') return;
    this.#action = action;
    if (!gestureEvents.includes(type)) return;
    if (this.#submission !== undefined) this.#submission.isSuperseded = true;
    if (this.#block !== undefined && type === 'click') this.#markOutlasting();
  }

  #onVisit(editor: Element): void {
    const earlier = this.#edits.get(editor);
    if (earlier !== undefined && !isFinished(earlier)) return;
    this.#record(editor, { kind: 'visited', original: this.#beforeInput.get(editor), isEmptiedByUser: false });
  }

  /** An editor that handles the key itself would otherwise seem to have been cleared by the application. */
  #onDeletion(editor: Element): void {
    this.#clock.later(() => {
      const edit = this.#edits.get(editor);
      if (edit !== undefined && !isFinished(edit) && editor.isConnected && contentOf(editor) === '')
        this.#onInput(editor);
    });
  }

  #onOperation(action: Action): void {
    const operation = operationOf(action.event, action.target);
    if (operation === null) return;
    if (operation.kind !== 'native') {
      this.#recordOperation(operation);
      return;
    }
    this.#clock.later(() => {
      const own = this.#edits.get(operation.control);
      const isRead = own !== undefined && (isFinished(own) || hasInput(own));
      if (action.event.defaultPrevented && action.outcome !== 'accepted' && !isRead) this.#recordOperation(operation);
    });
  }

  #recordOperation(operation: Operation): void {
    const { scope, control, kind } = operation;
    const earlier = this.#edits.get(scope);
    const isFirst = earlier === undefined || isFinished(earlier);
    // One submit button can be "Next" at first, and "Send" later.
    const isOnly = isFirst || (kind !== 'submit' && onlyOperationOf(earlier)?.control === control);
    this.#record(scope, { kind: 'operated', only: isOnly ? operation : null });
  }

  #onInput(field: Element): void {
    const before = this.#beforeInput.get(field);
    this.#beforeInput.delete(field);
    // React calls a checkbox's `onChange` during the click, so its command precedes this event.
    const click = this.#action?.event.type === 'click' ? this.#action : undefined;
    if (isToggle(field) && click?.target === field && click.outcome === 'accepted') return;

    const earlier = this.#edits.get(field);
    const isContinued = earlier !== undefined && earlier.kind !== 'operated' && !isFinished(earlier);
    const original = isContinued ? earlier.original : (before ?? defaultContentOf(field));
    const isReadable = 'value' in field || isRichText(field);
    const isEmptiedByUser = contentOf(field) === '';
    this.#record(field, { kind: 'input', original: isReadable ? original : undefined, isEmptiedByUser });
    this.#report();
  }

  #record(field: Element, evidence: Evidence): void {
    if (isReloadSafe(field)) return;
    const form = formOf(field);
    const outlasted = this.#hasUnmounted() ? this.#block : this.#edits.get(field)?.outlasted;
    this.#edits.set(field, { ...evidence, field, form, outlasted });
    const root = (form ?? field).getRootNode();
    if (root instanceof ShadowRoot) this.#listen(root, uncomposedEvents);
    this.#scheduleRecheck();
  }

  #scheduleRecheck(): void {
    if (this.#isRecheckScheduled || this.#edits.size === 0) return;
    this.#isRecheckScheduled = true;
    this.#clock.after(recheckMs, () => this.#recheck());
  }

  #report(): void {
    const count = this.count();
    if (count === this.#reportedCount) return;
    this.#reportedCount = count;
    // A render between this listener and the application's would write the old value back into a controlled input.
    this.#clock.later(this.#changed);
  }

  #recheck(): void {
    this.#isRecheckScheduled = false;
    if (this.#hasUnmounted()) this.#markOutlasting();
    for (const edit of this.#edits.values()) {
      const isRemoved = !isOnPage(edit) && !this.#isHeldByBlock(edit);
      const isWatched = edit.kind === 'visited' && edit.field.isConnected && !isFinished(edit);
      // A view can go just before its page reports the block, so a removed form is forgotten one recheck later.
      if ((isRemoved && edit.wasRemoved) || !(isWatched || hasInput(edit))) this.#forget(edit);
      edit.wasRemoved = isRemoved;
    }
    this.#scheduleRecheck();
    this.#report();
  }

  #forget(edit: Edit): void {
    const { field } = edit;
    this.#edits.delete(field);
    // An editor may still insert what was pasted, as after an upload.
    if (!isFinished(edit) && field.isConnected && isRichText(field) && edit.kind === 'input') {
      this.#record(field, { kind: 'visited', original: contentOf(field), isEmptiedByUser: false });
    }
  }
}
