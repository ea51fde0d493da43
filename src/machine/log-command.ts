/**
 * A proposal as the log stores it: the payload with its session and sequence number, and the time and version that the
 * leader added. The payload is a command, with the machine version that it was encoded for, or an upgrade to a version.
 * The proposer encodes it; the members that pass it on and store it do not read it.
 */
import type { Index, NodeId } from '../core/types.ts';
import { ByteReader, ByteWriter } from '../encoding/byte-fields.ts';
import { orInvalid } from '../arguments.ts';

/** Ends with `@` and an index that was committed when the session was opened; see `openedAt`. */
export type SessionId = string & { readonly __brand: 'SessionId' };

/** 49 days. A leader with more to count spreads it over several commands. Bounds what a faulty one can do. */
export const maxElapsedMs = 0xffff_ffff;

/** The latest time that a `Date` can represent. */
const maxWallTime = 8_640_000_000_000_000;

const opening = /@([0-9a-z]{1,11})$/;

/** Printable ASCII, of which the log stores each character as one byte. */
const sessionForm = /^[ -~]{1,64}$/;
const proposerForm = /^[ -~]{1,128}$/;

export function isSessionId(text: string): text is SessionId {
  return sessionForm.test(text);
}

export function isProposer(text: string): text is NodeId {
  return proposerForm.test(text);
}

/**
 * Creates the name of a session.
 * @param random at least 64 random bits, so that names are unique
 * @param opened an index that is known to be committed now
 */
export function sessionId(random: string, opened: Index): SessionId {
  return `${random}@${opened.toString(36)}` as SessionId;
}

/** All proposals of the session are in the log behind this index. */
export function openedAt(session: SessionId): Index {
  const [, digits] = opening.exec(session) ?? [];
  return digits === undefined ? 0 : Number.parseInt(digits, 36);
}

/** Added to each command by the leader. */
export interface LeaderTimestamp {
  /** Milliseconds since the previous command in the log, measured by the leader; at most `maxElapsedMs`. */
  readonly elapsedMs: number;
  /** Milliseconds since 1970 on the leader's wall clock. */
  readonly wallTime: number;
}

/** Stands before the payload of a command that its device has signed, with its public key and the signature. */
export const signedMark = 3;
export const proofBytes: number = 32 + 64;

/** All of a log command but its payload. */
export interface LogCommandHead extends LeaderTimestamp {
  /**
   * The newest machine version that the group may run from this entry on. The leader sets it to a version that a
   * majority of the voters has, or that the group runs already.
   */
  readonly versionLimit: number;
  /** The member that opened the session. Only its first proposal has it; later `Sessions` knows it. */
  readonly proposer: NodeId | null;
  readonly session: SessionId;
  /** Counts up from 1 within a session. */
  readonly sequence: number;
  /** The proposer has received the outcomes of this session up to this sequence number. */
  readonly known: number;
}

export interface LogCommand extends LogCommandHead {
  /** From `encodePayload`. */
  readonly payload: Uint8Array;
}

const writer = new ByteWriter();

/** Encodes commands into one piece of memory, since each piece costs more than the encoding of a command. */
export function encodeLogCommands(logCommands: readonly LogCommand[]): Uint8Array[] {
  writer.begin();
  const ends = logCommands.map((logCommand) => {
    write(logCommand);
    return writer.length;
  });
  const bytes = writer.copy();
  return ends.map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end));
}

export function encodeLogCommand(logCommand: LogCommand): Uint8Array {
  writer.begin();
  write(logCommand);
  return writer.copy();
}

function write({ elapsedMs, wallTime, versionLimit, proposer, session, sequence, known, payload }: LogCommand): void {
  writer.integer(elapsedMs);
  writer.integer(Math.min(Math.max(0, Math.floor(wallTime)), maxWallTime));
  writer.integer(versionLimit);
  writer.text(session);
  writer.integer(sequence);
  writer.integer(known);
  if (sequence === 1) writer.text(proposer ?? '');
  writer.rest(payload);
}

/**
 * The payload is a view into `bytes`.
 * @throws RangeError for bytes that are not a log command
 */
export function decodeLogCommand(bytes: Uint8Array): LogCommand {
  const { payloadAt, isSigned: _isSigned, ...head } = decodeHead(bytes);
  const { buffer, byteOffset, byteLength } = bytes;
  return { ...head, payload: new Uint8Array(buffer, byteOffset + payloadAt, byteLength - payloadAt) };
}

export interface DecodedHead extends LogCommandHead {
  /** Whether a proof stands just before the payload. */
  readonly isSigned: boolean;
  readonly payloadAt: number;
}

/**
 * Reads what comes before the payload, and where that begins.
 * @param likely the session of the command before, which is often the same
 * @throws RangeError for bytes that are not a log command
 */
export function decodeHead(bytes: Uint8Array, likely: SessionId | null = null): DecodedHead {
  const fields = new ByteReader(bytes);
  const elapsedMs = fields.integer(0, maxElapsedMs);
  const wallTime = fields.integer(0, maxWallTime);
  const versionLimit = fields.integer(1, maxVersion);
  const session = fields.text(isSessionId, likely);
  const sequence = fields.integer(1);
  const known = fields.integer(0, sequence - 1);
  const proposer = sequence === 1 ? fields.text(isProposer) : null;
  const isSigned = bytes[fields.position] === signedMark;
  const payloadAt = fields.position + (isSigned ? 1 + proofBytes : 0);
  return { elapsedMs, wallTime, versionLimit, proposer, session, sequence, known, isSigned, payloadAt };
}

/** Machine versions are whole numbers from 1 to this. */
export const maxVersion = 0xffff;

/** The version of a member without the application's code: it applies nothing, and so can follow every version. */
export const anyVersion = 0xffff;

export type DecodedPayload =
  | { readonly kind: 'command'; readonly version: number; readonly body: Uint8Array }
  /** A command of the library in a group with people (`people/operations.ts`). */
  | { readonly kind: 'people'; readonly version: number; readonly body: Uint8Array }
  /** The group runs this version from here on. */
  | { readonly kind: 'upgrade'; readonly version: number };

/** One byte for the kind, and two for the version. */
const headBytes = 3;
/** 3 is `signedMark`. */
const codes = { command: 1, upgrade: 2, people: 4 } as const;

export function isVersion(version: number): boolean {
  return Number.isInteger(version) && version >= 1 && version <= maxVersion;
}

/** Short payloads share memory of this size: a piece for each would cost more than the rest of the encoding. */
const sharedBytes = 16 * 1024;

let shared = new Uint8Array(0);
let taken = 0;

function memory(length: number): Uint8Array {
  if (length > sharedBytes / 16) return new Uint8Array(length);
  if (taken + length > shared.byteLength) {
    shared = new Uint8Array(sharedBytes);
    taken = 0;
  }
  taken += length;
  return shared.subarray(taken - length, taken);
}

export function encodePayload(payload: DecodedPayload): Uint8Array {
  const body = payload.kind === 'upgrade' ? null : payload.body;
  const bytes = memory(headBytes + (body?.byteLength ?? 0));
  bytes[0] = codes[payload.kind];
  bytes[1] = payload.version >> 8;
  bytes[2] = payload.version & 0xff;
  if (body !== null) bytes.set(body, headBytes);
  return bytes;
}

/** The machine version of a payload from `encodePayload`. */
export function versionOf(payload: Uint8Array): number {
  return versionAt(payload, 1);
}

export function isUpgrade(payload: Uint8Array): boolean {
  return payload[0] === codes.upgrade;
}

function versionAt(bytes: Uint8Array, at: number): number {
  return ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
}

/** The encoded command of the payload that begins at `start`, as a view. */
export function bodyAt({ buffer, byteOffset, byteLength }: Uint8Array, start: number): Uint8Array {
  const at = start + headBytes;
  return new Uint8Array(buffer, byteOffset + at, byteLength - at);
}

/**
 * The body is a view into `bytes`. It is a plain array even if the bytes came as a `Buffer`, on which methods such as
 * `slice` do something else.
 * @param start where the payload begins; it goes on to the end
 * @throws RangeError for bytes that are not a payload
 */
export function decodePayload(bytes: Uint8Array, start = 0): DecodedPayload {
  const code = bytes[start];
  const version = versionAt(bytes, start + 1);
  const length = bytes.byteLength - start - headBytes;
  if (length < 0 || !isVersion(version)) throw new RangeError('the payload has no version');
  if (code === codes.command || code === codes.people) {
    return { kind: code === codes.command ? 'command' : 'people', version, body: bodyAt(bytes, start) };
  }
  if (code === codes.upgrade && length === 0) return { kind: 'upgrade', version };
  throw new RangeError('the payload is of an unknown kind');
}

/**
 * Encodes a command for the version of a machine.
 * @throws RaftError INVALID_ARGUMENT
 */
export function encodeCommand(
  machine: { readonly version: number; encode(command: unknown): Uint8Array },
  command: unknown,
): Uint8Array {
  const write = (): Uint8Array =>
    encodePayload({ kind: 'command', version: machine.version, body: machine.encode(command) });
  return orInvalid(write, 'the command cannot be proposed: ');
}

/** The command of a payload; null for a payload of another kind, and for bytes that cannot be decoded. */
export function decodeCommand<Command>(
  machine: { decode(body: Uint8Array, version: number): Command },
  bytes: Uint8Array,
): { readonly command: Command } | null {
  try {
    const payload = decodePayload(bytes);
    return payload.kind === 'command' ? { command: machine.decode(payload.body, payload.version) } : null;
  } catch {
    return null;
  }
}

export function encodeUpgrade({ version }: { readonly version: number }): Uint8Array {
  return encodePayload({ kind: 'upgrade', version });
}
