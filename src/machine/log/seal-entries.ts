/**
 * The two log entries that seal a group (C34). 1.0.0-rc.2 would ignore a seal and diverge, so the **fence** comes
 * first. To that release, it is an upgrade to a version that no machine has, and it halts there. After the fence, an
 * upgrade entry can carry `SealTerms`. One for the running version only seals the group.
 */
import type { Index } from '../../core/types.ts';
import { switchedVersion } from './due-entries.ts';
import {
  type DecodedPayload,
  encodePayload,
  encodeUpgrade,
  maxVersion,
  proofBytes,
  type SessionId,
  sessionId,
  signedMarker,
} from './log-command.ts';
import { encodeTerms, type SealTerms } from '../environment/seal.ts';

/** The version of a fence that no proposal waits for. The leader appends it only if it halts nobody. */
export const whenHarmless = 0;

export const fencePayload: Uint8Array = encodeUpgrade({ version: maxVersion });

export const sealingUpgrade = (version: number, terms: SealTerms): Uint8Array =>
  encodePayload({ kind: 'upgrade', version, terms: encodeTerms(terms) });

/**
 * Returns the session of a fence and its seal.
 * @param version the machine version that needs the seal, or `whenHarmless`
 */
export const sealSession = (device: string, version: number, opened: Index): SessionId =>
  sessionId(`${device}.seal${version}`, opened);

const sessionPattern = /\.seal(\d{1,5})@[\da-z]+$/;

/** Returns whether the library has opened this session to seal the group, so that it holds no user's work. */
export const isSealSession = (session: string): boolean => sessionPattern.test(session);

/** Returns whether a proposal is a fence. It takes effect only if the leader has raised its version limit. */
export function isFence(session: SessionId, payload: DecodedPayload): boolean {
  const isHighest = payload.kind === 'upgrade' && payload.version === maxVersion && payload.terms === undefined;
  return isHighest && isSealSession(session) && switchedVersion(session, payload) === null;
}

/** Returns the `version` of `sealSession` if an encoded payload, which may be signed, is a fence; otherwise null. */
export function fencedVersion(session: SessionId, payload: Uint8Array): number | null {
  const at = payload[0] === signedMarker ? 1 + proofBytes : 0;
  const isSame = payload.length === at + fencePayload.length && fencePayload.every((it, i) => payload[at + i] === it);
  const version = isSame ? sessionPattern.exec(session)?.[1] : undefined;
  return version === undefined ? null : Number(version);
}
