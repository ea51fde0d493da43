/** Formats commands and states for the messages of a failed chaos test. */
import { canonicalText } from '../../linearizability/canonical-text.ts';
import { shortText } from '../../linearizability/explanation.ts';

const maxDepth = 4;
const maxElements = 3;
const maxFields = 20;

/**
 * Formats a value as JSON. Beyond `targetLength`, it abridges each long part separately, so that the short fields that
 * identify a command, such as its `op` and `id`, remain wherever they stand.
 */
export function outline(value: unknown, targetLength: number): string {
  let text = value === undefined ? shortText(value) : canonicalText(value);
  for (let depth = maxDepth; depth > 0 && text.length > targetLength; depth--) text = abridge(value, depth);
  return text;
}

function abridge(value: unknown, depth: number): string {
  if (depth > 0 && Array.isArray(value)) {
    const elements = value.slice(0, maxElements).map((element) => abridge(element, depth - 1));
    return `[${listed(elements, value.length)}]`;
  }
  if (depth === 0 || !isRecord(value)) return shortText(value);
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  const fields = names.slice(0, maxFields).map((name) => `${shortText(name)}:${abridge(value[name], depth - 1)}`);
  return `{${listed(fields, names.length)}}`;
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return Object.prototype.toString.call(value) === '[object Object]' && !('toJSON' in Object(value));
}

function listed(parts: readonly string[], total: number): string {
  return parts.join(',') + (total > parts.length ? ` … ${total - parts.length} more` : '');
}
