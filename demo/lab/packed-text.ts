/** Compresses text for use in a URL, with characters that mail clients do not alter. */

/** Longer ones are refused, before anything is unpacked. */
const maxLength = 100_000;

const through = (stream: CompressionStream | DecompressionStream, bytes: BlobPart): Response =>
  new Response(new Blob([bytes]).stream().pipeThrough(stream));

export async function pack(text: string): Promise<string> {
  const bytes = new Uint8Array(await through(new CompressionStream('deflate-raw'), text).arrayBuffer());
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');
}

async function decompress(packed: string): Promise<Blob> {
  const bytes = Uint8Array.from(atob(packed.replaceAll('-', '+').replaceAll('_', '/')), (one) => one.charCodeAt(0));
  return await through(new DecompressionStream('deflate-raw'), bytes).blob();
}

/**
 * @param maxBytes what is longer was not packed by this page
 * @throws Error for what `pack` has not made, or what has lost its end
 */
export async function unpack(packed: string, maxBytes: number): Promise<string> {
  if (packed.length > maxLength) throw new Error('the link is too long');
  const unpacked = await decompress(packed).catch((cause: unknown) => {
    // The browser's own message misleads: Chromium's is "Failed to fetch".
    throw new Error('it is truncated or damaged. Copy the whole link, or ask for it again.', { cause });
  });
  if (unpacked.size > maxBytes) throw new Error('the decompressed content is too long');
  return unpacked.text();
}
