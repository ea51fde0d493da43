/**
 * The kinds of command entries in the log, and their one decoder. Most kinds are stored as something else, which
 * `disguises.ts` describes. All other code switches over `EntryContent.kind`.
 */
import type { Entry } from '../../core/types.ts';
import { type Fingerprint, markedRelease } from '../releases/fingerprint.ts';
import {
  duePayload,
  dueSession,
  lockoutVersion,
  haltsIn,
  isRestoreSession,
  minimumOf,
  readStrictLockout,
  switchedVersion,
} from './disguises.ts';
import {
  type DecodedHeader,
  type DecodedPayload,
  decodeHeader,
  decodePayload,
  isCommand,
  maxVersion,
  proofBytes,
  type SessionId,
  signedMarker,
} from './log-command.ts';
import { decodeReceipt, mayBeReceipt, type Receipt, receiptCode } from './receipt.ts';
import { isReceiptSession } from './disguises.ts';

/** The fields of every kind that is stored as an upgrade. With access control, only an owner may send one. */
interface StoredAsUpgrade {
  /** The stored machine version. The entry takes effect only if its `versionLimit` reaches this. */
  readonly version: number;
  /** The release of the page that has sent the entry; null for code without fingerprints. */
  readonly release: Fingerprint | null;
}

/** A command of the application, encoded for a machine version. */
export interface CommandContent {
  readonly kind: 'command';
  readonly version: number;
  readonly body: Uint8Array;
  /** Whether it only takes the sequence number of a command that could not be sent. Every member rejects it. */
  readonly isPlaceholder: boolean;
}

/** Halts the releases that would ignore a seal (C34), or strict rules (C45). */
export interface Lockout {
  readonly kind: 'lockout';
  /** The `version` of `sealSession`. */
  readonly neededFor: number;
  readonly isStrict: boolean;
  /** The encoded `SealTerms` with which a strict lockout also seals a group that runs the version `neededFor`. */
  readonly terms?: Uint8Array | undefined;
}

/** The entries that change how the group runs. */
export type Setting = StoredAsUpgrade &
  /** Starts a machine version. With encoded `SealTerms`, it also seals the group, or replaces the seal's options. */
  (
    | { readonly kind: 'upgrade'; readonly terms: Uint8Array | undefined; readonly isFromRestore: boolean }
    /** Seals the group under the version that it runs (C34). */
    | { readonly kind: 'seal'; readonly terms: Uint8Array }
    | Lockout
    /** Halts the releases that lack accounts (P20) or erasures (P40). Access control ignores it. */
    | { readonly kind: 'halt' }
    /** Sets `minDurableCopies` (D16). */
    | { readonly kind: 'minimum'; readonly copies: number }
    /** Enables due entries from the machine version `since` (C12). */
    | { readonly kind: 'due-switch'; readonly since: number }
  );

/** The entries that take a sequence number in their session, and have an outcome. */
export type Proposed =
  | CommandContent
  /** An operation that the library applies instead of the machine (`access-control/table/operations.ts`). */
  | { readonly kind: 'access-control'; readonly version: number; readonly body: Uint8Array }
  | Setting;

export type EntryContent =
  | Proposed
  /** Applies the command that is due. It has none itself, so it needs no signature or sequence number (C10). */
  | { readonly kind: 'due' }
  /** Names the state that its sender has (C40). It takes no sequence number, and changes no state. */
  | { readonly kind: 'receipt'; readonly receipt: Receipt }
  /** Only advances the group time. That is also what a malformed payload does. */
  | { readonly kind: 'time' };

export interface DecodedEntry<Content = EntryContent> {
  readonly head: DecodedHeader;
  readonly content: Content;
}

/** What the apply loop knows before an entry. Without it, the decoder returns what the entry's sender has meant. */
export interface LogContext {
  /** The machine version that the group runs; null before the first proposal. */
  readonly version: number | null;
  readonly hasLockout: boolean;
  /** The session of the previous entry, which saves decoding the same text again. */
  readonly lastSession: SessionId | null;
}

const due = { kind: 'due' } as const;
const time = { kind: 'time' } as const;

export const isProposed = (content: EntryContent): content is Proposed => 'version' in content;

export const isSetting = (content: EntryContent): content is Setting => 'release' in content;

/** Decodes a log entry. Returns null if it is one of Raft's own, or has a malformed header, and so has no effect. */
export function decodeEntry({ kind, data }: Entry, context?: LogContext): DecodedEntry | null {
  if (kind !== 'command') return null;
  let head: DecodedHeader;
  try {
    head = decodeHeader(data, context?.lastSession);
  } catch {
    return null;
  }
  const group = context && { running: context.version ?? head.versionLimit, hasLockout: context.hasLockout };
  return { head, content: contentAt(data, head.payloadAt, head.session, group) };
}

/** Like `decodeEntry`, but also returns null for an entry that takes no sequence number. */
export function decodeProposal(entry: Entry): DecodedEntry<Proposed> | null {
  const decoded = decodeEntry(entry);
  return decoded !== null && isProposed(decoded.content) ? { head: decoded.head, content: decoded.content } : null;
}

/**
 * Decodes a payload that is not in the log yet, and may be signed.
 * @param session omitted for a user's proposal, whose session disguises nothing
 */
export function decodeContent(payload: Uint8Array, session = '' as SessionId): EntryContent {
  return contentAt(payload, payload[0] === signedMarker ? 1 + proofBytes : 0, session);
}

/** Returns whether the entry holds an operation of access control. Any machine version can tell that. */
export const isAccessControlEntry = (entry: Entry): boolean => decodeEntry(entry)?.content.kind === 'access-control';

/** Returns whether an entry may change what the group has, unlike one of Raft's own or a receipt. */
export const mayChangeState = (entry: Entry): boolean =>
  entry.kind === 'command' && !(mayBeReceipt(entry.data) && decodeEntry(entry)?.content.kind === 'receipt');

/** Returns whether a user's proposal is an upgrade. */
export const isUpgrade = (payload: Uint8Array): boolean =>
  !isCommand(payload) && decodeContent(payload).kind === 'upgrade';

/** Decodes the command in a payload. Returns null if it has none, or if `machine` cannot decode it. */
export function decodeCommand<Command>(
  machine: { decode(body: Uint8Array, version: number): Command },
  payload: Uint8Array,
): { readonly command: Command } | null {
  const content = decodeContent(payload);
  // A byte machine would decode a placeholder as an empty command.
  if (content.kind !== 'command' || content.isPlaceholder) return null;
  try {
    return { command: machine.decode(content.body, content.version) };
  } catch {
    return null;
  }
}

interface Group {
  readonly running: number;
  readonly hasLockout: boolean;
}

function contentAt(bytes: Uint8Array, start: number, session: SessionId, group?: Group): EntryContent {
  if (bytes[start] === duePayload[0]) return session === dueSession && bytes.length === start + 1 ? due : time;
  if (bytes[start] === receiptCode) {
    const receipt = isReceiptSession(session) ? decodeReceipt(bytes, start) : null;
    return receipt === null ? time : { kind: 'receipt', receipt };
  }
  let payload: DecodedPayload;
  try {
    payload = decodePayload(bytes, start);
  } catch {
    return time;
  }
  switch (payload.kind) {
    case 'command':
      return {
        kind: 'command',
        version: payload.version,
        body: payload.body,
        isPlaceholder: payload.version === maxVersion,
      };
    case 'access-control':
      return payload;
    case 'upgrade':
      // To 1.0.0-rc.2, an upgrade with terms is malformed. So it is here too, until that release has halted.
      if (payload.terms !== undefined && group?.hasLockout === false) return time;
      return settingOf(payload.version, payload.terms, session, group);
  }
}

/** The order of these tests decides what a forged entry with several disguises means, so it must not change. */
function settingOf(version: number, terms: Uint8Array | undefined, session: SessionId, group?: Group): Setting {
  const stored = { version, release: markedRelease(session) };
  const neededFor = lockoutVersion(session);
  const strict = version === maxVersion && neededFor !== null ? readStrictLockout(terms) : null;
  if (terms !== undefined && strict === null && (group === undefined ? neededFor !== null : version === group.running))
    return { kind: 'seal', ...stored, terms };
  const copies = minimumOf(version);
  if (copies !== null) return { kind: 'minimum', ...stored, copies };
  if (version === maxVersion) {
    const since = switchedVersion(session);
    if (since !== null) return { kind: 'due-switch', ...stored, since };
    if (neededFor !== null && (terms === undefined || strict !== null))
      return { kind: 'lockout', ...stored, neededFor, isStrict: strict !== null, ...strict };
    if (terms === undefined && Object.values(haltsIn(session)).includes(true)) return { kind: 'halt', ...stored };
  }
  return { kind: 'upgrade', ...stored, terms, isFromRestore: isRestoreSession(session) };
}
