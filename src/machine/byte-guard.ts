/**
 * Keeps the byte arrays of a state as the log has made them (C38). Whatever reads a state for the group, be it the rules,
 * a snapshot or a digest, first has the writes of other code undone. The rules' own writes are found when they return.
 *
 * Only branches with byte arrays are visited. For the rules, that excludes the rows of a table that they do not read.
 */
import { isTable, readingRows, Table } from '../encoding/immutable-sorted-map.ts';
import { recognizeAcrossCopies } from '../copies.ts';
import { canonical, holdsBytes, withParts } from './plain-data.ts';
import { type ByteRun, inByteRun, isChanged, ProtectedBytes, undoWrites } from './protected-bytes.ts';
import { currentSeal, isPredicting } from './rules-scope.ts';

/** Thrown if the rules have written to a byte array of the state. */
export class ByteWrite extends TypeError {
  static {
    recognizeAcrossCopies(this, 'ByteWrite');
  }

  constructor() {
    super('the rules wrote to a byte array (Uint8Array) of the state: copy it with `slice()`, and return the copy');
  }
}

const reported = new WeakSet<Uint8Array>();
let transfers = 0;

/** Grows whenever an array is found without its buffer. A state that has one must be replaced by `repaired`. */
export const transferCount = (): number => transfers;

/** Returns the array with its right content, or a replacement if its buffer was transferred. */
function repair(bytes: Uint8Array): Uint8Array {
  if (!isChanged(bytes)) return bytes;
  const isUndone = undoWrites(bytes);
  if (!isUndone) transfers++;
  if (!reported.has(bytes)) {
    reported.add(bytes);
    // oxlint-disable-next-line no-console, no-restricted-globals -- the write has returned, so no error can report it
    console.warn(
      'flotilla: code outside a command changed a byte array (Uint8Array) of the state, and the change was undone. ' +
        'Copy the array with `slice()` before you write to it or transfer its buffer',
    );
  }
  return isUndone ? bytes : canonical(ProtectedBytes.contentOf(bytes));
}

/** Passes the byte arrays of a canonical value through `map`. Returns the same value unless one is replaced. */
function mapBytes(value: unknown, map: (bytes: Uint8Array) => Uint8Array, entersTables: boolean): unknown {
  if (!holdsBytes(value)) return value;
  if (value instanceof Uint8Array) return map(value);
  if (isTable(value)) {
    if (!entersTables) return value;
    const pages = Table.pagesOf(value);
    const mapped = mapBytes(pages, map, true) as typeof pages;
    return mapped === pages ? value : canonical(Table.ofPages(mapped));
  }
  // V8 reads the elements of a frozen array much more slowly than those of a copy.
  const parts: unknown[] = Array.isArray(value) ? [...(value as unknown[])] : Object.values(value);
  let isSame = true;
  for (let i = 0; i < parts.length; i++) {
    const part = parts[i];
    if (typeof part !== 'object') continue;
    parts[i] = mapBytes(part, map, entersTables);
    isSame &&= parts[i] === part;
  }
  return isSame ? value : canonical(withParts(value, parts));
}

/** Returns a canonical value, after undoing all writes to its byte arrays. */
export const repaired = <Value>(value: Value): Value => mapBytes(value, repair, true) as Value;

/**
 * Runs code of the rules on a canonical state. Its writes to the state's byte arrays are undone, except in an entry
 * before the group's seal, where they are part of the entry's effect. It may write to those of a command that it
 * decodes.
 * @throws ByteWrite if writes were undone; or whatever `rules` throws
 */
export function guardBytes<State, Value>(state: State, rules: (state: State) => Value): Value {
  return inByteRun((run) => {
    let value: Value;
    let isUndone: boolean;
    try {
      value = holdsBytes(state) ? watching(run, state, rules) : rules(state);
    } finally {
      isUndone = settle(run);
    }
    if (isUndone) throw new ByteWrite();
    return value;
  });
}

function watching<State, Value>(run: ByteRun, state: State, rules: (state: State) => Value): Value {
  const watch = (bytes: Uint8Array): Uint8Array => {
    if (ProtectedBytes.isKnownTo(run, bytes)) return bytes;
    const intact = repair(bytes);
    ProtectedBytes.watch(run, intact);
    return intact;
  };
  const reach = (value: unknown): unknown => mapBytes(value, watch, false);
  // A reducer may read one large row many times.
  const rows = new Map<unknown, unknown>();
  const read = (row: unknown): unknown => {
    if (!holdsBytes(row)) return row;
    if (!rows.has(row)) rows.set(row, reach(row));
    return rows.get(row);
  };
  const intact = reach(state) as State;
  return readingRows(read, () => rules(intact));
}

/** Keeps or undoes the writes of a run. Returns whether any were undone. */
function settle({ created, watched }: ByteRun): boolean {
  if (created.length === 0 && watched.length === 0) return false;
  const keepsAll = !currentSeal() && !isPredicting();
  const undone = keepsAll ? [] : watched.filter(isChanged);
  for (const bytes of undone) undoWrites(bytes);
  for (const bytes of keepsAll ? [...created, ...watched] : created) ProtectedBytes.keepWrites(bytes);
  return undone.length > 0;
}
