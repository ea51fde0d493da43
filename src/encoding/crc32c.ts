/** CRC-32C (Castagnoli), as in RFC 3720, appendix B.4: the checksum of records and snapshots. */

const polynomial = 0x82f63b78;

/** The slicing-by-4 lookup table. Entry `256 * n + byte` is the CRC of that byte followed by `n` zero bytes. */
const table = new Int32Array(1024);
for (let i = 0; i < table.length; i++) {
  const before = table[i - 256] ?? 0;
  let value = i < 256 ? i : (before >>> 8) ^ (table[before & 255] ?? 0);
  for (let bit = 0; i < 256 && bit < 8; bit++) value = (value >>> 1) ^ (value & 1 && polynomial);
  table[i] = value;
}

/**
 * Returns the CRC-32C of `bytes` as an unsigned 32-bit integer.
 * @param before the checksum of the preceding bytes, for computing a checksum incrementally
 */
export function crc32c(bytes: Uint8Array, before = 0): number {
  let crc = ~before;
  let i = 0;
  for (const end = bytes.length - 3; i < end; i += 4) {
    const low = (bytes[i] ?? 0) | ((bytes[i + 1] ?? 0) << 8);
    const high = (bytes[i + 2] ?? 0) | ((bytes[i + 3] ?? 0) << 8);
    crc ^= low | (high << 16);
    crc =
      (table[768 + (crc & 255)] ?? 0) ^
      (table[512 + ((crc >>> 8) & 255)] ?? 0) ^
      (table[256 + ((crc >>> 16) & 255)] ?? 0) ^
      (table[crc >>> 24] ?? 0);
  }
  for (; i < bytes.length; i++) crc = (crc >>> 8) ^ (table[(crc ^ (bytes[i] ?? 0)) & 255] ?? 0);
  return ~crc >>> 0;
}
