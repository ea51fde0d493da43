/** The class page's messages for users when something goes wrong, with advice on what to do. */
import { type Cause, type GroupStatus, RaftError, type RaftErrorCode } from 'flotilla';
import { hasWebRtc } from '../shared/start-problem.ts';

const otherVersion = 'This page and the class use different versions. Reload the page, or scan the code again.';
const noStorage =
  'This browser cannot store the class’s data. Leave private browsing or free up space, then reload the page.';

const sentences: Partial<Record<RaftErrorCode, string>> = {
  BANNED: 'This browser is not allowed to join the class.',
  BUSY: 'Too many requests at once. Try again in a moment.',
  CANNOT_LEAD: 'Only a voter can become leader.',
  CHANGE_IN_PROGRESS: 'A membership change is in progress. Try again shortly.',
  CLOSED: 'This page has left the class. Reload it to rejoin.',
  DIVERGED: otherVersion,
  INVALID_INVITE: 'The link to the class is incomplete. Scan the code again.',
  INVITE_ENDED: 'This link is out of date. Ask for the new one.',
  NOT_A_MEMBER: 'That member has not joined yet. Try again shortly.',
  NOT_CAUGHT_UP: 'That member’s log is not up to date, so it cannot become leader yet. Try again shortly.',
  NO_SUCH_GROUP: 'This browser no longer has that class. Scan its code again.',
  QUOTA_EXCEEDED: noStorage,
  REMOVED: 'You were offline for too long and were removed from the class.',
  STORAGE_CORRUPT: noStorage,
  STORAGE_FAILED: noStorage,
  STORAGE_IN_USE: 'The class is open in too many tabs. Close some, then reload this one.',
  STORAGE_LOST: 'Another tab has taken over from this one. Reload the page to take part here too.',
  // In the past tense, because it stays on the screen after the next election.
  TIMEOUT: 'No leader answered in time. Try again.',
  UPGRADE_REQUIRED: otherVersion,
  WRONG_MACHINE: otherVersion,
};

const noWebRtc = 'This browser cannot connect to the others. Open the link in Chrome, Firefox or Safari.';
export const notSecure = 'This device cannot join, because its browser requires an https address. Tell your teacher.';

const capital = (text: string): string => text.replace(/^./, (letter) => letter.toUpperCase());
const whole = (text: string): string => `${capital(text).replace(/\.$/, '')}.`;

export function sentenceFor(error: unknown): string {
  if (!isSecureContext) return notSecure;
  if (!(error instanceof RaftError)) return whole(error instanceof Error ? error.message : String(error));
  if (error.code === 'NOT_SUPPORTED' && !hasWebRtc()) return noWebRtc;
  return sentences[error.code] ?? whole(error.userMessage);
}

/** Advice for a classroom, which replaces the library's sentence for these causes. */
const advice: Partial<Record<Cause['kind'], string>> = {
  loading: 'Loading the class…',
  'no-members-online': 'Looking for the class… If this takes a while, ask your teacher to open the page.',
  'no-quorum': 'Waiting for the voters… If this lasts, tell your teacher.',
  'no-webrtc': noWebRtc,
  'peers-unreachable':
    'The class is online, but cannot be reached. Check that you are on the same Wi-Fi as the others.',
  'server-unreachable': 'The server that connects the class does not answer. If this lasts, tell your teacher.',
};

/** Another tab of the teacher's browser also shows this, until it has found the class. */
const noSignaling =
  'Looking for the class in this browser… Other devices cannot join, because this site has no signaling server.';

/** A problem during which this page still takes part, such as an unreachable signaling server; null for none. */
export function warningOf(status: GroupStatus): string | null {
  return status.problem === undefined || troubleOf(status) !== null ? null : whole(status.problem);
}

/** What keeps this page from taking part, and what to do; null for nothing. */
export function troubleOf({ stopped, member, cause, noLeader }: GroupStatus): string | null {
  const ending = stopped ?? member.halted;
  if (ending !== null) return sentenceFor(ending);
  if (cause === undefined || noLeader === null) return null;
  if (cause.kind === 'no-members-online' && cause.isLocalOnly) return noSignaling;
  const hasOwnAdvice = cause.kind === 'peers-unreachable' && cause.mayNeedPermission;
  return (hasOwnAdvice ? undefined : advice[cause.kind]) ?? whole(noLeader);
}
