/** Implements `SyncTracker.draft`: keeps typed text from the first keystroke until its command is stored. */
import { validateFunction } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import { isBefore, noCutoff, type Stamp } from '../storage/erasure-mark.ts';
import type { Changes, Drafts, Sent, SyncContext } from './context.ts';
import { DraftStore, type StoredDraft } from './draft-store.ts';
import type { PageEvent } from './environment.ts';
import { blockingError, checksumOf } from './kept-rows.ts';
import type { Draft, SubmitOptions, Submitted } from './types.ts';
import { whenUserChanges } from './user-change.ts';

/** How long a page that is closing may need to release its locks. */
const closingMs = 2000;

interface Field {
  readonly draft: Draft;
  readonly listeners: Set<() => void>;
}

const fieldIsGone = (): RaftError =>
  new RaftError('REJECTED', "the draft's field is gone", { userMessage: 'What you were editing has been removed.' });

/**
 * A stored draft is free, shown in one tab's field, or being handed over to `Changes`. In the last two states its tab
 * holds a lock on it, which the browser releases when the tab ends. A tab claims free drafts for its vacant fields.
 */
class FieldDrafts implements Drafts {
  readonly #context: SyncContext;
  readonly #changes: Changes;
  readonly #store: DraftStore;
  readonly #fields = new Map<string, Field>();
  /** By field. The collections below are by id. */
  readonly #shown = new Map<string, StoredDraft>();
  readonly #locks = new Map<string, Promise<(() => void) | null>>();
  readonly #typedHere = new Set<string>();
  readonly #handovers = new Map<string, 'running' | 'failed'>();
  #phase: 'unused' | 'active' | 'suspended' | 'stopped' = 'unused';
  /** The cutoff of the last erasure that this tab has applied to the drafts. */
  #cutoff: Stamp = noCutoff;

  constructor(context: SyncContext, changes: Changes) {
    this.#context = context;
    this.#changes = changes;
    this.#store = new DraftStore(context);
    // This comes before the host deletes the stored drafts, of which this tab gets no `storage` event.
    context.host.erasures.subscribe(() => this.#eraseCovered());
    if (context.signal.aborted) this.#stop();
    else context.signal.addEventListener('abort', () => this.#stop());
  }

  count(): number {
    return [...this.#shown.values()].filter((draft) => this.#commandOf(draft) !== null).length;
  }

  of(name: string): Draft {
    this.#start();
    const field = this.#fields.get(name) ?? this.#createField(name);
    this.#fields.set(name, field);
    return field.draft;
  }

  reconcile(): void {
    this.#applyErasure();
    this.#start();
    for (const draft of [...this.#shown.values()]) {
      // Repeating a failed handover unasked would never end.
      if (!this.#handovers.has(draft.id) && this.#isOrphan(draft)) this.#keepOrphan(draft);
    }
  }

  #createField(name: string): Field {
    const listeners = new Set<() => void>();
    const getSnapshot = (): string | undefined => this.#shown.get(name)?.text;
    const withShown = (step: (draft: StoredDraft) => void) => (): void => {
      const shown = this.#shown.get(name);
      if (shown !== undefined) step(shown);
    };
    const draft: Draft = {
      getSnapshot,
      subscribe(listener) {
        validateFunction(listener, 'listener');
        const notify = (): void => listener(getSnapshot());
        notify();
        listeners.add(notify);
        return () => void listeners.delete(notify);
      },
      type: (text) => this.#type(name, text),
      save: withShown((shown) => this.#save(shown)),
      submit: (options) => this.#submit(name, options),
      discard: withShown((shown) => this.#discard(shown)),
    };
    return { draft, listeners };
  }

  #start(): void {
    const { environment, options, signal } = this.#context;
    if (this.#phase !== 'unused' || options.drafts === undefined) return;
    this.#phase = 'active';
    environment.listen((event) => this.#onPageEvent(event), signal);
    void this.#restore();
  }

  /** Leaves the drafts to the next tracker. Their text stays visible, because a blocked page keeps its forms. */
  #stop(): void {
    this.#phase = 'stopped';
    this.#unlockAll();
    whenUserChanges(this.#context, () => this.#hideAll());
    if (!this.#isSignedOut) return;
    for (const id of this.#store.ids()) this.#store.delete(id);
    this.#context.environment.memory.erase(this.#context.group.id);
    this.#hideAll();
  }

  #onPageEvent(event: PageEvent): void {
    if (event.kind === 'suspend') {
      // A page in the back-forward cache must hold no locks.
      this.#phase = 'suspended';
      this.#hideAll();
      this.#unlockAll();
    } else if (event.kind === 'resume' || event.kind === 'focus') {
      this.#phase = 'active';
      // A tab often gets the focus because another one is closing.
      void this.#restore(event.kind === 'focus' ? closingMs : 0);
    } else if (event.kind === 'storage' && event.isDeleted) {
      // Another tab has applied an erasure, or has released a saved draft before its deletion was visible here.
      const draft = [...this.#shown.values()].find(({ id }) => this.#store.keyOf(id) === event.key);
      if (draft !== undefined) this.#erase(draft);
    }
  }

  get #isSignedOut(): boolean {
    return this.#context.group.status().stopped?.code === 'SIGNED_OUT';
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
    const shown = this.#shown.get(field);
    if (shown !== undefined) return shown;
    const { environment } = this.#context;
    const was = this.#valueOf(field) ?? '';
    return { id: environment.randomId(), field, text: was, was, ...this.#store.stamp() };
  }

  #type(field: string, text: unknown): void {
    if (typeof text !== 'string') throw new RaftError('INVALID_ARGUMENT', 'the text of a draft must be a string');
    const { environment } = this.#context;
    const { id, was } = this.#currentOf(field);
    const draft = { id, field, text, was, ...this.#store.stamp() };
    if (this.#phase === 'active' && !this.#locks.has(id)) {
      this.#locks.set(id, environment.lock(this.#store.keyOf(id), closingMs));
    }
    if (!this.#isSignedOut) this.#store.write(draft);
    this.#typedHere.add(id);
    this.#show(field, draft);
  }

  #save(draft: StoredDraft): void {
    if (this.#isBlocked) return;
    const command = this.#commandOf(draft);
    if (this.#isOrphan(draft)) this.#keepOrphan(draft);
    else if (command === null) this.#discard(draft);
    else if (command !== undefined) this.#sendOrKeep(draft, command);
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
    this.#discard(draft);
    return {};
  }

  #send(draft: StoredDraft, command: unknown, options: SubmitOptions | undefined): Submitted<unknown> {
    // Sending can render at once, and a field that loses the focus then saves again.
    if (this.#handovers.get(draft.id) === 'running') return {};
    this.#handovers.set(draft.id, 'running');
    let sent: Sent;
    try {
      sent = this.#changes.send(command, options);
    } finally {
      this.#handovers.delete(draft.id);
    }
    const { stored, ...submitted } = sent;
    if (submitted.error === undefined) void this.#handOver(draft, stored);
    return submitted;
  }

  #sendOrKeep(draft: StoredDraft, command: unknown): void {
    const { error } = this.#send(draft, command, { quiet: true });
    if (error === undefined) return;
    // The text stays in its field if the user can still save it there, for example by shortening it.
    if (this.#valueOf(draft.field) === draft.was) this.#changes.report(error);
    else this.#keep(draft, command, error);
  }

  /** Lists the draft of a removed item. It is not sent, because a reducer might accept the half-typed text. */
  #keepOrphan(draft: StoredDraft): void {
    if (draft.text === draft.was || draft.text.trim() === '') {
      this.#discard(draft);
      return;
    }
    const command = this.#commandOf(draft) ?? undefined;
    const verdict = command === undefined ? 'unknown' : this.#context.host.preview(command, 'in-force');
    this.#keep(draft, command, verdict instanceof RaftError ? verdict : fieldIsGone());
  }

  #keep(draft: StoredDraft, command: unknown, error: RaftError): void {
    // A crash can bring back a draft that was kept. If the user then types on, that is another change.
    const id = `draft.${draft.id}.${draft.index}.${checksumOf(draft.text)}`;
    void this.#handOver(draft, this.#changes.keep(id, command, draft.text, error));
  }

  async #handOver(draft: StoredDraft, stored: Promise<boolean>): Promise<void> {
    this.#handovers.set(draft.id, 'running');
    this.#vacate(draft);
    if (await stored) {
      this.#discard(draft);
      return;
    }
    this.#handovers.set(draft.id, 'failed');
    this.#unlock(draft.id);
    await this.#restore();
  }

  #discard(draft: StoredDraft): void {
    this.#store.delete(draft.id);
    this.#handovers.delete(draft.id);
    this.#typedHere.delete(draft.id);
    this.#unlock(draft.id);
    this.#vacate(draft);
  }

  #applyErasure(): void {
    if (isBefore(this.#cutoff, this.#context.host.erasures.cutoff)) this.#eraseCovered();
  }

  #eraseCovered(): void {
    if (this.#phase === 'stopped') return;
    const { erasures } = this.#context.host;
    this.#cutoff = erasures.cutoff;
    const drafts = this.#store.ids().flatMap((id) => this.#store.read(id) ?? []);
    const earlier = drafts.filter((draft) => erasures.covers(draft));
    if (earlier.some(({ id }) => !this.#typedHere.has(id))) void this.#changes.reportErasure();
    for (const draft of earlier) this.#erase(draft);
  }

  /** Deletes a draft from the disk, but takes no text away from a user who is typing it. */
  #erase(draft: StoredDraft): void {
    if (this.#typedHere.has(draft.id)) this.#store.moveToMemory({ ...draft, ...this.#store.stamp() });
    else this.#discard(draft);
  }

  /** Notifies at once, or a controlled input would lose its caret. */
  #show(field: string, draft: StoredDraft | undefined): void {
    if (draft === undefined) this.#shown.delete(field);
    else this.#shown.set(field, draft);
    this.#context.changed();
    for (const notify of [...(this.#fields.get(field)?.listeners ?? [])]) this.#context.guarded(notify);
  }

  #hideAll(): void {
    for (const field of [...this.#shown.keys()]) this.#show(field, undefined);
  }

  #vacate({ id, field }: StoredDraft): void {
    if (this.#shown.get(field)?.id !== id) return;
    this.#show(field, undefined);
    // A second draft of this field may have waited for it.
    void this.#restore();
  }

  #unlock(id: string): void {
    void this.#locks.get(id)?.then((release) => release?.());
    this.#locks.delete(id);
  }

  #unlockAll(): void {
    for (const id of this.#locks.keys()) this.#unlock(id);
  }

  /** Claims the free drafts, first those that this tab had before a reload. */
  async #restore(waitForOthersMs = 0): Promise<void> {
    const ids = this.#store.ids();
    const own = ids.filter((id) => this.#store.isOwn(id));
    const others = ids.filter((id) => !own.includes(id));
    await Promise.all(own.map((id) => this.#claim(id, closingMs)));
    await Promise.all(others.map((id) => this.#claim(id, waitForOthersMs)));
  }

  #readIfWanted(id: string): StoredDraft | undefined {
    if (this.#phase !== 'active' || this.#handovers.get(id) === 'running') return undefined;
    const draft = this.#store.read(id);
    return draft === undefined || this.#shown.has(draft.field) ? undefined : draft;
  }

  async #claim(id: string, waitMs: number): Promise<void> {
    if (this.#readIfWanted(id) === undefined) return;
    const lock = this.#context.environment.lock(this.#store.keyOf(id), waitMs);
    const release = await lock;
    if (release === null) return;
    this.#applyErasure();
    const draft = this.#readIfWanted(id);
    if (draft === undefined) {
      release();
      return;
    }
    this.#locks.set(id, lock);
    this.#store.markOwn(id);
    // A page can end after it has sent a draft, and before it has deleted it.
    const isSaved = !this.#isBlocked && !this.#isOrphan(draft) && this.#commandOf(draft) === null;
    if (isSaved) this.#discard(draft);
    else this.#show(draft.field, draft);
  }
}

export const createDrafts = (context: SyncContext, changes: Changes): Drafts => new FieldDrafts(context, changes);
