/**
 * Finds a reducer that loses a `Table` in a deep copy. `structuredClone`, a spread and cloning packages turn it into
 * `{}`, and JSON into a plain object. A sealed group rejects such a command (C38), so what is found here is part of the
 * log's meaning.
 *
 * Nothing distinguishes such a copy from any other object. So if a command's output looks like one, the reducer runs
 * again, on tables with an enumerable mark that the copy retains.
 */
import { recognizeAcrossCopies } from '../../copies.ts';
import { isTable, readingRows, Table } from '../../encoding/immutable-sorted-map.ts';
import { isExhaustion, isPinFailure } from './local-failures.ts';
import { type Replacements, withReplacements } from './replacements.ts';
import { isDate } from '../../encoding/is-date.ts';
import { holdsTables, isCanonical, withParts } from '../data/plain-data.ts';
import { runRules } from './run-rules.ts';

/** The only field of a marked table that a clone retains. Its value is `'json'` if the entries are retained too. */
const mark = 'flotilla: a table';

const remedy =
  'structuredClone, spreading and cloning packages turn a Table into {}, and JSON into a plain object. Copy only the ' +
  'objects around it, as in { ...state, title }, and change it with `set` and `delete`';

type AnyTable = Table<unknown, unknown>;
type Fields = Readonly<Record<string, unknown>>;

const isContainer = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !(value instanceof Uint8Array) && !isDate(value);

/** Rejects a command or a migration that has lost a table. */
export class ClonedTable extends TypeError {
  static {
    recognizeAcrossCopies(this, 'ClonedTable');
  }
}

/** Marks a table, and those that are derived from it. */
function markTable<Marked extends object>(table: Marked): Marked {
  const marking = (method: 'set' | 'delete'): PropertyDescriptor => ({
    value: (...given: unknown[]) =>
      markTable(Reflect.apply(Reflect.get(Table.prototype, method), table, given) as object),
  });
  if (mark in table) return table;
  return Object.defineProperties(table, {
    [mark]: { value: true, enumerable: true },
    set: marking('set'),
    delete: marking('delete'),
  });
}

/** A schema's output is not canonical, although its parts can be. */
const mayHoldTables = (value: unknown): value is object =>
  holdsTables(value) || (isContainer(value) && !isCanonical(value));

/** Returns plain data with marked tables. It copies only the paths to them, and no rows. */
function withMarks(value: unknown): unknown {
  if (!mayHoldTables(value)) return value;
  if (isTable(value)) return markTable(Table.twinOf(value));
  return withParts(value, Object.values(value).map(withMarks));
}

/** Returns the tables of a value that are not in a row of another. */
export function outerTablesOf(value: unknown): readonly object[] {
  if (isTable(value)) return [value];
  return mayHoldTables(value) ? Object.values(value).flatMap(outerTablesOf) : [];
}

/** Marks the objects that `structuredClone` has made of the tables in `original`, and returns `copy`. */
function markClones(original: unknown, copy: unknown, visited: Set<object>): unknown {
  if (!isContainer(original) || !isContainer(copy) || visited.has(copy)) return copy;
  visited.add(copy);
  if (isTable(original)) Reflect.set(copy, mark, true);
  else for (const [key, part] of Object.entries(original)) markClones(part, (copy as Fields)[key], visited);
  return copy;
}

/**
 * Runs an action during which copies are also marked if their table comes from a variable of the module, such as a
 * template. Only `structuredClone` and JSON allow that for any table. The tables of `initial` get a mark for the time.
 */
function markingCopies<Value>(initial: unknown, action: () => Value): Value {
  // oxlint-disable-next-line no-restricted-globals -- it is no source of time, randomness or input
  const globals = globalThis;
  const clone = globals.structuredClone;
  function toJSON(this: AnyTable, key?: string): Fields {
    // Only `JSON.stringify` passes a key. A reducer that calls the method wants a plain object.
    return { ...(Object.fromEntries(this) as Fields), ...(key !== undefined && { [mark]: 'json' }) };
  }
  const tables = outerTablesOf(initial);
  const install = (replacements: Replacements): void => {
    replacements.put(globals, 'structuredClone', (value: unknown) => markClones(value, clone(value), new Set()));
    replacements.put(Table.prototype, 'toJSON', toJSON);
  };
  try {
    for (const table of tables)
      Reflect.defineProperty(table, mark, { value: true, enumerable: true, configurable: true });
    return withReplacements(install, action);
  } finally {
    for (const table of tables) Reflect.deleteProperty(table, mark);
  }
}

/** Returns the rows on the pages of a table for which `isSkipped` is false. */
function rowsOf(table: AnyTable, isSkipped: (page: object) => boolean): (readonly [key: unknown, row: unknown])[] {
  const pages = Table.pagesOf(table).filter((page) => !isSkipped(page));
  return pages.flatMap(({ keys, values }) => keys.map((key, i) => [key, values[i]] as const));
}

/** @param allowsJson whether a copy that has the entries is acceptable */
function pathOfClone(value: unknown, path: string, allowsJson: boolean): string | null {
  if (!isContainer(value) || isCanonical(value)) return null;
  if (!isTable(value) && mark in value && !(allowsJson && value[mark] === 'json')) return path;
  for (const [key, part] of isTable(value) ? rowsOf(value, isCanonical) : Object.entries(value)) {
    const found = isContainer(part) ? pathOfClone(part, path + stepTo(key, value), allowsJson) : null;
    if (found !== null) return found;
  }
  return null;
}

function stepTo(key: unknown, parent: object): string {
  if (isTable(parent)) return `.get(${JSON.stringify(key)})`;
  return Array.isArray(parent) ? `[${String(key)}]` : `.${String(key)}`;
}

/** Returns whether a canonical state has another kind of container where the preceding one had a table. */
export function replacesTable(before: unknown, after: unknown): boolean {
  if (before === after || !holdsTables(before) || typeof after !== 'object' || after === null) return false;
  const parts = after as Fields;
  // V8 reads the elements of a frozen array much more slowly than those of a copy.
  if (Array.isArray(before)) return [...(before as unknown[])].some((part, i) => replacesTable(part, parts[i]));
  if (!isTable(before)) return Object.keys(before).some((key) => replacesTable((before as Fields)[key], parts[key]));
  if (!isTable(after)) return true;
  const pages = Table.pagesOf(before);
  if (!holdsTables(pages)) return false;
  const shared = new Set<object>(pages);
  return rowsOf(after, (page) => shared.has(page)).some(([key, row]) => replacesTable(before.get(key), row));
}

/**
 * Runs a reducer on marked tables, without any effect.
 * @param initial the machine's option, as the application has passed it
 * @throws ClonedTable if its output has a copy of one
 */
export function refuseClonedTables<State, Command>(
  state: State,
  command: Command,
  apply: (state: State, command: Command) => { readonly state: unknown; readonly result: unknown },
  initial?: unknown,
): void {
  const rows = new Map<unknown, unknown>();
  const read = (row: unknown): unknown => {
    if (!holdsTables(row)) return row;
    if (!rows.has(row)) rows.set(row, withMarks(row));
    return rows.get(row);
  };
  const trial = (intact: State): ReturnType<typeof apply> => {
    const given = [withMarks(intact) as State, withMarks(command) as Command] as const;
    return markingCopies(initial, () => readingRows(read, () => apply(...given)));
  };
  let path: string | null = null;
  try {
    const applied = runRules({ isPrediction: true, isTrial: true, state }, trial);
    path = pathOfClone(applied.state, 'state', false) ?? pathOfClone(applied.result, 'result', true);
  } catch (cause) {
    // These must halt the member, because the others reach a verdict.
    if (isExhaustion(cause) || isPinFailure(cause)) throw cause;
  }
  if (path !== null) throw new ClonedTable(`${path} is no longer a Table: ${remedy}`);
}

/** What the engines say if a reducer uses a copy of a table as a table. */
const misuse = /\b(get|has|set|delete|from|keys|values) is not a function|is not iterable|private (member|field)/;

/** Adds the remedy to an error that a copied table may have caused. */
export function withTableHint(cause: TypeError): TypeError {
  if (!misuse.test(cause.message)) return cause;
  return new TypeError(`${cause.message}. If that is a copy of a Table: ${remedy}`, { cause });
}
