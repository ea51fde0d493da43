/**
 * Stands in for freezing a byte array, which JavaScript cannot do. Each canonical array has a private copy of its
 * content, against which any write can be found and undone. `plain-data.ts` protects the arrays, and `byte-guard.ts`
 * decides when they are compared.
 */
import { IdentityBase } from './identity-base.ts';
import { areRulesRunning } from './rules-scope.ts';

/** One synchronous run of the application's rules. */
export interface ByteRun {
  /** The arrays that have become canonical during the run, such as its command's. No other code has them yet. */
  readonly created: Uint8Array[];
  /** The arrays of the state that the rules could reach. */
  readonly watched: Uint8Array[];
  readonly id: number;
}

let current: ByteRun | null = null;
let runs = 0;

/** Comparing 32-bit words is faster from this length on. A view costs as much as comparing a shorter array. */
const manyBytes = 512;

/** The methods that write. Within the rules they work, because the log decides what a write there means. */
const throwingMethods: PropertyDescriptorMap = Object.fromEntries(
  (['copyWithin', 'fill', 'reverse', 'set', 'sort'] as const).map((name) => {
    function write(this: Uint8Array, ...given: unknown[]): unknown {
      if (areRulesRunning()) return Reflect.apply(Reflect.get(Uint8Array.prototype, name), this, given);
      throw new TypeError(`byte arrays in states and commands are immutable: call \`slice()\` before \`${name}\``);
    }
    return [name, { value: write }];
  }),
);

export class ProtectedBytes extends IdentityBase {
  #content: Uint8Array;
  /** The last run that has created or watched the array. */
  #run = current?.id ?? 0;

  /** Protects an array that has its own buffer, and that no other code has seen. */
  static protect(bytes: Uint8Array): void {
    Object.defineProperties(new ProtectedBytes(bytes), throwingMethods);
    current?.created.push(bytes);
  }

  private constructor(bytes: Uint8Array) {
    super(bytes);
    this.#content = new Uint8Array(bytes);
  }

  /** Returns what the array must contain. The caller must not pass that on. */
  static contentOf(bytes: Uint8Array): Uint8Array {
    return #content in bytes ? bytes.#content : bytes;
  }

  /** Makes the writes to an array permanent. */
  static keepWrites(bytes: Uint8Array): void {
    if (!(#content in bytes) || !isChanged(bytes)) return;
    // An array whose buffer was transferred is empty, and cannot be copied.
    bytes.#content = bytes.length === 0 ? new Uint8Array(0) : new Uint8Array(bytes);
  }

  /** Returns whether the run has created the array, or watches it already. */
  static isKnownTo(run: ByteRun, bytes: Uint8Array): boolean {
    return #run in bytes && bytes.#run === run.id;
  }

  static watch(run: ByteRun, bytes: Uint8Array): void {
    if (#run in bytes) bytes.#run = run.id;
    run.watched.push(bytes);
  }
}

export function isChanged(bytes: Uint8Array): boolean {
  const content = ProtectedBytes.contentOf(bytes);
  const { length } = content;
  if (bytes.length !== length) return true;
  const words = length < manyBytes ? 0 : length >>> 2;
  if (words > 0 && wordsDiffer(new Int32Array(bytes.buffer, 0, words), new Int32Array(content.buffer, 0, words)))
    return true;
  for (let i = 4 * words; i < length; i++) if (bytes[i] !== content[i]) return true;
  return false;
}

function wordsDiffer(one: Int32Array, other: Int32Array): boolean {
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return true;
  return false;
}

/** Undoes the writes to an array. Returns false if that is impossible, because its buffer was transferred. */
export function undoWrites(bytes: Uint8Array): boolean {
  const content = ProtectedBytes.contentOf(bytes);
  if (bytes.length !== content.length) return false;
  Uint8Array.prototype.set.call(bytes, content);
  return true;
}

/** Calls `action` as a new run. */
export function inByteRun<Value>(action: (run: ByteRun) => Value): Value {
  const outer = current;
  current = { created: [], watched: [], id: ++runs };
  try {
    return action(current);
  } finally {
    current = outer;
  }
}
