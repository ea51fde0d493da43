/**
 * Computes a 32-bit checksum of a plain-data state, which members compare to detect divergence. Values that are equal
 * according to `differenceOf` have the same checksum on every member, regardless of key order.
 *
 * The state may be large, so the checksum is computed incrementally. States are immutable, so the result describes the
 * state at the start of the computation.
 */
import { isTable, Table } from '../../encoding/immutable-sorted-map.ts';
import { repaired } from '../environment/byte-guard.ts';
import { isDate } from '../../encoding/is-date.ts';
import { knownHashOf, rememberHash } from '../data/plain-data.ts';

/** An incremental computation of a state's checksum. */
export interface DigestWork {
  /** The work done so far: about one step per value, plus one per eight characters or bytes. */
  readonly steps: number;
  /** Performs about `steps` more steps. Returns the checksum once it is complete, and null until then. */
  advance(steps: number): number | null;
}

/** A stack frame of the traversal: an array or object whose items are being hashed. */
interface ContainerFrame {
  readonly value: object;
  readonly parts: Readonly<Record<string | number, unknown>>;
  /** The object's keys; null for an array. */
  readonly keys: readonly string[] | null;
  readonly length: number;
  next: number;
  hash: number;
}

const seeds = {
  null: 1,
  undefined: 2,
  true: 3,
  false: 4,
  notANumber: 5,
  text: 6,
  bytes: 7,
  date: 8,
  array: 9,
  object: 10,
  table: 11,
};
const unitsInStep = 8;
const number = new DataView(new ArrayBuffer(8));

export class StateHasher implements DigestWork {
  readonly #stack: ContainerFrame[] = [];
  readonly #isCached: boolean;
  #digest: number | null = null;
  steps = 0;

  /**
   * Starts the computation.
   * @param state a value returned by `canonical`
   * @param isCached whether hashes are stored with the state's parts, so that the digest of a later state costs only
   *   what has changed. That needs a seal, before which the rules may write to a byte array.
   */
  constructor(state: unknown, isCached = false) {
    this.#isCached = isCached;
    this.#read(state);
  }

  advance(steps: number): number | null {
    const end = this.steps + steps;
    while (this.#digest === null && this.steps < end) {
      const opened = this.#stack.at(-1);
      if (opened === undefined) break;
      const { parts, keys, next, length } = opened;
      if (next < length) {
        opened.next++;
        this.#read(parts[keys?.[next] ?? next]);
      } else {
        this.#stack.pop();
        this.#addObject(opened.value, finalizeHash(opened.hash));
      }
    }
    return this.#digest;
  }

  #read(value: unknown): void {
    this.steps++;
    switch (typeof value) {
      case 'string':
        this.steps += value.length / unitsInStep;
        this.#add(hashOfText(value));
        break;
      case 'number':
        this.#add(hashOfNumber(value));
        break;
      case 'boolean':
        this.#add(value ? seeds.true : seeds.false);
        break;
      case 'object':
        if (value === null) this.#add(seeds.null);
        else this.#readObject(value);
        break;
      default:
        this.#add(seeds.undefined);
    }
  }

  #readObject(value: object): void {
    const known = this.#isCached ? knownHashOf(value) : 0;
    if (known !== 0) {
      this.#add(known);
    } else if (value instanceof Uint8Array) {
      const bytes = repaired(value);
      this.steps += bytes.byteLength / unitsInStep;
      this.#addObject(value, hashOfBytes(bytes));
    } else if (isDate(value)) {
      this.#add(mixHash(seeds.date, hashOfNumber(value.getTime())));
    } else {
      // Hash a table by its pages: tables with equal contents always have the same page layout.
      const container = isTable(value) ? Table.pagesOf(value) : value;
      const parts = container as ContainerFrame['parts'];
      const isArray = Array.isArray(container);
      const keys = isArray ? null : Object.keys(container);
      const hash = isTable(value) ? seeds.table : isArray ? seeds.array : seeds.object;
      this.#stack.push({ value, parts, keys, length: isArray ? container.length : (keys?.length ?? 0), next: 0, hash });
    }
  }

  #addObject(value: object, hash: number): void {
    if (this.#isCached) rememberHash(value, hash);
    this.#add(hash);
  }

  /** Mixes a value's hash into that of its parent container, or completes the checksum if the value is the root. */
  #add(hash: number): void {
    const opened = this.#stack.at(-1);
    if (opened === undefined) {
      this.#digest = finalizeHash(hash) >>> 0;
    } else if (opened.keys === null) {
      opened.hash = mixHash(opened.hash, hash);
    } else if (hash !== seeds.undefined) {
      // Sum the fields' hashes, so that key order does not matter. Undefined fields are skipped, like missing ones.
      const key = opened.keys[opened.next - 1] ?? '';
      opened.hash = (opened.hash + finalizeHash(mixHash(hashOfText(key), hash))) | 0;
    }
  }
}

/** Hashes a number. -0 hashes like 0 and all NaNs hash alike, because their bit patterns may differ between engines. */
function hashOfNumber(value: number): number {
  if ((value | 0) === value) return mixHash(0, value);
  if (Number.isNaN(value)) return seeds.notANumber;
  number.setFloat64(0, value);
  return mixHash(number.getInt32(0), number.getInt32(4));
}

function hashOfText(text: string): number {
  let hash = seeds.text;
  const pairs = text.length - 1;
  let i = 0;
  // Hash two characters per iteration: each multiplication depends on the previous one, so this halves the time.
  for (; i < pairs; i += 2) {
    hash = Math.imul(hash ^ (text.charCodeAt(i) | (text.charCodeAt(i + 1) << 16)), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  if (i < text.length) hash = Math.imul(hash ^ text.charCodeAt(i), 0x9e3779b1);
  return mixHash(hash, text.length);
}

function hashOfBytes(bytes: Uint8Array): number {
  let hash = seeds.bytes;
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193);
  return mixHash(hash, bytes.byteLength);
}

/** Mixes `value` into `hash` with one round of MurmurHash3. */
function mixHash(hash: number, value: number): number {
  let k = Math.imul(value, 0xcc9e2d51);
  k = Math.imul((k << 15) | (k >>> 17), 0x1b873593);
  const mix = hash ^ k;
  return (Math.imul((mix << 13) | (mix >>> 19), 5) + 0xe6546b64) | 0;
}

/** Applies the MurmurHash3 finalizer, which makes every input bit affect every output bit. */
function finalizeHash(hash: number): number {
  let mix = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  mix = Math.imul(mix ^ (mix >>> 13), 0xc2b2ae35);
  return mix ^ (mix >>> 16);
}
