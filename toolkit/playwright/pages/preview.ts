/** Formats commands and results for the report of a failed test, in the test's process and in its pages. */

const maxLength = 300;
const maxValues = 100;

/** Formats the start of a value. Every test pays for this, so it does not format all of a large one. */
export function preview(value: unknown): string {
  if (value === undefined) return 'nothing';
  let visited = 0;
  const abridge = (_key: string, part: unknown): unknown => {
    if (++visited > maxValues) return '…';
    if (part instanceof Uint8Array) return `(${part.length} bytes)`;
    const isBeyondJson = typeof part === 'bigint' || (typeof part === 'number' && !Number.isFinite(part));
    if (isBeyondJson) return String(part);
    return typeof part === 'string' ? part.slice(0, maxLength) : part;
  };
  try {
    const text = JSON.stringify(value, abridge);
    return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
  } catch {
    return '(a value that is not plain data)';
  }
}
