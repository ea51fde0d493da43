/** Implements `SyncTracker.draft`: keeps typed text from the first keystroke until its command is stored. */
import { RaftError } from '../../errors.ts';
import type { Changes, Drafts, RefusedChange, SyncContext } from '../context.ts';
import { draftNotice } from './draft-notice.ts';
import { DraftStore, type StoredDraft } from './draft-store.ts';
import { HeldDrafts } from './held-drafts.ts';
import { blockingError, checksumOf } from '../kept-rows.ts';
import type { Draft, SubmitOptions, Submitted, SyncNotice } from '../types.ts';

const fieldIsGone = (): RaftError =>
  new RaftError('REJECTED', "the draft's field is gone", { userMessage: 'What you were editing has been removed.' });

class FieldDrafts implements Drafts {
  readonly #context: SyncContext;
  readonly #changes: Changes;
  readonly #store: DraftStore;
  readonly #held: HeldDrafts;
  readonly #fields = new Map<string, Draft>();

  constructor(context: SyncContext, changes: Changes) {
    this.#context = context;
    this.#changes = changes;
    this.#store = new DraftStore(context, 'text');
    this.#held = new HeldDrafts(context, changes, this.#store, {
      lock: (name, wait) => context.environment.lock(name, wait),
      isObsolete: (draft) => !this.#isBlocked && !this.#isOrphan(draft) && this.#commandOf(draft) === null,
    });
  }

  count(): number {
    return this.#unsaved().length;
  }

  of(name: string): Draft {
    this.#held.start();
    const draft = this.#fields.get(name) ?? this.#createField(name);
    this.#fields.set(name, draft);
    return draft;
  }

  reconcile(): void {
    this.#held.reconcile();
    if (this.#context.options.drafts !== undefined) this.#held.start();
    for (const draft of this.#held.all) {
      // Repeating a failed handover unasked would never end.
      if (!this.#held.hasTriedHandover(draft) && this.#isOrphan(draft)) this.#keepOrphan(draft);
    }
  }

  notices(): readonly SyncNotice[] {
    return this.#unsaved().flatMap((draft) => {
      const newer = this.#newerText(draft);
      // An unchanged notice keeps its actions, while its user may type on.
      const withCurrent = (step: (current: StoredDraft) => void) => (): void => {
        const current = this.#held.get(draft.field);
        if (current?.id === draft.id) step(current);
      };
      return draftNotice(this.#context, draft, {
        isOnPage: this.#held.readers.isOnPage(draft.field),
        isUnstored: this.#store.hasFailed(draft.id),
        remarks: newer === null ? [] : [this.#context.texts.draftStale(newer)],
        save: newer === null ? undefined : withCurrent((current) => this.#saveOver(current, newer)),
        discard: withCurrent((current) => this.#held.discard(current)),
      });
    });
  }

  /** Returns the saved text that a draft would overwrite unseen, or null. */
  #newerText({ field, text, was }: StoredDraft): string | null {
    const saved = this.#valueOf(field) ?? was;
    return saved === was || saved === text ? null : saved;
  }

  #unsaved(): StoredDraft[] {
    return this.#held.all.filter((draft) => this.#commandOf(draft) !== null);
  }

  #createField(name: string): Draft {
    const withShown = (step: (draft: StoredDraft) => void) => (): void => {
      const shown = this.#held.get(name);
      if (shown !== undefined) step(shown);
    };
    return {
      ...this.#held.readers.createStore(name, () => this.#held.get(name)?.text),
      type: (text) => this.#type(name, text),
      save: withShown((shown) => this.#save(shown)),
      submit: (options) => this.#submit(name, options),
      discard: withShown((shown) => this.#held.discard(shown)),
    };
  }

  /** A halted or stopped group has a stale state, which must not decide that a draft can go. */
  get #isBlocked(): boolean {
    return blockingError(this.#context) !== null;
  }

  /** Returns null if there is nothing to save, and undefined if the application's callback has failed. */
  #commandOf({ id, field, text, was }: StoredDraft): unknown {
    if (text === was) return null;
    const context = this.#context;
    return context.guarded(() => context.options.drafts?.command({ id, field, text, was }, context.state()));
  }

  /**
   * Returns a field's saved text: null if the field is gone, and undefined if the application's callback has failed.
   */
  #valueOf(field: string): string | null | undefined {
    const value = this.#context.options.drafts?.value;
    return value === undefined ? '' : this.#context.guarded(() => value(field, this.#context.state()) ?? null);
  }

  #isOrphan({ field }: StoredDraft): boolean {
    return this.#valueOf(field) === null;
  }

  /** Returns the field's draft, or a new one with the saved text. */
  #currentOf(field: string): StoredDraft {
    const shown = this.#held.get(field);
    if (shown !== undefined) return shown;
    const { environment } = this.#context;
    const was = this.#valueOf(field) ?? '';
    return { id: environment.randomId(), field, text: was, was, ...this.#store.stamp() };
  }

  #type(field: string, text: unknown): void {
    if (typeof text !== 'string') throw new RaftError('INVALID_ARGUMENT', 'the text of a draft must be a string');
    const { id, was } = this.#currentOf(field);
    this.#held.readers.noteUse(field);
    this.#held.put({ id, field, text, was, ...this.#store.stamp() });
  }

  #save(draft: StoredDraft): void {
    if (this.#isBlocked) return;
    const command = this.#commandOf(draft);
    if (this.#isOrphan(draft)) this.#keepOrphan(draft);
    else if (command === null) this.#held.discard(draft);
    else if (command !== undefined && !this.#isLeftUndecided(draft)) this.#sendOrKeep(draft, command);
  }

  /** "Save mine": the user has read `newer` in the notice, so the draft now starts from that text. */
  #saveOver(draft: StoredDraft, newer: string): void {
    const rebased = { ...draft, was: newer };
    this.#held.put(rebased);
    if (this.#newerText(rebased) === null) this.#save(rebased);
  }

  /** A user who leaves the field of an outdated draft may be on her way to "Discard", past other controls. */
  #isLeftUndecided(draft: StoredDraft): boolean {
    return this.#context.environment.fields.isBlurring() && this.#newerText(draft) !== null;
  }

  #submit(field: string, options: SubmitOptions | undefined): Submitted<unknown> {
    const context = this.#context;
    const draft = this.#currentOf(field);
    const { id, text, was } = draft;
    const isGone = this.#isOrphan(draft);
    const command = isGone ? null : context.options.drafts?.command({ id, field, text, was }, context.state());
    if (command !== null) {
      const submitted = this.#send(draft, command, options);
      context.environment.fields.submitted(submitted.error === undefined, command);
      return submitted;
    }
    const error = blockingError(context) ?? (isGone ? fieldIsGone() : null);
    if (error !== null) return { error };
    context.environment.fields.submitted(true, text);
    this.#held.discard(draft);
    return {};
  }

  #send(draft: StoredDraft, command: unknown, options: SubmitOptions | undefined): Submitted<unknown> {
    return this.#held.send(draft, () => this.#changes.send(command, options));
  }

  #sendOrKeep(draft: StoredDraft, command: unknown): void {
    const { error } = this.#send(draft, command, { quiet: true });
    if (error === undefined) return;
    // The text stays in its field if the user can still save it there, for example by shortening it.
    const ownFault = this.#valueOf(draft.field) === draft.was ? error : this.#refusalApartFromConflict(draft);
    if (ownFault === null) this.#keep(draft, command, error);
    else this.#changes.report(ownFault, this.#asRefused(draft.field));
  }

  /** Returns why an outdated draft would be refused even if it had started from the saved text. */
  #refusalApartFromConflict(draft: StoredDraft): RaftError | null {
    const command = this.#commandOf({ ...draft, was: this.#valueOf(draft.field) ?? draft.was }) ?? null;
    const verdict = command === null ? null : this.#context.host.preview(command);
    return verdict instanceof RaftError ? verdict : null;
  }

  /** An undo empties the field, and a redo saves its text again, unless the user has typed another there. */
  #asRefused(field: string): RefusedChange {
    return {
      withdraw: () => {
        const draft = this.#held.get(field);
        if (draft !== undefined) this.#held.discard(draft);
        return () => {
          if (draft === undefined || this.#held.get(field) !== undefined) return;
          if (this.#context.host.erasures.covers(draft)) return;
          this.#held.put(draft);
          this.#save(draft);
        };
      },
    };
  }

  /** Lists the draft of a removed item. It is not sent, because a reducer might accept the half-typed text. */
  #keepOrphan(draft: StoredDraft): void {
    if (draft.text === draft.was || draft.text.trim() === '') {
      this.#held.discard(draft);
      return;
    }
    const command = this.#commandOf(draft) ?? undefined;
    const verdict = command === undefined ? 'unknown' : this.#context.host.preview(command);
    this.#keep(draft, command, verdict instanceof RaftError ? verdict : fieldIsGone());
  }

  #keep(draft: StoredDraft, command: unknown, error: RaftError): void {
    // A crash can bring back a draft that was kept. If the user then types on, that is another change.
    const id = `draft.${draft.id}.${draft.index}.${checksumOf(draft.text)}`;
    void this.#held.handOver(draft, this.#changes.keep(id, command, draft.text, error));
  }
}

export const createDrafts = (context: SyncContext, changes: Changes): Drafts => new FieldDrafts(context, changes);
