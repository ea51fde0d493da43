import { error } from '@sveltejs/kit';
import { getServer } from 'flotilla/server';
import { auction } from '../../lib/auction.ts';
import { userOf } from '../../lib/server/options.ts';

export async function load({ params, request, platform }) {
  if (userOf(request) === null) error(401, 'Sign in first.');
  const flotilla = platform?.flotilla ?? getServer();
  const group = await flotilla.open({ name: params.id, machine: auction, create: false }).catch((cause) => {
    if (['NO_SUCH_GROUP', 'INVALID_ARGUMENT'].includes(cause.code)) error(404, 'There is no such auction.');
    throw cause;
  });
  // After a restore from a backup, an upgrade would start the recovery before this visitor's copy can take part.
  if (group.versions.pendingUpgrade && group.status().cause?.kind !== 'awaits-recovery') {
    // If this fails, the auction keeps its rules until the next visit.
    await group.upgrade().catch(console.error);
  }
  const data = { lot: group.state, time: group.time(), server: flotilla.address(params.id) };
  group.close();
  return data;
}
