/**
 * Requests admission for a browser that joined a group while access control was being enabled (P15). The `begin`
 * operation lists the members that its proposer knew. A browser that was added later has a member and open links, but
 * no entry in the table, so it cannot write. It reconnects, which presents its original link to the other members.
 */
import { Backoff } from '../../retry.ts';
import type { ReplicaView } from './replica-view.ts';

/** The delay before the first retry. It doubles, because members of earlier releases ignore the request. */
const firstRetryMs = 4000;
const readRetryMs = 1000;

/**
 * Runs until the table lists this browser or the group is closed.
 * @param reconnect reconnects to all peers, so that they repeat the admission check; does nothing in a closed group
 */
export async function requestLateAdmission(replica: ReplicaView, reconnect: () => void): Promise<void> {
  const { changes, device } = replica;
  const isKnown = (): boolean => replica.roleOf(device) !== null || replica.table?.wasRemoved(device) === true;
  const isUnlisted = (): boolean => replica.table?.isEnabled === true && !isKnown();
  const backoff = new Backoff(firstRetryMs, Infinity);
  for (;;) {
    await changes.until(() => isKnown() || (isUnlisted() && replica.canRead));
    if (changes.isClosed || isKnown()) return;
    // The entry that admits this browser may be further on in the log.
    const isCurrent = await new Promise<boolean>((resolve) => {
      replica.member.read(({ kind }) => resolve(kind === 'ready'));
    }).catch(() => false);
    if (isCurrent && isUnlisted()) {
      reconnect();
      await changes.until(isKnown, backoff.next());
    } else {
      await changes.until(isKnown, readRetryMs);
    }
  }
}
