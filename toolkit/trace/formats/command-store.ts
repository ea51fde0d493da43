/** Reads the commands of log entries for `json-lines.ts`, and stores them compactly for `command-safety.ts`. */
import { ListColumn, type NumberList } from './columns.ts';
import { unmarked } from './exact-numbers.ts';
import { lettersOf } from './json-fields.ts';
import { isObject } from './lines.ts';
import { textIn, utf8Encoder } from './utf8.ts';

/** What a log entry says about its command. It has at least one of `command` and `hash`. */
export interface LoggedCommand {
  readonly command?: unknown;
  readonly hash?: string | undefined;
  /** The field that `command` was read from, if that may hold something else. */
  readonly alias?: string;
}

const commandNames = ['command', 'cmd'];
const hashNames = ['hash', 'commandhash', 'digest'];
const aliases = ['data', 'payload', 'value', 'op'];

/** What programs print instead of a command that is absent, or that they cannot print. */
const placeholder = /^(?:null|nil|<nil>|None|undefined|\[object Object\])$/;

const isPresent = (value: unknown): boolean =>
  value !== undefined && value !== null && !(typeof value === 'string' && placeholder.test(value));

function commandOf(entry: unknown): LoggedCommand | null {
  if (!isObject(entry)) return null;
  const keys = Object.keys(entry);
  // The documented form needs no search for other spellings.
  if (keys.length === 2 && 'term' in entry && isPresent(entry.command)) return { command: entry.command };
  const letters = keys.map(lettersOf);
  const field = (names: readonly string[]): unknown => {
    const key = keys.find((each, i) => names.includes(letters[i] ?? '') && isPresent(entry[each]));
    return key === undefined ? undefined : entry[key];
  };
  const command = field(commandNames);
  const given = field(hashNames);
  const hash =
    (typeof given === 'string' && given !== '') || typeof given === 'number' ? unmarked(String(given)) : undefined;
  if (command !== undefined || hash !== undefined) return { command, hash };
  if (letters.some((name) => commandNames.includes(name))) return null;
  const alias = aliases.find((name) => field([name]) !== undefined);
  return alias === undefined ? null : { command: field([alias]), alias };
}

/** The id of an entry without a command. */
export const noCommand = 0;

/** The approximate size of the cache of recent commands, and of one item without its text. */
const cacheBytes = 8_000_000;
const itemBytes = 64;

/**
 * A process repeats its whole log in each event, so a recent command keeps its id. Equal ids mean equal commands, but
 * not the reverse. The texts are stored outside the heap, and need about as much memory as they have in the files.
 */
export class CommandStore {
  readonly #texts: ListColumn = new ListColumn();
  readonly #logs: ListColumn = new ListColumn();
  readonly #recent: Map<string, number> = new Map();
  #recentBytes = 0;
  #buffer = new Uint8Array(0);
  #lastId = noCommand;

  get isEmpty(): boolean {
    return this.#lastId === noCommand;
  }

  /** Stores the commands in the elements of an event's `log`. */
  add(row: number, entries: readonly unknown[]): void {
    if (!entries.some(isObject)) return;
    const ids = entries.map((entry) => this.#idOf(commandOf(entry)));
    if (ids.some((id) => id !== noCommand)) this.#logs.set(row, ids);
  }

  /** Returns an id for each element of an event's `log`, including a dummy; undefined if none has a command. */
  idsAt(row: number): NumberList | undefined {
    return this.#logs.get(row);
  }

  get(id: number): LoggedCommand {
    const stored = this.#texts.get(id) ?? [];
    const bytes = new Uint8Array(stored.length);
    for (let i = 0; i < bytes.length; i++) bytes[i] = stored.at(i) ?? 0;
    return JSON.parse(textIn(bytes)) as LoggedCommand;
  }

  #idOf(command: LoggedCommand | null): number {
    const text = command === null ? null : textOf(command);
    if (text === null) return noCommand;
    const known = this.#recent.get(text);
    if (known !== undefined) return known;
    if (this.#recentBytes > cacheBytes) {
      this.#recent.clear();
      this.#recentBytes = 0;
    }
    const id = ++this.#lastId;
    this.#recent.set(text, id);
    this.#recentBytes += text.length + itemBytes;
    // Allocating bytes for each command would take most of the time.
    if (this.#buffer.length < 3 * text.length) this.#buffer = new Uint8Array(3 * text.length);
    const { written } = utf8Encoder().encodeInto(text, this.#buffer);
    this.#texts.set(id, this.#buffer.subarray(0, written));
    return id;
  }
}

/** Returns null for a command that is nested too deeply to be serialized. */
function textOf(command: LoggedCommand): string | null {
  try {
    return JSON.stringify(command);
  } catch {
    return null;
  }
}
