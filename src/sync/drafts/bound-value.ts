/** Keeps one value of a draft and the fields of its name in agreement, for `bindForm`. */
import { isSame } from './form-values.ts';
import {
  type Field,
  isChoice,
  isSelect,
  offersOf,
  read,
  sanitized,
  takesText,
  textsOf,
  write,
} from './native-fields.ts';
import { hasNumbers, numberIn, shapedLike, spellingsOf } from './value-types.ts';

const mapItems = (value: unknown, convert: (item: unknown) => unknown): unknown =>
  Array.isArray(value) ? value.map(convert) : convert(value);

interface Row {
  readonly field: Field;
  readonly text: string;
}

/**
 * Remembers the fields and choices that the form had when it last agreed with `value`. That tells apart two parts of a
 * value that the form does not show: one that had a row or a choice has been removed, and any other has not arrived.
 */
export class BoundValue {
  /** What the form stands for. It is ahead of the draft if that has refused the input. */
  value: unknown;
  fields: readonly Field[] = [];
  /** The choices of each of `fields`. */
  #offers: readonly string[][] = [];
  /** A disabled field keeps its value, so its choices count as present until it is enabled. */
  #offered = new Set<string>();
  readonly #everOffered = new Set<string>();
  /** The rows that the page has removed from the present list. One that it puts back still has its text. */
  #removed = new WeakSet<Field>();
  readonly #initial: unknown;
  #isNumber: boolean;
  /** Whether a list of choices has the order of the form, and not one that the application gave it. */
  #isInFormOrder = false;

  constructor(initial: unknown) {
    this.#initial = initial;
    this.#isNumber = hasNumbers(initial);
  }

  /** Whether the fields are rows or text, and no choices. */
  get hasRows(): boolean {
    const { fields, value } = this;
    return Array.isArray(value) ? !fields.some(isChoice) : fields.some(takesText);
  }

  /** Overwrites the fields, except one that the user has just edited. */
  show(value: unknown, fields: readonly Field[], edited?: Field): void {
    this.#isNumber ||= hasNumbers(value);
    this.#isInFormOrder = false;
    this.#removed = new WeakSet();
    this.#offered.clear();
    this.#agree(value, fields, edited && [edited]);
  }

  /** Whether the fields or their choices are others than at the last agreement. */
  differs(fields: readonly Field[]): boolean {
    return (
      fields.length !== this.fields.length ||
      fields.some((field, i) => field !== this.fields[i] || !isSame(offersOf(field), this.#offers[i]))
    );
  }

  /** Whether an event of a field has news. A browser also fires `change` while a page removes the focused field. */
  isEditedIn(field: Field): boolean {
    const index = this.fields.indexOf(field);
    if (index < 0 || !takesText(field)) return true;
    return field.value !== textsOf(this.value)[Array.isArray(this.value) ? index : 0];
  }

  /** Takes the page's removals and the user's edit into the value, and shows it in the fields that have arrived. */
  follow(fields: readonly Field[], edited?: Field): void {
    const value = this.#asTexts(this.value, fields);
    const kinds = fields.length > 0 ? fields : this.fields;
    if (Array.isArray(value) && !kinds.some(isChoice)) {
      // A write would erase a half-typed date, whose value is empty.
      this.#agree(this.#changedTo(this.#rowsOf(value, fields, edited), fields), fields, this.fields.filter(takesText));
    } else if (edited === undefined) this.#agree(this.#without(this.#offered, fields), fields);
    else {
      this.value = this.#changedTo(this.#edited(value, fields, edited), fields);
      this.#isInFormOrder = true;
      this.#remember(fields);
    }
  }

  /** Stops waiting for choices that the form once had. A reset or "Edit" can bring back the value of such a choice. */
  dropWithdrawn(): void {
    const { fields } = this;
    if (fields.length === 0 || this.hasRows) return;
    const value = this.#without(this.#everOffered, fields);
    if (!isSame(value, this.value)) this.#agree(value, fields);
  }

  /** Makes the value what its fields show, if they have changed it or it lacks the shape of its `initial`. */
  settle(): void {
    const { fields } = this;
    if (fields.length === 0) return;
    const shaped = shapedLike(this.#initial ?? this.value, this.value);
    if (!isSame(shaped, this.value)) this.#agree(shaped, fields);
    this.value = this.#changedTo(sanitized(fields, this.#asTexts(this.value, fields)), fields);
  }

  #spellings(fields: readonly Field[]): ReadonlyMap<unknown, string> {
    return spellingsOf(this.#isNumber ? [...fields.flatMap(offersOf), ...this.#everOffered] : []);
  }

  /** Writes the numbers in a value as the fields do. */
  #asTexts(value: unknown, fields: readonly Field[]): unknown {
    if (!hasNumbers(value)) return value;
    const spellings = this.#spellings(fields);
    return mapItems(value, (item) => (typeof item === 'number' ? (spellings.get(item) ?? String(item)) : item));
  }

  /** Returns the value that texts of the fields stand for. */
  #changedTo(texts: unknown, fields: readonly Field[]): unknown {
    if (!this.#isNumber) return texts;
    if (isSame(texts, this.#asTexts(this.value, fields))) return this.value;
    const spellings = this.#spellings(fields);
    return mapItems(texts, (item) => {
      const number = typeof item === 'string' ? numberIn(item) : item;
      // The choice "1.10" must not become the choice "1.1".
      return (spellings.get(number) ?? item) === item ? number : item;
    });
  }

  #agree(value: unknown, fields: readonly Field[], spared: readonly Field[] = []): void {
    this.value = value;
    // A write would move the caret, or turn "1.0" into "1". Checking another radio button would undo the edit.
    const isShown =
      !Array.isArray(value) && (spared.length > 0 || isSame(this.#changedTo(read(fields, value), fields), value));
    const kept = new Set(spared);
    if (!isShown) write(fields, this.#asTexts(value, fields), (field) => kept.has(field));
    this.#remember(fields);
  }

  #remember(fields: readonly Field[]): void {
    this.fields = fields;
    this.#offers = fields.map(offersOf);
    if (!isDisabledSelect(fields)) this.#offered.clear();
    for (const text of this.#offers.flat()) {
      this.#offered.add(text);
      this.#everOffered.add(text);
    }
  }

  /** Returns the value without those of the `earlier` choices that the fields lack. */
  #without(earlier: ReadonlySet<string>, fields: readonly Field[]): unknown {
    const { value } = this;
    if (typeof value === 'boolean') return value && fields.length > 0;
    if (fields.length === 0 && this.fields.some(takesText)) return Array.isArray(value) ? [] : '';
    const isLoading = fields.some((field) => isSelect(field) && field.length === 0 && !this.fields.includes(field));
    if (isLoading || isDisabledSelect(fields) || (!Array.isArray(value) && fields.some(takesText))) return value;

    const places = new Map(fields.flatMap(offersOf).map((text, i) => [text, i]));
    const spellings = this.#spellings(fields);
    const textOf = (item: unknown): string => spellings.get(item) ?? String(item);
    const remains = (item: unknown): boolean => places.has(textOf(item)) || !earlier.has(textOf(item));
    if (!Array.isArray(value)) return remains(value) ? value : '';
    const placeOf = (item: unknown): number => places.get(textOf(item)) ?? places.size;
    const remaining = value.filter(remains);
    return this.#isInFormOrder ? remaining.toSorted((one, other) => placeOf(one) - placeOf(other)) : remaining;
  }

  #edited(value: unknown, fields: readonly Field[], edited: Field): unknown {
    if (!Array.isArray(value)) return read(fields, value);
    const known = new Set([...this.fields, edited]);
    write(fields, value, (field) => known.has(field) && (field === edited || !isSelect(field)));
    const shown = read(fields, value) as string[];
    if (fields.some(takesText)) return shown;
    const present = new Set([...shown, ...fields.flatMap(offersOf)]);
    return [...shown, ...textsOf(value).filter((text) => !present.has(text) && !this.#everOffered.has(text))];
  }

  /** Returns the list that the rows stand for, followed by the values whose rows have not arrived. */
  #rowsOf(value: readonly unknown[], fields: readonly Field[], edited: Field | undefined): unknown[] {
    const texts = textsOf(value);
    const places = new Map(this.fields.map((field, i) => [field, i]));
    const present = new Set(fields);
    const left = this.fields
      .map((field, i) => ({ field, text: texts[i] ?? '' }))
      .filter((row) => !present.has(row.field));
    const arrived = fields.filter((field) => !places.has(field) && !this.#removed.has(field));
    const successors = pair(arrived, left);
    const waiting = texts.slice(this.fields.length);
    const lastKnown = fields.findLastIndex((field) => places.has(field) || successors.has(field));

    const rows = fields.map((field, i) => {
      const before = places.get(successors.get(field)?.field ?? field);
      const isAwaited = before === undefined && i > lastKnown && !this.#removed.has(field);
      const text = (isAwaited ? waiting.shift() : texts[before ?? -1]) ?? '';
      if (field === edited || this.#removed.has(field)) return field.value;
      if (!isSelect(field)) return places.has(field) ? field.value : text;
      const isLost = this.#offers[before ?? -1]?.includes(text) === true && !offersOf(field).includes(text);
      return isLost && !isDisabledSelect([field]) ? '' : text;
    });
    for (const { field } of left) this.#removed.add(field);
    for (const field of fields) this.#removed.delete(field);
    if (edited !== undefined) return waiting.some((text) => text !== '') ? [...rows, ...waiting] : rows;

    // A blank row that is added at the end is no input. A page may add one whenever the draft changes.
    const all = [...rows, ...waiting];
    const length = texts.length - Math.max(0, this.fields.length - fields.length);
    while (all.length > Math.max(0, length) && all.at(-1) === '') all.pop();
    return all;
  }
}

const isDisabledSelect = (fields: readonly Field[]): boolean =>
  fields.some((field) => isSelect(field) && field.matches(':disabled'));

/** Finds the row that each new field replaces: the one whose text the page has rendered into it, or else the next. */
function pair(arrived: readonly Field[], left: readonly Row[]): Map<Field, Row> {
  const pairs = new Map<Field, Row>();
  const byText = new Map<string, Row[]>();
  for (const row of left.toReversed()) {
    const equal = byText.get(row.text) ?? [];
    byText.set(row.text, equal);
    equal.push(row);
  }
  for (const field of arrived) {
    const row = byText.get(field.value)?.pop();
    if (row !== undefined) pairs.set(field, row);
  }
  // Text that no row had is a default of the markup, such as a first option, so the other matches are chance.
  const isRendered = pairs.size === Math.min(arrived.length, left.length) && arrived.some(({ value }) => value !== '');
  if (isRendered) return pairs;
  return new Map(arrived.flatMap((field, i) => (left[i] ? [[field, left[i]] as const] : [])));
}
