/**
 * Caches the short keys of MessagePack maps for `msgpack.ts`. The package's own cache calls `Math.random()` whenever it
 * evicts a key. A command is decoded with its entry's random numbers, so members would draw different ones.
 */
import { Decoder } from '@msgpack/msgpack';

const maxKeyBytes = 16;
/** A power of two. Each key has one slot, in which it replaces any other. */
const slotCount = 1024;
const fixedString = 0xa0;

const uncached = new Decoder({ keyDecoder: null });
/** `encoded` is the key as a MessagePack string, with its header byte. */
const slots = Array.from<{ readonly encoded: Uint8Array; readonly key: string } | undefined>({ length: slotCount });

function isAt(encoded: Uint8Array, bytes: Uint8Array, start: number, length: number): boolean {
  if (encoded.length !== length + 1) return false;
  for (let i = 0; i < length; i++) if (encoded[i + 1] !== bytes[start + i]) return false;
  return true;
}

export const keyCache = {
  canBeCached: (length: number): boolean => length <= maxKeyBytes,

  decode(bytes: Uint8Array, start: number, length: number): string {
    let hash = 0;
    for (let i = start; i < start + length; i++) hash = (hash * 31 + (bytes[i] ?? 0)) & (slotCount - 1);
    const known = slots[hash];
    if (known !== undefined && isAt(known.encoded, bytes, start, length)) return known.key;
    const encoded = new Uint8Array(length + 1);
    encoded[0] = fixedString | length;
    for (let i = 0; i < length; i++) encoded[i + 1] = bytes[start + i] ?? 0;
    const key = uncached.decode(encoded) as string;
    slots[hash] = { encoded, key };
    return key;
  },
};
