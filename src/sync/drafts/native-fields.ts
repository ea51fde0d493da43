/** Finds, reads and writes the fields that a draft may store, for `bindForm`. */
import { isToggle } from './field-values.ts';

export type Field = HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement;

const secretAutocomplete = /\bcc-|password|one-time-code/i;
const secretName =
  /\b(pass ?(word|wd|code|phrase)|pwd|otp|cv[cv]|csc|iban|credit ?card|(cc|card) ?(no|num|number|exp[a-z]*))\b/i;

/** A field stays secret when a button reveals its password by changing its type. */
export const secrets: WeakSet<Node> = /* @__PURE__ */ new WeakSet();

export function isSecret(field: Field): boolean {
  const words = field.name.replace(/([a-z])([A-Z])/g, '$1 $2').replace(/[^a-z]+/gi, ' ');
  const autocomplete = field.getAttribute('autocomplete') ?? '';
  if (field.type === 'password' || secretAutocomplete.test(autocomplete) || secretName.test(words)) secrets.add(field);
  return secrets.has(field);
}

export const isField = (element: Element): element is Field =>
  element.matches('input, select, textarea') && !/^(file|submit|reset|button|image)$/.test((element as Field).type);

export const isSelect = (field: Field): field is HTMLSelectElement => field instanceof HTMLSelectElement;

/** Whether a field can contribute any number of values to a list, unlike a row, which has one. */
export const isChoice = (field: Field): boolean => isToggle(field) || field.type === 'select-multiple';

export const takesText = (field: Field): boolean => !isToggle(field) && !isSelect(field);

export const textsOf = (value: unknown): string[] => [value ?? ''].flat().map(String);

/** Returns the values among which a field lets its user choose. `FormData` omits a disabled option. */
export function offersOf(field: Field): string[] {
  if (!isSelect(field)) return isToggle(field) ? [field.value] : [];
  const enabled = [...field.options].filter(
    (option) => option.closest('option[disabled], optgroup[disabled]') === null,
  );
  return enabled.map(({ value }) => value);
}

/** Reads the fields of one name as a boolean, a list of texts or a text, whichever `like` is. */
export function read(fields: readonly Field[], like: unknown): unknown {
  if (typeof like === 'boolean') return fields.some((field) => isToggle(field) && field.checked);
  const texts = fields.flatMap((field) => {
    if (isSelect(field)) return [...field.selectedOptions].map(({ value }) => value);
    return isToggle(field) && !field.checked ? [] : [field.value];
  });
  return Array.isArray(like) ? texts : (texts[0] ?? '');
}

/** Returns the index among a value's texts for each field that is no choice. It can be past their end. */
function placesOf(fields: readonly Field[], value: unknown): Map<Field, number> {
  const texts = textsOf(value);
  const offered = new Set(Array.isArray(value) ? fields.filter(isChoice).flatMap(offersOf) : []);
  const free = texts.flatMap((text, i) => (offered.has(text) ? [] : i));
  const rows = fields.filter((field) => !isChoice(field));
  return new Map(rows.map((field, i) => [field, free[i] ?? texts.length + i - free.length]));
}

/** Shows a value in the fields of one name, except in those that `keeps` accepts. */
export function write(fields: readonly Field[], value: unknown, keeps?: (field: Field) => boolean): void {
  const texts = textsOf(value);
  const chosen = new Set(texts);
  const places = placesOf(fields, value);
  for (const field of fields) {
    if (keeps?.(field)) continue;
    if (isToggle(field as Element)) (field as HTMLInputElement).checked = value === true || chosen.has(field.value);
    else if (isSelect(field) && field.multiple) {
      for (const option of field.options) option.selected = chosen.has(option.value);
    } else field.value = texts[places.get(field) ?? -1] ?? '';
  }
}

/**
 * Returns a value as its fields accept it. A slider has limits and is never empty, and a date field takes only dates.
 */
export function sanitized(fields: readonly Field[], value: unknown): unknown {
  const texts = textsOf(value);
  let isChanged = false;
  for (const [field, place] of placesOf(fields, value)) {
    const text = texts[place] ?? '';
    if (isSelect(field) || field.value === text) continue;
    // The field itself may have the user's spelling of a number, or the format of a widget.
    const copy = field.cloneNode() as typeof field;
    copy.value = text;
    if (copy.value === text) continue;
    texts[place] = copy.value;
    isChanged = true;
  }
  if (!isChanged) return value;
  return Array.isArray(value) ? Array.from(texts, (text: string | undefined) => text ?? '') : texts[0];
}
