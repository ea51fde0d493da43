/**
 * Parses the records of a history file: JSON or EDN (Clojure's data format, which Jepsen writes), one per line or all
 * in one list, or Jepsen's columnar log. Each record keeps its line number for errors, and large numbers keep their
 * digits.
 */
import { decodeText } from '../../signaling-server/operations/text-encoding.ts';
import { asInvalid, invalid, orInvalid } from '../../src/arguments.ts';

export interface FileRecord {
  /** The record's location for error messages, for example `line 12`. */
  readonly name: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** A number that JavaScript would round, like most whole numbers beyond 2^53. */
export class LongNumber {
  readonly digits: string;

  constructor(digits: string) {
    this.digits = digits;
  }
}

/** Matches the next token, skipping whitespace, comments and commas (which are whitespace in EDN). */
const nextToken = /[\s,]*(?:;[^\n]*(?:\n[\s,]*|$))*("[^"\\]*(?:\\[^][^"\\]*)*"|#?\{|[}()[\]]|[^\s,"{}()[\];]+|"|$)/y;
/** Matches the colon after a JSON property name, but not the colon that starts an EDN keyword. */
const colon = /:|\s+:(?=[\s"[{\d-]|(?:true|false|null)\b)/y;
const aNumber = /^([-+]?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?)[NM]?$/;
const closing = new Map([
  ['{', '}'],
  ['#{', '}'],
  ['[', ']'],
  ['(', ')'],
]);
const constants = new Map([
  ['null', null],
  ['nil', null],
  ['true', true],
  ['false', false],
]);

/** Matches numbers that `JSON.parse` may round: those with 16 or more digits, or with an exponent. */
const mayRound = /[\d.]{16}|\d[eE]/;
/** Matches the start of a record, a list of records or a comment, but not a log prefix such as `[main] INFO`. */
const beginsAsData = /^[\s[(]*(?:[{";]|#\S)/;
/**
 * Matches a line of Jepsen's columnar log: process, type, function and the rest. It skips a logger prefix, and does not
 * match the maps of the final report.
 */
const columns = /(?:^|\s)(?!\S*:type\s)(\S+)\s+:(invoke|ok|fail|info)\s+:(\S+)\s+(\S.*)/;
/** Matches what may follow the value in a line: nothing, or the error column. */
const afterValue = /^(?:\s*$|\s*\t|\s\s|\s[:[({"])/;

/**
 * Parses the text or bytes of a history file into records.
 * @throws RaftError `INVALID_ARGUMENT` that names the malformed line
 */
export function readRecords(given: string | Uint8Array): FileRecord[] {
  const decoded = orInvalid(() => decode(given), 'the history cannot be read: ');
  const text = decoded.includes('\n') ? decoded : decoded.replaceAll('\r', '\n');
  const events = beginsAsData.test(text) ? [] : readColumns(text);
  return events.length > 0 ? events : readData(text);
}

function readData(text: string): FileRecord[] {
  const cursor = new Cursor(text);
  const records: FileRecord[] = [];
  const lists: (string | undefined)[] = [];
  let line = 1;
  let lineEnd = text.indexOf('\n');
  let lastLine = 0;
  for (let token = cursor.take(); token !== ''; token = cursor.take()) {
    for (; lineEnd >= 0 && lineEnd < cursor.at; lineEnd = text.indexOf('\n', lineEnd + 1)) line++;
    if (token === '[' || token === '(') lists.push(closing.get(token));
    else if (token === lists.at(-1)) lists.pop();
    else {
      const name = line === lastLine ? `line ${line}, record ${records.length + 1}` : `line ${line}`;
      let fields: unknown;
      try {
        fields = cursor.record(token);
      } catch (cause) {
        throw asInvalid(cause, `${name} is not valid ${cursor.isEdn ? 'EDN' : 'JSON'}: `);
      }
      if (fields === discarded) continue;
      if (typeof fields !== 'object' || fields === null || Array.isArray(fields) || fields instanceof LongNumber) {
        throw invalid(`${name} is not a JSON object`);
      }
      records.push({ name, fields: fields as FileRecord['fields'] });
      lastLine = line;
    }
  }
  if (lists.length > 0) throw invalid(`the list is not closed after line ${line}: the file is cut off`);
  return records;
}

/** Parses Jepsen's columnar log. Ignores unrelated lines, and the free text after `fail` and `info`. */
function readColumns(text: string): FileRecord[] {
  return text.split('\n').flatMap((line, place) => {
    const [, process, type, f, rest] = columns.exec(line) ?? [];
    if (process === undefined || rest === undefined) return [];
    const name = `line ${place + 1}`;
    const read = (): FileRecord['fields'] => ({
      process: readColumn(process),
      type,
      f,
      value: type === 'invoke' || type === 'ok' ? readColumn(rest) : null,
    });
    return { name, fields: orInvalid(read, `${name} is not a Jepsen event: `) };
  });
}

function readColumn(text: string): unknown {
  const cursor = new Cursor(text);
  const value = cursor.value(cursor.take());
  if (!afterValue.test(text.slice(cursor.at))) throw new Error(`${text.trim()} is more than one value`);
  return value;
}

/** The placeholder for a value that EDN comments out with `#_`. */
const discarded = Symbol('discarded');

/** A parser that reads successive JSON or EDN values from a text. */
class Cursor {
  readonly #text: string;
  /**
   * Whether to try `JSON.parse` on the next record. Cleared after the first failure, which is slower than tokenizing.
   */
  #isFlatJson = true;
  at = 0;
  /** Whether the current record has EDN keywords as keys. If so it may also contain symbols, as a stack trace does. */
  isEdn = false;

  constructor(text: string) {
    this.#text = text;
  }

  /**
   * Consumes and returns the next token: an empty string at the end of the text, or a lone quote for an unterminated
   * string.
   */
  take(): string {
    nextToken.lastIndex = this.at;
    const token = nextToken.exec(this.#text)?.[1] ?? '';
    this.at = nextToken.lastIndex;
    return token;
  }

  /** Parses the record that starts with `token`. */
  record(token: string): unknown {
    this.isEdn = false;
    if (token === '{' && this.#isFlatJson) {
      const end = this.#text.indexOf('}', this.at) + 1;
      const json = this.#text.slice(this.at - 1, end);
      if (mayRound.test(json)) return this.value(token);
      try {
        const fields: unknown = JSON.parse(json);
        this.at = end;
        return fields;
      } catch {
        this.#isFlatJson = false;
      }
    }
    return this.value(token);
  }

  /** Parses the value that starts with `token`. */
  value(token: string): unknown {
    if (token === '' || token === '"') throw new Error('it is cut off');
    if (token.startsWith('"')) return token.includes('\\') ? unescape(token) : token.slice(1, -1);
    if (token.startsWith(':') && token.length > 1) return token.slice(1);
    const end = closing.get(token);
    if (end !== undefined) return token === '{' ? toRecord(this.#items(end, true)) : this.#items(end, false);
    if (token.startsWith('#_')) {
      this.value(token.slice(2) || this.take());
      return discarded;
    }
    // Skip an EDN tag, which only names the class of the following value.
    if (token.startsWith('#') && !token.startsWith('##')) return this.value(this.take());
    const constant = constants.get(token);
    if (constant !== undefined) return constant;
    const literal = aNumber.exec(token)?.[1];
    if (literal !== undefined) return parseNumber(literal);
    if (this.isEdn && !')]}'.includes(token)) return token;
    throw new Error(`${token.slice(0, 40)} is not a valid value`);
  }

  #items(end: string, hasNames: boolean): unknown[] {
    const items: unknown[] = [];
    for (let token = this.take(); token !== end; token = this.take()) {
      const isName = hasNames && items.length % 2 === 0;
      if (isName && token.startsWith(':')) this.isEdn = true;
      const item = this.value(token);
      if (item !== discarded) items.push(item);
      if (!isName || !token.startsWith('"')) continue;
      colon.lastIndex = this.at;
      if (colon.test(this.#text)) this.at = colon.lastIndex;
    }
    return items;
  }
}

/** Decodes a quoted string. Unlike JSON, EDN allows literal newlines and tabs in strings. */
function unescape(token: string): unknown {
  return JSON.parse(token.replace(/\p{Cc}/gu, (sign) => JSON.stringify(sign).slice(1, -1)));
}

function toRecord(items: readonly unknown[]): object {
  if (items.length % 2 === 1) throw new Error('an object has a key without a value');
  const pairs: [name: string, value: unknown][] = [];
  for (let place = 0; place < items.length; place += 2) pairs.push([String(items[place]), items[place + 1]]);
  return Object.fromEntries(pairs);
}

function parseNumber(literal: string): number | LongNumber {
  const value = Number(literal);
  if (!mayRound.test(literal)) return value;
  const digits = literal.replace(/e.*/i, '').replace(/\D/g, '').replace(/^0+/, '').length;
  const isExact = digits <= 15 || String(value) === literal;
  const isSafe = Number.isInteger(value) ? Number.isSafeInteger(value) : Number.isFinite(value);
  return isExact && isSafe ? value : new LongNumber(literal);
}

function decode(given: string | Uint8Array): string {
  // With replacement characters, two different values could compare as equal.
  if (typeof given !== 'string') return decodeText(given, { fatal: true });
  if (given.includes('\0')) throw new Error('the text has NUL characters: for UTF-16, pass the bytes of the file');
  return given;
}
