/**
 * Keeps the byte arrays of a state as the log has made them (C37). Whatever reads a state for the group, be it the
 * rules, a snapshot or a digest, first has the writes of other code undone. The rules' own writes are found when they
 * return.
 *
 * Only branches with byte arrays are visited. For the rules, that excludes the rows of a table that they do not read.
 */
import { isTable, readingRows, Table } from '../../encoding/immutable-sorted-map.ts';
import { recognizeAcrossCopies } from '../../copies.ts';
import { canonical, holdsBytes, withParts } from '../data/plain-data.ts';
import { type ByteRun, inByteRun, type ProtectedBytes, protectionOf } from '../data/protected-bytes.ts';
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

let transfers = 0;

/** Grows whenever an array is found without its buffer. A state that has one must be replaced by `repaired`. */
export const transferCount = (): number => transfers;

/** Undoes the writes of code outside the rules. Returns false if the array must be replaced. */
function repair(protection: ProtectedBytes): boolean {
  if (!protection.isChanged) return true;
  if (!protection.isReported) {
    protection.isReported = true;
    // oxlint-disable-next-line no-console, no-restricted-globals -- the write has returned, so no error can report it
    console.warn(
      'flotilla: code outside a command changed a byte array (Uint8Array) of the state, and the change was undone. ' +
        'Copy the array with `slice()` before you write to it or transfer its buffer',
    );
  }
  if (protection.undoWrites()) return true;
  transfers++;
  return false;
}

/** V8 reads the elements of a frozen array much more slowly than those of a copy. */
const partsOf = (value: object): unknown[] => (Array.isArray(value) ? [...(value as unknown[])] : Object.values(value));

/**
 * Returns a canonical value in which the arrays that fail `isUsable` are replaced. It is the same value if none does.
 */
function replacing(value: unknown, isUsable: (protection: ProtectedBytes) => boolean, entersTables: boolean): unknown {
  if (!holdsBytes(value)) return value;
  if (value instanceof Uint8Array) {
    const protection = protectionOf(value);
    return protection === undefined || isUsable(protection) ? value : canonical(protection.content);
  }
  if (isTable(value)) {
    if (!entersTables) return value;
    const pages = Table.pagesOf(value);
    const intact = replacing(pages, isUsable, true) as typeof pages;
    return intact === pages ? value : canonical(Table.ofPages(intact));
  }
  const parts = partsOf(value);
  const intact = parts.map((part) => replacing(part, isUsable, entersTables));
  return intact.every((part, i) => Object.is(part, parts[i])) ? value : canonical(withParts(value, intact));
}

/** Undoes all writes to the byte arrays of a canonical value. Returns that value, unless a buffer was transferred. */
export const repaired = <Value>(value: Value): Value => replacing(value, repair, true) as Value;

/** The long results of `outerBytesOf`. A command leaves most branches as they are. */
const outerBytes = new WeakMap<object, readonly ProtectedBytes[]>();
const manyParts = 32;

/** Adds the byte arrays of a canonical value that are not in a table to `found`, and returns that. */
function outerBytesOf(value: unknown, found: ProtectedBytes[] = []): ProtectedBytes[] {
  if (!holdsBytes(value)) return found;
  if (value instanceof Uint8Array) {
    const protection = protectionOf(value);
    if (protection !== undefined) found.push(protection);
    return found;
  }
  const known = outerBytes.get(value);
  if (known !== undefined) {
    for (const protection of known) found.push(protection);
    return found;
  }
  // A table has no enumerable parts.
  const parts = partsOf(value);
  const start = found.length;
  for (const part of parts) outerBytesOf(part, found);
  if (parts.length >= manyParts) outerBytes.set(value, found.slice(start));
  return found;
}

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
  /** Returns false if an array must be replaced. */
  const watch = (value: object): boolean => {
    let isIntact = true;
    for (const protection of outerBytesOf(value)) {
      if (protection.run === run.id) continue;
      if (repair(protection)) {
        protection.run = run.id;
        run.watched.push(protection);
      } else {
        isIntact = false;
      }
    }
    return isIntact;
  };
  // A reducer may read one large row many times.
  const reached = new Map<unknown, unknown>();
  const reach = (value: unknown): unknown => {
    if (!holdsBytes(value)) return value;
    if (!reached.has(value)) reached.set(value, watch(value) ? value : replaced(value));
    return reached.get(value);
  };
  const replaced = (value: object): object => {
    // The replacements belong to the state, so this run must not count as their creator.
    const intact = inByteRun(() => replacing(value, (protection) => protection.run === run.id, false)) as object;
    watch(intact);
    return intact;
  };
  const intact = reach(state) as State;
  return readingRows(reach, () => rules(intact));
}

/** Keeps or undoes the writes of a run. Returns whether any were undone. */
function settle({ created, watched }: ByteRun): boolean {
  const keepsAll = !currentSeal() && !isPredicting();
  let isUndone = false;
  for (const protection of created) protection.keepWrites();
  for (const protection of watched) {
    if (keepsAll) {
      protection.keepWrites();
    } else if (protection.isChanged) {
      protection.undoWrites();
      isUndone = true;
    }
  }
  return isUndone;
}
