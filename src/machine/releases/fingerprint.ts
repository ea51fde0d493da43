/**
 * How the log and snapshots name a release (C20). A fingerprint identifies the code of one machine version, and of all
 * versions before it. It stands only where released servers see opaque data, so they host such a group unchanged:
 *
 * - A command begins with a tag, which names the release that it was encoded for.
 * - An upgrade has no body, so the id of its session names the release of the page that sends it.
 * - The first section of the machine's part of a snapshot is a tag.
 */
import type { DecodedPayload, SessionId } from '../log/log-command.ts';

/** Ten hexadecimal digits. */
export type Fingerprint = string & { readonly __brand: 'Fingerprint' };

/**
 * The lowest version of a release. Code without fingerprints cannot read a tag, and would reject every command. It
 * halts instead if its own version is lower, also in earlier releases of Flotilla.
 */
export const firstReleaseVersion = 1001;

export const isFingerprint = (text: unknown): text is Fingerprint =>
  typeof text === 'string' && /^[\da-f]{10}$/.test(text);

/** MessagePack never uses this byte, so no command or section of a reducer without a fingerprint begins with it. */
const tagMarker = 0xc1;
const tagBytes = 6;

/** The snapshot section of a group whose log has not named a release yet. It has no state besides `initial`. */
export const emptyTag: Uint8Array = Uint8Array.of(tagMarker);

export const isEmptyTag = (section: Uint8Array): boolean => section.length === 1 && section[0] === tagMarker;

export function tagOf(fingerprint: Fingerprint): Uint8Array {
  const pairs = fingerprint.match(/../g) ?? [];
  return Uint8Array.of(tagMarker, ...pairs.map((pair) => Number.parseInt(pair, 16)));
}

export function withTag(tag: Uint8Array, body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(tagBytes + body.length);
  bytes.set(tag);
  bytes.set(body, tagBytes);
  return bytes;
}

export const hasTag = (bytes: Uint8Array, tag: Uint8Array): boolean => tag.every((byte, i) => bytes[i] === byte);

export const withoutTag = (bytes: Uint8Array): Uint8Array => bytes.subarray(tagBytes);

/** Returns the fingerprint in the tag with which a command or a section begins; null if it has none. */
export function taggedRelease(bytes: Uint8Array): Fingerprint | null {
  if (bytes[0] !== tagMarker || bytes.length < tagBytes) return null;
  return Array.from(bytes.subarray(1, tagBytes), (byte) => byte.toString(16).padStart(2, '0')).join('') as Fingerprint;
}

/** Returns the text that names a release in a session id. A dot or the `@` must follow it. */
export const sessionMark = (fingerprint: string): string => `~${fingerprint}`;

export function markSession(session: SessionId, fingerprint: string | undefined): SessionId {
  return fingerprint === undefined ? session : (session.replace('@', `${sessionMark(fingerprint)}@`) as SessionId);
}

export function markedRelease(session: SessionId): Fingerprint | null {
  return (/~([\da-f]{10})[.@]/.exec(session)?.[1] as Fingerprint | undefined) ?? null;
}

/** What a log entry says about the code of the machine version that the group runs after it. */
export interface ReleaseClaim {
  readonly version: number;
  /** That release, or for an upgrade one that descends from it. Null if the entry is from code without fingerprints. */
  readonly fingerprint: Fingerprint | null;
  /** Whether the entry starts this version in place of an earlier one. */
  readonly isUpgrade: boolean;
}

/**
 * Returns the claim of an entry; null if the entry does not depend on the code of `after`.
 * @param running the machine version before the entry
 * @param after the machine version after it
 * @param dueFrom the version from which the entry enables `due`, if it is that switch
 */
export function claimOf(
  session: SessionId,
  payload: DecodedPayload,
  running: number,
  after: number,
  dueFrom: number | null,
): ReleaseClaim | null {
  if (payload.kind === 'access-control' || (dueFrom ?? payload.version) !== after) return null;
  if (payload.kind === 'command') return { version: after, fingerprint: taggedRelease(payload.body), isUpgrade: false };
  const fingerprint = markedRelease(session);
  const isUpgrade = after > running;
  return fingerprint === null && !isUpgrade ? null : { version: after, fingerprint, isUpgrade };
}

/** Returns the release of a command, for a reader without the machine. A byte machine's command may look tagged. */
export function writtenFor(session: SessionId, payload: DecodedPayload): Fingerprint | null {
  return payload.kind === 'command' && markedRelease(session) !== null ? taggedRelease(payload.body) : null;
}

/**
 * Returns the release that a group runs after a proposal, as far as a reader without the machine can tell. An upgrade
 * names its sender's release, which is usually the new one. The next command corrects that.
 * @param before the machine version before the proposal
 * @param after the machine version after it
 */
export function releaseAfter(
  known: Fingerprint | null,
  session: SessionId,
  payload: DecodedPayload,
  before: number | null,
  after: number | null,
): Fingerprint | null {
  if (payload.version !== after) return known;
  if (payload.kind !== 'upgrade') return writtenFor(session, payload) ?? known;
  return before === after && known !== null ? known : markedRelease(session);
}
