/**
 * The server's part of `users.erase` (P40, P41). Both calls end within a few seconds, and the backend repeats them.
 */
import { pause } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { proposeErasures, tableOf } from '../../features/access-control/member/access-policy.ts';
import { deleteStored } from '../../host/delete-stored.ts';
import type { GroupReplica } from '../../host/group-replica.ts';
import type { GroupId, PersonId } from '../../ids.ts';
import { CarriedRights } from '../hosting/recovery/carried-rights.ts';
import { deleteCopies } from '../hosting/groups/group-deletion.ts';
import { deleteOrphanedStores } from '../hosting/groups/orphaned-stores.ts';
import type { ServerDeps } from '../hosting/groups/server-deps.ts';
import { enableAccounts } from './join-call.ts';

export interface ErasureRequest {
  readonly group: GroupId;
  readonly user: PersonId;
}

/** What an erasure waits for. With `entry`, the store needs another snapshot, and the log has no entry for one. */
export type ErasureProgress = 'done' | 'leader' | 'feeds' | 'snapshot' | 'entry';

const stepMs = 2000;
/** The end of a compaction's write is no event of the group. */
const pollMs = 50;

/** Makes releases before 0.4 halt, so that the group accepts erasures. */
export function enableErasure(deps: ServerDeps, id: GroupId): Promise<ErasureProgress> {
  return withReplica(deps, id, async ({ member }) => {
    const isEnabled = (): boolean => (tableOf(member)?.erasedAt ?? null) !== null;
    if (!isEnabled()) proposeErasures(member, deps.clock.wallTime());
    return (await holdsSoon(deps, isEnabled)) ? 'done' : 'leader';
  });
}

/** Waits until the member has discarded its history, and then deletes what the table of places says. */
export function finishErasure(deps: ServerDeps, { group, user }: ErasureRequest): Promise<ErasureProgress> {
  return withReplica(deps, group, async ({ member, lastSeen, isSecondary }) => {
    const { raft, snapshots, machine } = member.components;
    if (!(await holdsSoon(deps, () => !snapshots.erasure.isPending))) {
      if ((await deps.groups.load(group))?.feeds.needsLogBefore(machine.erasedAt) === true) return 'feeds';
      return raft.snapshot?.index === raft.lastIndex ? 'entry' : 'snapshot';
    }
    const { database, index, host } = deps;
    const replicas = host.internals().groups.get(group)?.replicas;
    // A replica in memory is catching up, while the store still has a rolled-back log.
    if (isSecondary || replicas === undefined) return 'leader';
    await database.updateGroup(group, { seen: lastSeen.forgetNames() });
    await deleteStored({ database }, 'serverErasure', group, {
      copies: () => deleteCopies(deps, (origin) => origin === group || index.former.has(origin)),
      serverPermissions: () =>
        index.rewriteCheckpoints(({ table, index: last }) => table && new CarriedRights(table).erase(user, last)),
      async replacedStores() {
        await replicas.change(() => deleteStored({ database }, 'storeReplacement', group));
        await deleteOrphanedStores(database);
      },
    });
    return 'done';
  });
}

/** Runs a step on the server's replica, once that has applied all that was committed. */
async function withReplica(
  deps: ServerDeps,
  id: GroupId,
  step: (replica: GroupReplica) => Promise<ErasureProgress>,
): Promise<ErasureProgress> {
  let progress: ErasureProgress = 'leader';
  await deps.groups.whileLoaded(id, 'request', async () => {
    await enableAccounts(deps, id);
    const replica = deps.host.replicaOf(id);
    if (replica === null) throw new RaftError('TIMEOUT', 'the server has unloaded the group');
    progress = await step(replica);
  });
  return progress;
}

async function holdsSoon({ clock }: ServerDeps, holds: () => boolean): Promise<boolean> {
  const deadline = clock.now() + stepMs;
  while (!holds() && clock.now() < deadline) await pause(clock, pollMs);
  return holds();
}
