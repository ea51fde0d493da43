/** Reads every kind of form field in one way, for `edited-fields.ts`. */

export const isToggle = (field: Element): field is HTMLInputElement =>
  field instanceof HTMLInputElement && ['checkbox', 'radio'].includes(field.type);

/** Whether a field offers values to choose from, and takes neither text nor a file. */
export const isChooser = (field: Element): boolean =>
  isToggle(field) || field.matches('select, input[type=range], input[type=color]');

export const isRichText = (field: Element): field is HTMLElement =>
  field instanceof HTMLElement && field.isContentEditable && !('value' in field);

/** Returns a string that changes with a field's content. It is empty for a blank field. */
export function contentOf(field: Element): string {
  if (isToggle(field)) return field.checked ? 'checked' : '';
  if (field instanceof HTMLSelectElement) {
    if (!field.multiple && field.selectedIndex === 0) return '';
    return [...field.selectedOptions].map(({ index }) => index).join();
  }
  if (isRichText(field)) return field.textContent.trim() === '' && !field.querySelector('img') ? '' : field.innerHTML;
  // A half-typed number or date has an empty value.
  if (field instanceof HTMLInputElement && field.validity.badInput) return 'incomplete';
  // A closed shadow root hides its fields.
  return 'value' in field ? String(field.value) : 'hidden';
}

const isTextBox = (field: Element): field is HTMLInputElement | HTMLTextAreaElement =>
  field instanceof HTMLTextAreaElement ||
  (field instanceof HTMLInputElement &&
    !/^(checkbox|radio|range|color|file|hidden|submit|reset|button|image)$/.test(field.type));

/** Guesses the content before an edit that nothing has announced, as with autofill. Undefined if it is unknown. */
export function defaultContentOf(field: Element): string | undefined {
  if (isToggle(field)) return field.checked ? '' : 'checked';
  if (field instanceof HTMLSelectElement) return undefined;
  return 'defaultValue' in field ? String(field.defaultValue) : '';
}

/** Whether a user or a script has given a field content that is not in its markup. */
export function isFilled(field: Element): boolean {
  if (field.matches(':disabled, [readonly]')) return false;
  if (isToggle(field)) return field.checked !== field.defaultChecked;
  if (contentOf(field) === '') return false;
  if (field instanceof HTMLSelectElement) return [...field.selectedOptions].some((option) => !option.defaultSelected);
  if (!isTextBox(field)) return isRichText(field) || field.matches('[type=file]');
  // React copies the value to `defaultValue`, so a comparison shows nothing. Only an untouched field follows its
  // default.
  const copy = field.cloneNode(true) as typeof field;
  copy.defaultValue = '';
  return copy.value !== '';
}

/** Returns the words and numbers in a value, without the case and punctuation that a schema might change. */
export function wordsIn(value: unknown, seen: Set<unknown> = new Set()): string[] {
  if (typeof value === 'number') return wordsIn(String(value));
  if (typeof value === 'string') return value.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || seen.has(value)) return [];
  seen.add(value);
  const parts: unknown[] = value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
  return parts.flatMap((part) => wordsIn(part, seen));
}

function textOf(field: Element): string {
  if (isRichText(field)) return field.innerText;
  return isTextBox(field) ? field.value : '';
}

/** Whether a field has free text. A command would repeat that, whereas it may encode a date or a choice in any way. */
export const hasFreeText = (field: Element): boolean =>
  !field.matches('[type=datetime-local], [type=week], [type=password]') && /\p{L}/u.test(textOf(field));

/** Whether a field has text, and `words` has all of it. */
export function isQuotedIn(words: ReadonlySet<string>, field: Element): boolean {
  const typed = wordsIn(textOf(field));
  return typed.length > 0 && typed.every((word) => words.has(word));
}
