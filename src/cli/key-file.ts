/** Adds the server key to a file of variables in the dotenv format, for `flotilla key --file`. */
import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { access, appendFile, chmod, chown, constants, realpath, rm, stat, writeFile } from 'node:fs/promises';
import { encodingOf } from '../../signaling-server/operations/text-encoding.ts';
import { readTextFile, type TextFile } from '../../signaling-server/operations/text-file.ts';
import { RaftError } from '../errors.ts';
import { keyVariable, parseKey } from '../server/hosting/catalog/key-secret.ts';
import { renameWithRetries } from '../server/node/busy-files.ts';

/** A `problem` says why a Worker may not get a key from the file. It never quotes the file. */
export type KeyOutcome = { readonly type: 'added' } | { readonly type: 'kept'; readonly problem: string | null };

interface Assignment {
  readonly line: number;
  /** The value without its quotes and the whitespace around it. */
  readonly value: string;
  /** The index in the text at which the value starts, after an opening quote. */
  readonly start: number;
}

/**
 * Matches the assignment of any variable, so that a line within a quoted value is not taken for one. The groups are the
 * text before the value, the name, the quote, a quoted value and an unquoted value.
 */
const assignmentPattern =
  /^(\s*(?:export\s+)?([\w.-]+)\s*=[ \t]*)(?:(["'`])((?:\\\3|(?!\3).)*)\3(?=[ \t]*(?:#|$))|([^#\r\n]*))/gms;
const lineBreak = /\r\n|[\r\n]/;

function keyAssignments(text: string): readonly Assignment[] {
  return [...text.matchAll(assignmentPattern)].flatMap((match) => {
    const [, head = '', name, quote = '', quoted, unquoted = ''] = match;
    if (name !== keyVariable) return [];
    const start = match.index + head.length + quote.length;
    const line = text.slice(0, start).split(lineBreak).length;
    return [{ line, value: (quoted ?? unquoted).trim(), start }];
  });
}

/**
 * Fills in an empty key variable, or appends one. An existing value stays, because the addresses of pages contain the
 * key. The file keeps all of its bytes and its permissions.
 * @throws Error if the file needs a key and cannot be given one
 */
export async function addKeyToFile(path: string, key: string): Promise<KeyOutcome> {
  const file = existsSync(path) ? readTextFile('--file', path) : { text: '', bytes: Buffer.alloc(0) };
  const assignments = keyAssignments(file.text);
  const existing = assignments.findLast(({ value }) => value !== '');
  if (encodingOf(() => [file.bytes]) !== 'utf-8' || file.bytes.includes(0)) {
    const problem = 'it contains UTF-16 or binary data, which a Worker cannot read: save it as UTF-8';
    // Releases before 0.5.0 appended a key in UTF-8 to such a file.
    const hasAppendedKey = keyAssignments(file.bytes.toString()).some(({ value }) => value !== '');
    if (existing !== undefined || hasAppendedKey) return { type: 'kept', problem };
    throw refusal(path, problem);
  }
  // Of several assignments, the last one takes effect.
  const last = assignments.at(-1);
  if (existing !== undefined) return { type: 'kept', problem: problemOf(existing, last ?? existing) };
  if (last !== undefined && !isUtf8(file.bytes)) throw refusal(path, 'it has a legacy encoding: save it as UTF-8');
  try {
    if (last === undefined) await appendFile(path, appendedLine(file.text, key), { mode: 0o600 });
    else await replaceFile(path, filledIn(file, last, key));
  } catch (cause) {
    throw refusal(path, `it cannot be written: ${String(cause)}`, { cause });
  }
  return { type: 'added' };
}

function refusal(path: string, problem: string, options?: ErrorOptions): RaftError {
  return new RaftError('INVALID_ARGUMENT', `cannot add ${keyVariable} to ${path}, because ${problem}`, options);
}

function problemOf(existing: Assignment, last: Assignment): string | null {
  if (last !== existing)
    return `the empty value in line ${last.line} overrides line ${existing.line}: remove one of them`;
  if (parseKey(existing.value) !== null) return null;
  return `the value in line ${existing.line} is not a key: if it is a placeholder, delete it and run this command again`;
}

function appendedLine(text: string, key: string): string {
  const [ending = '\n'] = /\r?\n/.exec(text) ?? [];
  const separator = text === '' || text.endsWith('\n') ? '' : ending;
  return `${separator}${keyVariable}=${key}${ending}`;
}

function filledIn({ text, bytes }: TextFile, { start }: Assignment, key: string): Buffer {
  // A shell allows no space after `=`, and needs one before a comment.
  const index = text.slice(0, start).trimEnd().length;
  const rest = text.slice(index);
  const value = rest.startsWith('#') ? `${key} ` : key;
  // Counted from the end, because the text lacks the byte order mark.
  const offset = bytes.length - Buffer.byteLength(rest);
  return Buffer.concat([bytes.subarray(0, offset), Buffer.from(value), bytes.subarray(offset)]);
}

/** Replaces a file atomically, so that a crash or a full disk cannot lose its other secrets. Follows symbolic links. */
async function replaceFile(path: string, bytes: Uint8Array): Promise<void> {
  const target = await realpath(path);
  // A rename would also replace a read-only file.
  await access(target, constants.W_OK);
  const { mode, uid, gid } = await stat(target);
  const temporary = `${target}.${randomUUID()}`;
  try {
    await writeFile(temporary, bytes, { flag: 'wx', mode: 0o600, flush: true });
    await chown(temporary, uid, gid);
    await chmod(temporary, mode);
    await renameWithRetries(temporary, target);
  } finally {
    await rm(temporary, { force: true });
  }
}
