/**
 * How the log and snapshots name a release (C20). A fingerprint identifies the code of one machine version, and of all
 * versions before it. It stands only where released servers see opaque data, so they host such a group unchanged:
 *
 * - A command begins with a tag, which names the release that it was encoded for.
 * - An upgrade has no body, so the id of its session names the release of the page that sends it.
 * - The first section of the machine's part of a snapshot is a tag.
 */
import type { SessionId } from '../log/log-command.ts';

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
