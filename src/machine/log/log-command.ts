/**
 * The log encoding of a proposal: a header and a payload. The header holds the session and sequence number, and the
 * timestamp and version limit that the leader adds. The payload is a command with its machine version, an
 * access-control operation, or an upgrade to a new version. The proposer encodes the payload.
 */
import type { Index, NodeId } from '../../core/types.ts';
import { ByteReader, ByteWriter } from '../../encoding/byte-fields.ts';
import { orInvalid } from '../../arguments.ts';

/**
 * Identifies a client session. It ends with `@` and a log index that was committed when the session was opened; see
 * `openedAt`.
 */
export type SessionId = string & { readonly __brand: 'SessionId' };

/**
 * The largest `elapsedMs` of one command, about 49 days. A leader spreads a longer interval over several commands. The
 * limit bounds how far one command from a faulty leader can advance the group's clock.
 */
export const maxElapsedMs = 0xffff_ffff;

/** The latest time that a `Date` can represent. */
const maxWallTime = 8_640_000_000_000_000;

const openedAtPattern = /@([0-9a-z]{1,11})$/;

/** A session id is 1 to 64 printable ASCII characters, because the log stores one byte per character. */
const sessionPattern = /^[ -~]{1,64}$/;
const proposerPattern = /^[ -~]{1,128}$/;

export function isSessionId(text: string): text is SessionId {
  return sessionPattern.test(text);
}

export function isProposer(text: string): text is NodeId {
  return proposerPattern.test(text);
}

/**
 * Creates a session id.
 * @param random a string with at least 64 random bits, which makes the id unique
 * @param opened a log index that is known to be committed
 */
export function sessionId(random: string, opened: Index): SessionId {
  return `${random}@${opened.toString(36)}` as SessionId;
}

/**
 * Returns the log index embedded in a session id, or 0 if it has none. All of the session's proposals come after that
 * index.
 */
export function openedAt(session: SessionId): Index {
  const [, digits] = openedAtPattern.exec(session) ?? [];
  return digits === undefined ? 0 : Number.parseInt(digits, 36);
}

/** The timestamp that the leader adds to each command. */
export interface LeaderTimestamp {
  /** Milliseconds since the previous command in the log, measured by the leader; at most `maxElapsedMs`. */
  readonly elapsedMs: number;
  /** The leader's wall-clock time, in milliseconds since the Unix epoch. */
  readonly wallTime: number;
}

/**
 * The marker byte of a signed command. It is followed by the device's public key and signature (`proofBytes`), and then
 * by the payload.
 */
export const signedMarker = 3;
export const proofBytes: number = 32 + 64;

/** The header of a log command: every field except the payload. */
export interface LogCommandHeader extends LeaderTimestamp {
  /**
   * The newest machine version that this entry may start the group with, or upgrade it to. The leader sets it to a
   * version that a majority of the voters supports, or that the group already runs.
   */
  readonly versionLimit: number;
  /**
   * The member that opened the session. Only the session's first proposal carries it. It is null in later proposals,
   * for which `Sessions` supplies it.
   */
  readonly proposer: NodeId | null;
  readonly session: SessionId;
  /** The proposal's sequence number within its session, starting at 1. */
  readonly sequence: number;
  /**
   * Acknowledges outcomes: the proposer has received those of this session up to and including this sequence number.
   */
  readonly known: number;
}

export interface LogCommand extends LogCommandHeader {
  /** The payload as encoded by `encodePayload`, preceded by the signature if the command is signed. */
  readonly payload: Uint8Array;
}

const writer = new ByteWriter();

/**
 * Encodes a batch of commands as views into one buffer, because allocating a buffer costs more than encoding a command.
 */
export function encodeLogCommands(logCommands: readonly LogCommand[]): Uint8Array[] {
  writer.reset();
  const ends = logCommands.map((logCommand) => {
    write(logCommand);
    return writer.length;
  });
  const bytes = writer.copy();
  return ends.map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end));
}

export function encodeLogCommand(logCommand: LogCommand): Uint8Array {
  writer.reset();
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
 * Decodes a log command. The returned payload is a view into `bytes`, and excludes the signature.
 * @throws RangeError if `bytes` is not a log command
 */
export function decodeLogCommand(bytes: Uint8Array): LogCommand {
  const { payloadAt, isSigned: _isSigned, ...head } = decodeHeader(bytes);
  const { buffer, byteOffset, byteLength } = bytes;
  return { ...head, payload: new Uint8Array(buffer, byteOffset + payloadAt, byteLength - payloadAt) };
}

export interface DecodedHeader extends LogCommandHeader {
  /** Whether the payload is preceded by a public key and a signature. */
  readonly isSigned: boolean;
  readonly payloadAt: number;
}

/**
 * Decodes the header of a log command, and finds the offset of its payload.
 * @param likely the previous command's session id, which is reused if it matches, to avoid decoding the string again
 * @throws RangeError if `bytes` is not a log command
 */
export function decodeHeader(bytes: Uint8Array, likely: SessionId | null = null): DecodedHeader {
  const fields = new ByteReader(bytes);
  const elapsedMs = fields.integer(0, maxElapsedMs);
  const wallTime = fields.integer(0, maxWallTime);
  const versionLimit = fields.integer(1, maxVersion);
  const session = fields.text(isSessionId, likely);
  const sequence = fields.integer(1);
  const known = fields.integer(0, sequence - 1);
  const proposer = sequence === 1 ? fields.text(isProposer) : null;
  const isSigned = bytes[fields.position] === signedMarker;
  const payloadAt = fields.position + (isSigned ? 1 + proofBytes : 0);
  return { elapsedMs, wallTime, versionLimit, proposer, session, sequence, known, isSigned, payloadAt };
}

/** The highest machine version that the log can encode. Versions are integers starting at 1. */
export const maxVersion = 0xffff;

/**
 * The machine version of a log-only member. Such a member runs no application code, so it is compatible with every
 * version.
 */
export const anyVersion = 0xffff;

/**
 * Returns whether a member with this machine version is log-only: a server, or `flotilla member`. False if the version
 * is unknown. Only `PeerLink.isServerLink` distinguishes the two.
 */
export const isLogOnly = (machineVersion: number | null | undefined): boolean => machineVersion === anyVersion;

/** A payload as it is stored. `decodeEntry` tells what it means. */
export type DecodedPayload =
  | { readonly kind: 'command'; readonly version: number; readonly body: Uint8Array }
  | { readonly kind: 'access-control'; readonly version: number; readonly body: Uint8Array }
  | { readonly kind: 'upgrade'; readonly version: number; readonly terms?: Uint8Array };

/** The size of a payload's header: one byte for the kind and two for the machine version. */
const headerBytes = 3;
/** The first byte of each kind of payload. The value 3 is `signedMarker`, 5 `duePayload` and 6 `receiptCode`. */
const codes = { command: 1, upgrade: 2, 'access-control': 4 } as const;

export function isVersion(version: number): boolean {
  return Number.isInteger(version) && version >= 1 && version <= maxVersion;
}

/**
 * The size of the pooled buffers that small payloads share. Allocating a buffer per payload would cost more than
 * encoding it.
 */
const sharedBytes = 16 * 1024;

let shared = new Uint8Array(0);
let taken = 0;

function allocate(length: number): Uint8Array {
  if (length > sharedBytes / 16) return new Uint8Array(length);
  if (taken + length > shared.length) {
    shared = new Uint8Array(sharedBytes);
    taken = 0;
  }
  taken += length;
  return shared.subarray(taken - length, taken);
}

export function encodePayload(payload: DecodedPayload): Uint8Array {
  const body = payload.kind === 'upgrade' ? (payload.terms ?? null) : payload.body;
  const bytes = allocate(headerBytes + (body?.length ?? 0));
  bytes[0] = codes[payload.kind];
  bytes[1] = payload.version >> 8;
  bytes[2] = payload.version & 0xff;
  if (body !== null) bytes.set(body, headerBytes);
  return bytes;
}

/** Returns the machine version of a payload encoded by `encodePayload`. */
export function versionOf(payload: Uint8Array): number {
  return versionAt(payload, 1);
}

/** Returns whether a payload encoded by `encodePayload` is a command of the application. */
export function isCommand(payload: Uint8Array): boolean {
  return payload[0] === codes.command;
}

function versionAt(bytes: Uint8Array, at: number): number {
  return ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
}

/** Returns a view of the encoded command inside the payload that begins at offset `start`. */
export function bodyAt({ buffer, byteOffset, length }: Uint8Array, start: number): Uint8Array {
  const at = start + headerBytes;
  return new Uint8Array(buffer, byteOffset + at, length - at);
}

/**
 * Decodes a payload. The returned body is a view into `bytes`. It is a plain `Uint8Array` even if `bytes` is a Node
 * `Buffer`, whose `slice` behaves differently.
 * @param start the offset of the payload, which extends to the end of `bytes`
 * @throws RangeError if the bytes are not a payload
 */
export function decodePayload(bytes: Uint8Array, start = 0): DecodedPayload {
  const code = bytes[start];
  const version = versionAt(bytes, start + 1);
  const length = bytes.length - start - headerBytes;
  if (length < 0 || !isVersion(version)) throw new RangeError('malformed command payload: no valid machine version');
  if (code === codes.command || code === codes['access-control']) {
    return { kind: code === codes.command ? 'command' : 'access-control', version, body: bodyAt(bytes, start) };
  }
  if (code === codes.upgrade) return { kind: 'upgrade', version, ...(length > 0 && { terms: bodyAt(bytes, start) }) };
  throw new RangeError(`malformed command payload of kind ${code}`);
}

/**
 * Validates a command and encodes it as a payload for the version of `machine`.
 * @throws RaftError INVALID_ARGUMENT if the command is invalid
 */
export function encodeCommand(
  machine: { readonly version: number; encode(command: unknown): Uint8Array },
  command: unknown,
): Uint8Array {
  const body = orInvalid(() => machine.encode(command), 'the command cannot be proposed: ');
  return encodePayload({ kind: 'command', version: machine.version, body });
}

export function encodeUpgrade({ version }: { readonly version: number }): Uint8Array {
  return encodePayload({ kind: 'upgrade', version });
}
