/**
 * Encodes the entries that are stored as something else. `entries.ts` decodes them.
 *
 * An earlier release skips a payload that it does not know, and would then diverge. It halts only at an upgrade to a
 * newer machine version than its own, so each entry that it must not skip looks like one:
 *
 * | Kind         | Version of the upgrade     | Session                    | Halts releases before |
 * | ------------ | -------------------------- | -------------------------- | --------------------- |
 * | `minimum`    | 65,520 plus the copies     | any                        | 0.3                   |
 * | `halt`       | 65,535                     | has `.halt@` or `.halt2@`  | 0.3 or 0.4            |
 * | `due-switch` | 65,535                     | has `.dueVERSION@`         | 0.4                   |
 * | `lockout`      | 65,535                     | ends in `.sealVERSION@...` | 1.0.0-rc.3            |
 * | `seal`       | the running one, and terms | that of its lockout          |                       |
 *
 * The **strict lockout** follows a lockout in its session, and also halts the pages of 1.0.0-rc.3 (C45). It is an
 * upgrade to 65,535 with terms that they cannot decode. A log-only member of that release cannot halt, but rejects the
 * entry because of those terms, and so keeps the group's version.
 */
import type { Index } from '../../core/types.ts';
import { encodeTerms, type SealTerms } from '../environment/seal.ts';
import { sessionMark } from '../releases/fingerprint.ts';
import { encodePayload, encodeUpgrade, isVersion, maxVersion, type SessionId, sessionId } from './log-command.ts';

/** The payload of a halt, a due switch and a lockout. No machine has its version. */
export const haltingPayload: Uint8Array = encodeUpgrade({ version: maxVersion });

/**
 * Sent in place of a command, to take its sequence number. No group runs its version, so members of every release
 * reject it without calling the machine.
 */
export const placeholder: Uint8Array = encodePayload({ kind: 'command', version: maxVersion, body: new Uint8Array(0) });

/** The highest value of `minDurableCopies`. */
export const maxMinimum = 9;

const minimumBase = 0xfff0;

export const encodeMinimum = (copies: number): Uint8Array => encodeUpgrade({ version: minimumBase + copies });

/** Returns whether an upgrade to `version` would be taken for a minimum. */
export const isReservedVersion = (version: number): boolean =>
  version >= minimumBase && version <= minimumBase + maxMinimum;

export const minimumOf = (version: number): number | null =>
  isReservedVersion(version) ? version - minimumBase : null;

export const reservedVersionMessage = (version: number): string =>
  `no group can upgrade to machine version ${version}, because the versions ${minimumBase} to ` +
  `${minimumBase + maxMinimum} are reserved: choose another version`;

/** Encodes the entry that gives a new group its version. Its limit does that, so a reserved one need not be named. */
export const encodeFirstVersion = (version: number): Uint8Array =>
  encodeUpgrade({ version: isReservedVersion(version) ? 1 : version });

/** What a `halt` precedes. 0.3.0 knows the first mark, and ignores its entry. */
const haltMarks = { accounts: '.halt', erasures: '.halt2' } as const;

export type HaltReason = keyof typeof haltMarks;

export const haltSession = (device: string, reason: HaltReason, opened: Index): SessionId =>
  sessionId(device + haltMarks[reason], opened);

export const haltsIn = (session: string): Record<HaltReason, boolean> => ({
  accounts: session.includes(`${haltMarks.accounts}@`),
  erasures: session.includes(`${haltMarks.erasures}@`),
});

/** The session of all due entries. Its index is beyond every log, so that no leader treats it as expired. */
export const dueSession = 'due@zzzzzzzzzz' as SessionId;

/** Releases before 0.4 take this payload for a malformed one. */
export const duePayload: Uint8Array = Uint8Array.of(5);

/** Returns the session of a due switch, which names the first machine version that has `due`, and its release. */
export function switchSession(device: string, version: number, opened: Index, fingerprint?: string): SessionId {
  const mark = fingerprint === undefined ? '' : `.${sessionMark(fingerprint)}`;
  return sessionId(`${device}${mark}.due${version}`, opened);
}

export function switchedVersion(session: SessionId): number | null {
  const version = Number(/\.due(\d+)@/.exec(session)?.[1]);
  return isVersion(version) ? version : null;
}

/** The version of a lockout that no proposal waits for. */
export const whenHarmless = 0;

/**
 * Returns the session of a lockout and its seal.
 * @param version the machine version that needs the seal, or `whenHarmless`
 */
export const sealSession = (device: string, version: number, opened: Index): SessionId =>
  sessionId(`${device}.seal${version}`, opened);

export function lockoutVersion(session: string): number | null {
  const version = /\.seal(\d{1,5})@[\da-z]+$/.exec(session)?.[1];
  return version === undefined ? null : Number(version);
}

/** Encodes a seal, or an upgrade that carries one. */
export const sealingUpgrade = (version: number, terms: SealTerms): Uint8Array =>
  encodePayload({ kind: 'upgrade', version, terms: encodeTerms(terms) });

/** No MessagePack value starts with the first byte. */
const strictMark = [0xc1, 0x01];

/** Encodes a strict lockout. With terms, it is also the seal of a new group. */
export function strictLockout(terms?: SealTerms): Uint8Array {
  const marked = Uint8Array.of(...strictMark, ...(terms === undefined ? [] : encodeTerms(terms)));
  return encodePayload({ kind: 'upgrade', version: maxVersion, terms: marked });
}

/** Reads the stored terms of an upgrade to 65,535. Returns null if they are not those of a strict lockout. */
export function readStrictLockout(marked: Uint8Array | undefined): { readonly terms: Uint8Array | undefined } | null {
  if (marked === undefined || strictMark.some((byte, i) => marked[i] !== byte)) return null;
  return { terms: marked.length > strictMark.length ? marked.subarray(strictMark.length) : undefined };
}

/** Returns the session of a receipt for the state at `index`. 1.0.0-rc.3 takes it for that of a seal. */
export const receiptSession = (device: string, index: Index): SessionId =>
  sealSession(`${device}.receipt`, whenHarmless, index);

export const isReceiptSession = (session: string): boolean => session.includes(`.receipt.seal${whenHarmless}@`);

/** Returns whether the library has opened this session for itself, so that it holds no user's work. */
export const isLibrarySession = (session: string): boolean =>
  session === dueSession || lockoutVersion(session) !== null;

/** Returns the session of the entries with which a server's restore starts a generation. */
export const restoreSession = (opened: Index): SessionId => sessionId('restore', opened);

export const isRestoreSession = (session: SessionId): boolean => session.startsWith('restore@');
