/**
 * Stands in for freezing a byte array, which JavaScript cannot do. Each canonical array has a private copy of its
 * content, against which any write can be found and undone. `plain-data.ts` protects the arrays, and `byte-guard.ts`
 * decides when they are compared.
 */
import { IdentityBase } from './identity-base.ts';
import { areRulesRunning } from '../environment/rules-scope.ts';

/** One synchronous run of the application's rules. */
export interface ByteRun {
  /** The arrays that have become canonical during the run, such as its command's. No other code has them yet. */
  readonly created: ProtectedBytes[];
  /** The arrays of the state that the rules could reach. */
  readonly watched: ProtectedBytes[];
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

export class ProtectedBytes {
  readonly bytes: Uint8Array;
  /** What `bytes` must contain. The application never gets it. */
  content: Uint8Array;
  /** The last run that has created or watched the array. */
  run: number = current?.id ?? 0;
  /** Whether the developer has been warned of a write. */
  isReported = false;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.content = new Uint8Array(bytes);
  }

  get isChanged(): boolean {
    const { bytes, content } = this;
    const { length } = content;
    if (bytes.length !== length) return true;
    const words = length < manyBytes ? 0 : length >>> 2;
    if (words > 0 && wordsDiffer(new Int32Array(bytes.buffer, 0, words), new Int32Array(content.buffer, 0, words)))
      return true;
    for (let i = 4 * words; i < length; i++) if (bytes[i] !== content[i]) return true;
    return false;
  }

  /** Returns false if that is impossible, because the array's buffer was transferred. */
  undoWrites(): boolean {
    if (this.bytes.length !== this.content.length) return false;
    Uint8Array.prototype.set.call(this.bytes, this.content);
    return true;
  }

  keepWrites(): void {
    // An array whose buffer was transferred is empty, and cannot be copied.
    if (this.isChanged) this.content = this.bytes.length === 0 ? new Uint8Array(0) : new Uint8Array(this.bytes);
  }
}

function wordsDiffer(one: Int32Array, other: Int32Array): boolean {
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return true;
  return false;
}

/** A `WeakMap` would scatter the protections in memory, which slows down the comparison of many arrays. */
class ProtectionField extends IdentityBase {
  readonly #protection: ProtectedBytes;

  constructor(protection: ProtectedBytes) {
    super(protection.bytes);
    this.#protection = protection;
  }

  static of(bytes: object): ProtectedBytes | undefined {
    return #protection in bytes ? bytes.#protection : undefined;
  }
}

/** Protects an array that has its own buffer, and that no other code has seen. */
export function protect(bytes: Uint8Array): void {
  const protection = new ProtectedBytes(bytes);
  Object.defineProperties(new ProtectionField(protection), throwingMethods);
  current?.created.push(protection);
}

export const protectionOf = (bytes: Uint8Array): ProtectedBytes | undefined => ProtectionField.of(bytes);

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
