/** Finds out whether phones can join at this address, so that a page offers it only then. */
import { acceptsConnections } from './signaling-probe.ts';
import { inviteAt, linkForOthers, signalingHere, signalingOf, whyNotForOthers } from './signaling.ts';
import { hasWebRtc, webRtcBlocked } from './start-problem.ts';

/**
 * Resolves with the reason why phones cannot join; null if none is known.
 * @param link with an invite, or without one for a group that this page has yet to create
 */
export async function whyNoPhones(link: string): Promise<string | null> {
  const { hash } = new URL(link, location.href);
  const server = hash === '' ? (signalingHere().signaling ?? null) : signalingOf(inviteAt(hash));
  if (server === null || !(await acceptsConnections(server))) return 'It has no signaling server that answers.';
  return hasWebRtc() ? whyNotForOthers(await linkForOthers(link)) : webRtcBlocked;
}
