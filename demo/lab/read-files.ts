/** Reads the files of a trace, in the worker: those of a large group take seconds. */
import { flightsOf, type ReadTrace, readTrace } from 'flotilla/devtools';

/** A page needs several times as much memory, and a browser has no text of more than 512 MB. */
const mostMegabytes = 200;

/** PowerShell writes UTF-16, with a mark at the beginning. */
async function textOf(file: File): Promise<string> {
  const buffer = await file.arrayBuffer().catch((cause: unknown) => {
    throw new Error(`${file.name} cannot be opened. If it is a folder, drop the files that it contains.`, { cause });
  });
  const bytes = new Uint8Array(buffer);
  const encoding = { '255 254': 'utf-16le', '254 255': 'utf-16be' }[bytes.slice(0, 2).join(' ')];
  return new TextDecoder(encoding).decode(bytes);
}

async function read(files: readonly File[]): Promise<ReadTrace> {
  const texts = await Promise.all(files.map(async (file) => ({ name: file.name, text: await textOf(file) })));
  try {
    return readTrace(texts);
  } catch (error) {
    throw new Error(`This is not a valid trace: ${error instanceof Error ? error.message : String(error)}`, {
      cause: error,
    });
  }
}

/**
 * Reads one trace from all files. Each process may have written its own.
 * @throws Error that names the file, and the line in it
 */
export async function readFiles(files: readonly File[]): Promise<ReadTrace> {
  const megabytes = Math.ceil(files.reduce((sum, { size }) => sum + size, 0) / 1e6);
  if (megabytes > mostMegabytes)
    throw new Error(`This trace is ${megabytes} MB, and the limit is ${mostMegabytes} MB. Record a shorter run.`);
  const { records, broken } = await read(files);
  const flights = records.some(({ name }) => name === 'Flight') ? [] : flightsOf(records);
  return { records: [...records, ...flights].sort((one, other) => one.at - other.at), broken };
}
