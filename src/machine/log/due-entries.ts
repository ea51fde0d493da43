/**
 * The two log entries of scheduled commands. A due entry means "apply what is due". It has no command, so it needs
 * neither a signature nor a sequence number (C10). The switch enables due entries, and halts releases before 0.4 (C12).
 */
import type { Entry, Index, NodeId } from '../../core/types.ts';
import type { PersonId } from '../../ids.ts';
import type { Author } from '../author.ts';
import {
  type DecodedPayload,
  encodeUpgrade,
  isVersion,
  maxVersion,
  proofBytes,
  type SessionId,
  sessionId,
  signedMarker,
} from './log-command.ts';
import { type ApplyContext, CommandContext } from '../machine.ts';
import { sessionMark } from '../releases/fingerprint.ts';

/** The session of all due entries. Its index is beyond every log, so that no leader treats it as expired. */
export const dueSession = 'due@zzzzzzzzzz' as SessionId;

/** The payload of a due entry. `decodePayload` refuses it, so the entry never enters the session table. */
export const duePayload: Uint8Array = Uint8Array.of(5);

export const isDuePayload = (payload: Uint8Array): boolean => payload.length === 1 && payload[0] === duePayload[0];

/** Replaces the proposer in a due entry's header, which is not authenticated. */
const dueProposer = 'due' as NodeId;

/** No user has an empty id, and no user with this role may propose commands. */
const dueAuthor: Author = Object.freeze({ id: '' as PersonId, role: 'server' });

/** Returns the context in which the machine applies a due command. */
export function dueContext(
  entry: Pick<Entry, 'index' | 'term'>,
  { time, wallTime, version }: Pick<ApplyContext, 'time' | 'wallTime' | 'version'>,
  hasAuthor: boolean,
): ApplyContext {
  return new CommandContext(entry, time, wallTime, dueProposer, version, hasAuthor ? dueAuthor : undefined, true);
}

/** To releases before 0.4, the switch is an upgrade to a version that no machine has. */
export const switchPayload: Uint8Array = encodeUpgrade({ version: maxVersion });

/** Returns the session of a switch, which names the first machine version that has `due`, and its release. */
export function switchSession(device: string, version: number, opened: Index, fingerprint?: string): SessionId {
  const mark = fingerprint === undefined ? '' : `.${sessionMark(fingerprint)}`;
  return sessionId(`${device}${mark}.due${version}`, opened);
}

function versionIn(session: SessionId): number | null {
  const version = Number(/\.due(\d+)@/.exec(session)?.[1]);
  return isVersion(version) ? version : null;
}

/** Returns the machine version from which a proposal enables `due`; null if the proposal is not a switch. */
export function switchedVersion(session: SessionId, payload: DecodedPayload): number | null {
  return payload.kind === 'upgrade' && payload.version === maxVersion ? versionIn(session) : null;
}

/** Returns whether an encoded payload, which may be signed, is a switch. */
export function isSwitch(session: SessionId, payload: Uint8Array): boolean {
  const at = payload[0] === signedMarker ? 1 + proofBytes : 0;
  if (payload.length !== at + switchPayload.length) return false;
  return switchPayload.every((byte, i) => payload[at + i] === byte) && versionIn(session) !== null;
}
