/**
 * Implements `formDraft` and the button "Edit". Each draft of a form owns the id of one kept row.
 *
 * - "Edit" moves a refused change to that id in one transaction, so only one tab gets it. The row stays, unlisted,
 *   because a crash of the browser can undo the latest writes to `localStorage`.
 * - Submitting takes that id in the write that adds the command to the outbox, whether or not it has a row. A draft
 *   that a crash brings back therefore has a tombstone, and is deleted instead of shown.
 */
import { RaftError } from '../../errors.ts';
import type { KeptRow } from '../../storage/kept-table.ts';
import type { Changes, Editor, Part, SyncContext } from '../context.ts';
import { type DraftDescription, draftNotice } from './draft-notice.ts';
import { DraftStore, type StoredDraft } from './draft-store.ts';
import { formInternals } from './form-internals.ts';
import { rowIdOf } from './form-rows.ts';
import { FormSnapshot } from './form-snapshot.ts';
import type { FormDraft, FormDraftOptions } from './form-types.ts';
import { changedWords, copyValues, fitContent, type FormContent, type FormValues, isSame } from './form-values.ts';
import { HeldDrafts } from './held-drafts.ts';
import { commandOf, describeRow, whyFailed } from '../kept-rows.ts';
import type { NoticeAction, SubmitOptions, Submitted, SyncNotice } from '../types.ts';

interface Form {
  readonly name: string;
  readonly api: FormDraft<FormValues>;
  options: FormDraftOptions<FormValues>;
  readonly snapshot: FormSnapshot;
  /** The saved values at the last `reconcile`. */
  saved?: FormValues | undefined;
  /** The untouched values `was`, without the choices that the page has withdrawn. */
  withdrawn?: Pick<FormContent, 'values' | 'was'>;
}

export class FormDrafts implements Part, Editor {
  readonly #context: SyncContext;
  readonly #changes: Changes;
  readonly #store: DraftStore;
  readonly #held: HeldDrafts;
  readonly #forms = new Map<string, Form>();

  constructor(context: SyncContext, changes: Changes) {
    this.#context = context;
    this.#changes = changes;
    this.#store = new DraftStore(context, 'form');
    this.#held = new HeldDrafts(context, changes, this.#store, {
      async lock(name, wait) {
        const release = await context.environment.lock(name, wait);
        // The previous holder may have sent the draft. If this read fails, the tombstone still aborts a second write.
        if (release !== null) await changes.kept.read().catch(() => undefined);
        return release;
      },
      isObsolete: (draft) => this.#isTaken(draft),
    });
  }

  of(name: string, options: Form['options']): Form['api'] {
    const form = this.#forms.get(name) ?? this.#add(name, options);
    form.options = { ...options, initial: form.options.initial };
    return form.api;
  }

  count(): number {
    return this.#held.all.length;
  }

  reconcile(): void {
    this.#held.reconcile();
    this.#held.start();
    for (const draft of this.#held.all) {
      const row = this.#changes.kept.get(rowIdOf(draft));
      if (row === undefined ? this.#isTaken(draft) : this.#context.host.erasures.covers(row)) this.#detach(draft);
    }
    for (const form of this.#forms.values()) {
      const saved = this.#savedOf(form);
      if (isSame(saved, form.saved)) continue;
      form.saved = saved;
      if (this.#held.get(form.name) === undefined) this.#held.readers.notify(form.name);
    }
  }

  notices(): readonly SyncNotice[] {
    return this.#held.all.flatMap((draft) => {
      const { texts } = this.#context;
      const row = this.#changes.kept.get(rowIdOf(draft));
      const form = this.#forms.get(draft.field);
      const isOnPage = this.#held.readers.isOnPage(draft.field) && !this.#isItemGone(form);
      const description = isOnPage ? undefined : this.#describe(draft);
      return draftNotice(this.#context, draft, {
        isOnPage,
        description: { words: description?.words, open: description?.open && (() => this.#open(draft)) },
        isUnstored: this.#store.hasFailed(draft.id),
        remarks: [
          ...(row ? [texts.editing(whyFailed(this.#context, this.#changes.kept, row))] : []),
          ...(form ? this.#remarksOn(form) : []),
        ],
        quote: row && describeRow(this.#context, row),
        discard: () => this.#held.get(draft.field)?.id === draft.id && this.#discard(draft),
      });
    });
  }

  get revision(): string {
    const stateOf = (name: string): boolean[] => [this.#held.readers.isClosed(name), !this.#held.get(name)];
    return [...this.#forms.keys()].flatMap(stateOf).join();
  }

  editAction(row: KeptRow): NoticeAction | undefined {
    const target = this.#targetOf(row);
    if (target === undefined) return undefined;
    const { texts } = this.#context;
    const asks = this.#held.get(target.form.name) !== undefined;
    return this.#context.action(asks ? texts.editInstead : texts.edit, () => this.#edit(row.id, asks), 'primary');
  }

  #add(name: string, options: Form['options']): Form {
    const mirrors = new Set<{ flush(): void }>();
    const afterFlush = <Result>(call: () => Result): Result => {
      for (const mirror of mirrors) mirror.flush();
      return call();
    };
    const store = this.#held.readers.createStore(name, () => form.snapshot.of(this.#contentOf(form).values));
    const discard = (): void => {
      const draft = this.#held.get(name);
      this.#forgetWithdrawn(form);
      if (draft !== undefined) void this.#discard(draft);
    };
    const api: Form['api'] = {
      getSnapshot: () => afterFlush(store.getSnapshot),
      subscribe: (listener) => afterFlush(() => store.subscribe(listener)),
      set: (values) => afterFlush(() => this.#set(form, values)),
      submit: (command, given) => afterFlush(() => this.#submit(form, command, given)),
      discard: () => afterFlush(discard),
    };
    const snapshot = new FormSnapshot(() => this.#held.readers.notify(name));
    const form: Form = { name, api, snapshot, options: { ...options, initial: copyValues(options.initial) } };
    this.#forms.set(name, form);
    formInternals.set(api, {
      initial: form.options.initial,
      withdraw: (values) => afterFlush(() => this.#withdraw(form, values)),
      bindings: new Set(),
      mirrors,
    });
    this.#held.start();
    this.#context.changed();
    return form;
  }

  #isTaken(draft: StoredDraft): boolean {
    return this.#changes.isTaken(rowIdOf(draft));
  }

  #savedOf({ options: { saved, initial } }: Form): FormValues | undefined {
    return this.#context.guarded(() => {
      const values = saved?.(this.#context.state());
      return values ? copyValues(values, initial) : undefined;
    });
  }

  #isItemGone(form: Form | undefined): boolean {
    return form?.options.saved !== undefined && this.#savedOf(form) === undefined;
  }

  /** Calls the option `describeForm`. The form's current shape is unknown until this page has called `formDraft`. */
  #describe(draft: StoredDraft): DraftDescription | undefined {
    const { describeForm } = this.#context.options;
    if (describeForm === undefined || draft.form === undefined) return undefined;
    const form = this.#forms.get(draft.field);
    const content = form ? this.#contentOf(form) : draft.form;
    return this.#context.guarded(() => {
      const given = describeForm({ name: draft.field, values: copyValues(content.values) }, this.#context.state());
      const { text, open } = typeof given === 'string' ? { text: given } : (given ?? {});
      const hasWords = typeof text === 'string' && text.trim() !== '';
      return {
        // The application cannot describe what the user had typed into fields that its form has lost.
        words: hasWords ? [text, ...content.leftover].join(', ') : undefined,
        open: typeof open === 'function' && !this.#isItemGone(form) ? open : undefined,
      };
    });
  }

  /** Asks the application again, because a notice with unchanged texts outlasts the options that it was built from. */
  #open({ id, field }: StoredDraft): void {
    const draft = this.#held.get(field);
    const open = draft?.id === id ? this.#describe(draft)?.open : undefined;
    if (open) this.#context.guarded(open);
  }

  #untouched(form: Form): FormContent {
    const { initial } = form.options;
    const values = this.#savedOf(form) ?? initial;
    return { values, was: values, initial, leftover: [] };
  }

  #contentOf(form: Form): FormContent {
    const untouched = this.#untouched(form);
    const stored = this.#held.get(form.name)?.form;
    if (stored !== undefined) return fitContent(stored, untouched.initial, untouched.values);
    return isSame(form.withdrawn?.was, untouched.was) ? { ...untouched, ...form.withdrawn } : untouched;
  }

  #remarksOn(form: Form): string[] {
    const { texts } = this.#context;
    const { values, was, leftover, isUnsure } = this.#contentOf(form);
    const saved = this.#savedOf(form) ?? was;
    const remarks = isUnsure === true ? [texts.unsure] : [];
    if (leftover.length > 0) remarks.push(texts.draftLeftover(leftover.join(', ')));
    const isStale = !isSame(saved, was) && !isSame(saved, values);
    if (isStale) remarks.push(texts.draftStale(changedWords(saved, was).join(', ')));
    return remarks;
  }

  /** `text` has the user's words, for the code that quotes any draft. It is empty if the user has changed nothing. */
  #draftOf(id: string, field: string, form: FormContent): StoredDraft {
    const text = [...changedWords(form.values, form.was), ...form.leftover].join(', ');
    return { id, field, text, was: '', form, ...this.#store.stamp() };
  }

  #set(form: Form, given: unknown): void {
    const content = this.#contentOf(form);
    const values = copyValues(given, content.values);
    // A form that is bound in both directions reports the values that it has just been given.
    if (isSame(values, content.values)) {
      form.snapshot.reclaim();
      return;
    }
    this.#held.readers.noteUse(form.name);
    form.snapshot.expire();
    const id = this.#held.get(form.name)?.id ?? this.#context.environment.randomId();
    const draft = this.#draftOf(id, form.name, { ...content, values });
    if (draft.text === '' && this.#changes.kept.get(rowIdOf(draft)) === undefined) this.#held.discard(draft);
    else this.#held.put(draft);
    this.#forgetWithdrawn(form);
  }

  #withdraw(form: Form, given: FormValues): void {
    if (this.#held.get(form.name) !== undefined) {
      this.#set(form, given);
      return;
    }
    const { values, was } = this.#contentOf(form);
    form.withdrawn = { values: copyValues(given, values), was };
    this.#held.readers.notify(form.name);
  }

  #forgetWithdrawn(form: Form): void {
    if (form.withdrawn === undefined) return;
    delete form.withdrawn;
    if (this.#held.get(form.name) === undefined) this.#held.readers.notify(form.name);
  }

  #submit(form: Form, command: unknown, options: SubmitOptions | undefined): Submitted<unknown> {
    for (const binding of formInternals.get(form.api)?.bindings ?? []) binding.validate();
    const { environment, texts } = this.#context;
    const draft = this.#held.get(form.name) ?? this.#draftOf(environment.randomId(), form.name, this.#untouched(form));
    if (this.#isTaken(draft)) {
      return { error: new RaftError('REJECTED', 'another tab has taken the draft', { userMessage: texts.unsure }) };
    }
    const source = draft === this.#held.get(form.name) ? rowIdOf(draft) : undefined;
    const submitted = this.#held.send(draft, () => this.#changes.send(command, options, source));
    if (submitted.error === undefined) this.#forgetWithdrawn(form);
    environment.fields.submitted(submitted.error === undefined, command);
    return submitted;
  }

  async #discard(draft: StoredDraft): Promise<void> {
    const { kept } = this.#changes;
    if (kept.get(rowIdOf(draft)) === undefined) {
      this.#held.discard(draft);
      return;
    }
    const isDeleted = kept.discard(rowIdOf(draft)).then(
      () => true,
      (error: unknown) => {
        if (error instanceof RaftError) this.#changes.report(error);
        return false;
      },
    );
    await this.#held.handOver(draft, isDeleted);
  }

  /** Keeps the input of a draft whose row is erased, or was taken by a tab that could not see an unstored draft. */
  #detach(draft: StoredDraft): void {
    const id = this.#context.environment.randomId();
    const isUnsure = !this.#context.host.erasures.covers(draft);
    if (draft.form) this.#held.rename(draft, { ...draft, id, form: { ...draft.form, isUnsure } });
  }

  /** Finds the form for a failed change. One that may have been applied has none: its correction could repeat it. */
  #targetOf(row: KeptRow): { readonly form: Form; readonly content: FormContent } | undefined {
    if (row.error?.outcome === 'unknown' || this.#forms.size === 0) return undefined;
    if (!this.#context.users.isOwn(row)) return undefined;
    const readable = commandOf(this.#context, row);
    if (readable === null) return undefined;
    for (const form of this.#forms.values()) {
      const { edit, onEdit } = form.options;
      if (onEdit === undefined && this.#held.readers.isClosed(form.name)) continue;
      const content = this.#context.guarded(() => {
        const values = edit?.(readable.command);
        if (!values || this.#isItemGone(form)) return undefined;
        const untouched = this.#untouched(form);
        return { ...untouched, values: copyValues(values, untouched.values) };
      });
      if (content !== undefined) return { form, content };
    }
    return undefined;
  }

  #edit(rowId: string, mayReplace: boolean): Promise<void> {
    const { kept } = this.#changes;
    return kept.locked(async () => {
      const row = kept.get(rowId);
      const target = row && this.#targetOf(row);
      if (row === undefined || target === undefined) return;
      const { form, content } = target;
      const draft = this.#draftOf(this.#context.environment.randomId(), form.name, content);
      if (!(await kept.exchange(row.id, { ...row, id: rowIdOf(draft) }))) return;
      // An erasure or a change of account during that write must not be undone by a new draft.
      if (this.#context.signal.aborted || this.#context.host.erasures.covers(row)) return;
      const replaced = this.#held.get(form.name);
      // The user has typed since pressing the button. The change stays listed, and its button now asks.
      if (replaced !== undefined && !mayReplace) return;
      this.#held.put(draft);
      // If that draft was a correction too, its refused change is listed again.
      if (replaced !== undefined) this.#held.discard(replaced);
      // A modal confirmation would take the focus back. It closes when this action resolves.
      this.#context.environment.clock.later(() => this.#context.guarded(() => form.options.onEdit?.()));
    });
  }
}
