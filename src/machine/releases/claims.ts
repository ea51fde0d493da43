/** What log entries say about the release that a group runs (C21). */
import { isSetting, type Proposed } from '../log/entries.ts';
import type { SessionId } from '../log/log-command.ts';
import { type Fingerprint, markedRelease, type ReleaseClaim, taggedRelease } from './fingerprint.ts';

/**
 * Returns the claim of an entry; null if the entry does not depend on the code of `after`.
 * @param running the machine version before the entry
 * @param after the machine version after it
 */
export function claimOf(content: Proposed, running: number, after: number): ReleaseClaim | null {
  const named = content.kind === 'due-switch' ? content.since : content.version;
  if (content.kind === 'access-control' || named !== after) return null;
  if (content.kind === 'command') return { version: after, fingerprint: taggedRelease(content.body), isUpgrade: false };
  const isUpgrade = after > running;
  return content.release === null && !isUpgrade ? null : { version: after, fingerprint: content.release, isUpgrade };
}

/** Returns the release of a command, for a reader without the machine. A byte machine's command may look tagged. */
export function writtenFor(session: SessionId, content: Proposed): Fingerprint | null {
  return content.kind === 'command' && markedRelease(session) !== null ? taggedRelease(content.body) : null;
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
  content: Proposed,
  before: number | null,
  after: number | null,
): Fingerprint | null {
  if (content.version !== after) return known;
  if (!isSetting(content)) return writtenFor(session, content) ?? known;
  return before === after && known !== null ? known : content.release;
}
