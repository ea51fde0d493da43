/** Stops a tab whose browser has moved to another account (P25). Until then, `SignedCommands` holds its commands. */
import { otherUserError } from '../../host/named-room.ts';
import type { PersonId } from '../../ids.ts';
import type { ReplicaView } from './replica-view.ts';
import { isOtherUser } from './signed-commands.ts';

const readRetryMs = 1000;

/**
 * Runs until the group is closed.
 * @param account the user for whom the group was opened; undefined without an account
 */
export async function stopOnOtherUser(replica: ReplicaView, account: PersonId | undefined): Promise<void> {
  const { changes, device } = replica;
  const hasMoved = (): boolean => replica.table !== null && isOtherUser(replica.table, device, account);
  while (await changes.until(() => !changes.isClosed && hasMoved() && replica.canRead)) {
    // The member may be replaying an earlier user of this browser.
    const isCurrent = await new Promise<boolean>((resolve) => {
      replica.member.read(({ kind }) => resolve(kind === 'ready'));
    }).catch(() => false);
    if (!isCurrent) await changes.pause(readRetryMs);
    else if (hasMoved()) replica.current.stop(otherUserError());
  }
}
