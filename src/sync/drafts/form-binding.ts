/** Keeps a draft and a form in agreement, for `bindForm`, which tells it when either may have changed. */
import { invalid } from '../../arguments.ts';
import { BoundValue } from './bound-value.ts';
import { formInternals } from './form-internals.ts';
import { emptiedNames, type Layout, layoutOf, renumberings } from './form-layout.ts';
import type { FormDraft } from './form-types.ts';
import { copyValues, type FormValues, isSame } from './form-values.ts';
import { type Field, isChoice } from './native-fields.ts';
import { fieldsFor, mismatchOf } from './value-types.ts';

/** The keys of each draft that have had their warning. */
const warned = /* @__PURE__ */ new WeakMap<object, Set<string>>();

function emptyLike(value: unknown): unknown {
  if (Array.isArray(value)) return [];
  return typeof value === 'boolean' ? false : '';
}

/** A value that changes in the draft overwrites its fields. Otherwise the draft follows the form. */
export class FormBinding {
  readonly #draft: FormDraft<FormValues, never>;
  readonly #form: HTMLFormElement;
  readonly #bound = new Map<string, BoundValue>();
  /** The draft's values at the last `show`. */
  #seen: FormValues = {};
  /** The form at the last `follow`. */
  #layout: Layout;
  /** The lists that the running script has shortened in the draft. It may go on to remove their rows. */
  readonly #shortened = new Set<string>();
  /** The messages of the mismatches that have been reported. */
  readonly #reported = new Set<string>();
  #isSettling = false;

  constructor(draft: FormDraft<FormValues, never>, form: HTMLFormElement) {
    this.#draft = draft;
    this.#form = form;
    this.#layout = layoutOf(form);
  }

  /** @throws RaftError INVALID_ARGUMENT if the form has fields that cannot hold the value of their name */
  validate(): void {
    const [mismatch] = this.#mismatches(layoutOf(this.#form, this.#layout));
    if (mismatch !== undefined) throw invalid(mismatch);
  }

  /**
   * Shows the values that have changed in the draft. It takes no removals, because the page may be half rendered.
   * @returns whether `follow` must be called, since a field may show another value than it was given
   */
  show(edited?: Field): boolean {
    const seen = this.#seen;
    this.#seen = copyValues(this.#draft.getSnapshot());
    let layout: Layout | undefined;
    for (const [name, value] of Object.entries(this.#seen)) {
      const known = this.#bound.get(name);
      if (known !== undefined && (isSame(value, seen[name]) || isSame(value, known.value))) continue;
      const bound = known ?? new BoundValue(formInternals.get(this.#draft)?.initial[name]);
      this.#bound.set(name, bound);
      if (Array.isArray(value) && Array.isArray(bound.value) && value.length < bound.value.length) this.#shorten(name);
      layout ??= layoutOf(this.#form, this.#layout);
      bound.show(value, this.#fieldsOf(name, layout), edited?.name === name ? edited : undefined);
    }
    // A subscriber that answers a correction with its own would otherwise alternate with it forever.
    return layout !== undefined && !this.#isSettling;
  }

  /** Overwrites all fields, which a reset has given the values of the markup. */
  showAll(edited?: Field): void {
    this.#layout = layoutOf(this.#form, this.#layout);
    this.#seen = copyValues(this.#draft.getSnapshot());
    for (const [name, bound] of this.#bound) {
      bound.show(this.#seen[name], this.#fieldsOf(name, this.#layout), edited?.name === name ? edited : undefined);
    }
  }

  isEditedIn(field: Field): boolean {
    return this.#bound.get(field.name)?.isEditedIn(field) ?? false;
  }

  /**
   * Stores what the user and the page have changed, and fills the fields that have arrived.
   * @param touched elements that have changed in place. A browser chooses another option when a select does.
   */
  follow(touched: ReadonlySet<Element>, edited?: Field): void {
    this.show(edited);
    const before = this.#layout;
    const now = layoutOf(this.#form, before);
    this.#layout = now;
    this.#warnOfSkipped();
    this.#reportMismatches();
    this.#store(() => {
      this.#renumber(before, now);
      const emptied = emptiedNames(before, now, (name) => this.#isList(name, before), touched);
      for (const [name, bound] of this.#bound) {
        const fields = this.#fieldsOf(name, now);
        if (edited !== undefined && fields.includes(edited)) bound.follow(fields, edited);
        else if (bound.differs(fields) || fields.some((field) => touched.has(field))) {
          const isKept = fields.length === 0 ? !emptied.has(name) : this.#hasCaughtUp(name, fields);
          if (isKept) bound.show(bound.value, fields);
          else bound.follow(fields);
        }
      }
    }, edited);
    this.#settle();
  }

  /** Prepares the draft for a submission. */
  dropWithdrawn(): void {
    this.#store(() => {
      for (const bound of this.#bound.values()) bound.dropWithdrawn();
    });
  }

  #settle(): void {
    const change = (): void => {
      for (const bound of this.#bound.values()) bound.settle();
    };
    this.#isSettling = true;
    try {
      this.#storeChanges(change, () => false);
    } finally {
      this.#isSettling = false;
    }
  }

  #store(change: () => void, edited?: Field): void {
    const rows = new Set([...this.#bound].filter(([, { hasRows }]) => hasRows).map(([name]) => name));
    // A user can remove or move a row, but not a choice.
    this.#storeChanges(change, (name) => edited !== undefined || rows.has(name));
  }

  #storeChanges(change: () => void, isInput: (name: string) => boolean): void {
    const earlier = new Map([...this.#bound].map(([name, { value }]) => [name, value]));
    change();
    const changed = [...this.#bound].filter(([name, { value }]) => !isSame(value, earlier.get(name)));
    if (changed.length === 0) return;
    const hasInput = changed.some(([name]) => isInput(name));
    const store = (hasInput ? undefined : formInternals.get(this.#draft)?.withdraw) ?? this.#draft.set;
    store(Object.fromEntries(changed.map(([name, { value }]) => [name, value])));
  }

  /** Returns the fields of a name, and what its value must be if they cannot hold it. */
  #match(name: string, layout: Layout, value: unknown): { fields: readonly Field[]; mismatch: string | null } {
    const like = formInternals.get(this.#draft)?.initial[name] ?? value;
    const fields = fieldsFor(like, layout.fields.get(name) ?? []);
    return { fields, mismatch: mismatchOf(like, fields) };
  }

  #fieldsOf(name: string, layout: Layout): readonly Field[] {
    const { fields, mismatch } = this.#match(name, layout, this.#seen[name]);
    return mismatch === null ? fields : [];
  }

  #mismatches(layout: Layout): string[] {
    return Object.entries(this.#draft.getSnapshot()).flatMap(([name, value]) => {
      const { mismatch } = this.#match(name, layout, value);
      return mismatch === null ? [] : `bindForm cannot bind "${name}": its value in \`initial\` must be ${mismatch}`;
    });
  }

  /** No caller can catch the error of a field that arrives later. */
  #reportMismatches(): void {
    for (const mismatch of this.#mismatches(this.#layout)) {
      if (this.#reported.has(mismatch)) continue;
      this.#reported.add(mismatch);
      reportError(invalid(mismatch));
    }
  }

  /** Whether each item of a value has a field of its own. */
  #isList(name: string, { fields }: Layout): boolean {
    return Array.isArray(this.#seen[name]) && fields.get(name)?.[0]?.type !== 'select-multiple';
  }

  #renumber(before: Layout, now: Layout): void {
    const moves = renumberings(before, now).filter(([from]) => this.#bound.has(from));
    const values = new Map([
      ...moves.map(([from]) => [from, emptyLike(this.#bound.get(from)?.value)] as const),
      ...moves.map(([from, to]) => [to, this.#bound.get(from)?.value] as const),
    ]);
    for (const [name, value] of values) this.#bound.get(name)?.show(value, this.#fieldsOf(name, now));
  }

  #shorten(name: string): void {
    this.#shortened.add(name);
    // The inner task follows the observer's, if the script changes the form.
    queueMicrotask(() => queueMicrotask(() => this.#shortened.delete(name)));
  }

  /** Whether the page has only removed the rows that it had already removed from the draft. */
  #hasCaughtUp(name: string, fields: readonly Field[]): boolean {
    const value = this.#seen[name];
    return (
      this.#shortened.has(name) && !fields.some(isChoice) && Array.isArray(value) && value.length === fields.length
    );
  }

  #warnOfSkipped(): void {
    const keys = warned.get(this.#draft) ?? new Set();
    warned.set(this.#draft, keys);
    for (const name of this.#layout.skipped) {
      if (!this.#bound.has(name) || this.#layout.fields.has(name) || keys.has(name)) continue;
      keys.add(name);
      const remedy = this.#layout.secrets.has(name)
        ? 'looks like a secret, which must not be stored. Remove the key from `initial`, and'
        : 'is no native field, or has a file. Call `draft.set` when it changes, or remove the key from `initial` and';
      // oxlint-disable-next-line no-console -- Nothing else tells the developer that the key is submitted empty.
      console.warn(
        `flotilla: bindForm does not put "${name}" into the draft: its field ${remedy} read the field when you submit.`,
      );
    }
  }
}
