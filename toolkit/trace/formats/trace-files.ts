/** Loads and decodes the files of a trace, for the visualizer and for `flotilla check`. */
import { decodeText } from '../../../signaling-server/operations/text-encoding.ts';

/**
 * The largest total size of a trace's files that `loadTraceFiles` accepts, in megabytes (1,000,000 bytes). The
 * records that `readTrace` returns can need many times that in memory.
 */
export const maxTraceMegabytes = 50;

/**
 * Reads files as text for `readTrace`. Accepts UTF-8, UTF-16 and Windows-1252.
 * @throws Error if a file cannot be read, or, before reading any, if their sizes exceed `maxTraceMegabytes` in total
 */
export async function loadTraceFiles(
  files: readonly { readonly name: string; readonly size: number; arrayBuffer(): Promise<ArrayBuffer> }[],
): Promise<{ readonly name: string; readonly text: string }[]> {
  checkTraceSize(files);
  const texts = [];
  for (const file of files) {
    const buffer = await file.arrayBuffer().catch((cause: unknown) => {
      throw new Error(`${file.name} cannot be read. If it is a folder, use the files that it contains.`, { cause });
    });
    texts.push({ name: file.name, text: decodeText(new Uint8Array(buffer), { allowsLegacy: true }) });
  }
  return texts;
}

/**
 * Returns the total size of the files, in bytes.
 * @throws Error if it exceeds `maxTraceMegabytes`
 */
export function checkTraceSize(files: readonly { readonly size: number }[]): number {
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  const megabytes = Math.ceil(bytes / 1e6);
  if (megabytes <= maxTraceMegabytes) return bytes;
  throw new Error(`This trace is ${megabytes} MB, and the limit is ${maxTraceMegabytes} MB. Record a shorter run.`);
}
