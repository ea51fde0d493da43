/**
 * Forced recovery on a server: starts a new generation of a group with the server as its only voter, from the server's
 * own store or from a backup. Whatever the data, the group continues with the newest rights that the server knows.
 */
import { pause } from '../../../clock.ts';
import type { NodeId } from '../../../core/types.ts';
import { RaftError } from '../../../errors.ts';
import type { Generation } from '../../../identity/group-generation.ts';
import { noKeys } from '../../../identity/stored-keys.ts';
import { type GroupId, isGroupId } from '../../../ids.ts';
import { rightsRecoveryId } from '../../../identity/rights-recovery.ts';
import { type Backup, forceNewGeneration, replaceMember } from '../../../features/recovery/new-generation.ts';
import { newGroupId } from '../../../storage/new-member.ts';
import { CarriedRights } from './carried-rights.ts';
import { type RightsCheckpoint, latestOf } from './checkpoint.ts';
import type { HostedGroup } from '../hosted-group.ts';
import { payloadKindOf, withoutIdleTerms } from './rolled-back-log.ts';
import type { ServerDeps } from '../server-deps.ts';
import { messageOf } from '../server-settings.ts';
import { lastIndexOf, readStore, replay, type Replayed } from './store-replay.ts';

/** How long a quorum gets to form before a group is considered to have lost it. */
const majorityMs = 10_000;
const pollMs = 250;

export const reopenNote =
  'Open tabs stop with RECOVERED and continue when they open the group again; one that has newer commands reports them';
const divergedNote =
  "A browser's log conflicts with it, because the group was changed after the rollback: its newer commands were dropped";
const rightsKept =
  'Current roles, removals and invites were kept; pages built with an older Flotilla than this server cannot join the group';

/** Implements `--recover`: catches up from the connected browsers, force-recovers the group and returns a report. */
export async function recoverGroup(deps: ServerDeps, id: string): Promise<string> {
  if (!isGroupId(id)) throw new RaftError('INVALID_ARGUMENT', `${id} is not a valid group id`);
  const { groups, index, database } = deps;
  const entry = await index.entry(id);
  if (entry === null) throw new RaftError('NO_SUCH_GROUP', `this server has no group ${id}`);
  const writers = new Set<NodeId>();
  const warnings: string[] = [];
  await groups.whileLoaded(id, 'recovery', async () => {
    const { isClone } = await awaitCatchUp(deps, id, writers);
    if (!isClone && (await database.group(id))?.isCopy !== true) return;
    // A cloned store cannot catch up, so replace its member first.
    await groups.whileUnloaded(id, () => abandonClone(deps, id));
    if ((await awaitCatchUp(deps, id, writers)).isClone) warnings.push(divergedNote);
  });
  const notes = await groups.whileUnloaded(id, () => startGeneration(deps, id, null, entry.restore === 'imported'));
  const summary = `the group ${id} was recovered from this server's copy`;
  return [summary, ...warnings, ...notes, reopenNote].join('. ');
}

/** Recovers a group that waits for a member whose store this server has lost. The caller has caught up already. */
export async function recoverLostGroup(deps: ServerDeps, id: GroupId): Promise<void> {
  const { groups, settings } = deps;
  try {
    const notes = await groups.whileUnloaded(id, () => startGeneration(deps, id, null, false));
    const summary = 'the server had lost its copy, and has recovered the group from the newest backup or browser';
    settings.logProblem(`group ${id}`, [summary, ...notes, reopenNote].join('. '));
  } catch (error) {
    settings.logProblem(`recovery of group ${id}`, `failed and will be retried: ${messageOf(error)}`);
  }
}

async function load({ groups }: ServerDeps, id: GroupId): Promise<HostedGroup> {
  const hosted = await groups.load(id);
  if (hosted !== null) return hosted;
  throw new RaftError('NO_SUCH_GROUP', `the group ${id} cannot be opened: ${groups.problemOf(id)?.advice ?? 'retry'}`);
}

/**
 * Waits until the catch-up from the connected browsers has ended (see `RecoveryCatchUp.poll`), and the group has had
 * `majorityMs` to form a quorum. A clone skips the catch-up. Returns at once if no page is present or expected, and the
 * server is not a voter. Rejects with NOT_RECOVERABLE if the group has a quorum.
 * @param writers the replicas with write access that were connected during this recovery; new ones are added
 */
async function awaitCatchUp(deps: ServerDeps, id: GroupId, writers: Set<NodeId>): Promise<HostedGroup> {
  const { clock, groups } = deps;
  const startedAt = clock.now();
  for (;;) {
    const hosted = await load(deps, id);
    const { quorum, member } = hosted.group.status();
    if (quorum.reached) throw new RaftError('NOT_RECOVERABLE', 'the group still has a quorum, so it needs no recovery');
    for (const writer of hosted.writers) writers.add(writer);
    const clients = groups.clientsOf(id);
    const isVoter = member.members.some(({ isSelf, kind }) => isSelf && kind === 'voter');
    if (clients === 0 && writers.size === 0 && !isVoter) return hosted;
    const isCaughtUp = hosted.isClone || hosted.catchUp(clients, writers);
    if (isCaughtUp && clock.now() - startedAt >= majorityMs) return hosted;
    await pause(clock, pollMs);
  }
}

/** Replaces the member of a cloned or rolled-back store, which must not vote again (I3). Its commands are kept. */
async function abandonClone({ host, database, index }: ServerDeps, id: GroupId): Promise<void> {
  await host.restore(async (stores, random) => {
    const record = await stores.group(id);
    const stored = record && (await readStore(database, record));
    if (record === null || stored === null) throw noData(id);
    await replaceMember(stores, record, random, await withoutIdleTerms(database, id, stored));
    return record;
  });
  await index.update(id, { restore: 'imported' });
}

const noData = (id: GroupId): RaftError =>
  new RaftError(
    'NOT_RECOVERABLE',
    `this server has only the invite of group ${id}: open the group in a browser that has its data, or restore a backup`,
  );

/**
 * Starts a new generation with this server as the only voter. The group must be unloaded.
 * @param backup replaces the server's log; null to continue from that log
 * @param mayReplaceServer whether this server may replace one whose host key was lost with its disk
 * @param announced a generation that browsers are in, which the new one must succeed
 * @returns notes for the operator about what was dropped and kept
 * @throws RaftError NOT_RECOVERABLE, NOT_ALLOWED or TOO_LARGE, which leave the group's log unchanged; STORAGE_FAILED,
 *   STORAGE_CORRUPT, QUOTA_EXCEEDED
 */
export async function startGeneration(
  deps: ServerDeps,
  id: GroupId,
  backup: Backup | null,
  mayReplaceServer: boolean,
  announced: Generation = [],
): Promise<readonly string[]> {
  const { host, database, index, clock, backups } = deps;
  const record = await database.group(id);
  const stored = record && (await readStore(database, record));
  if (record === null || stored === null) throw noData(id);
  const source = backup ?? stored;
  const current = await replay(database, id, stored);
  const base = backup === null ? current : await replay(database, id, backup);
  const known = latestOf(current.checkpoint, await index.checkpoint(id)) ?? current.checkpoint;
  const notes = backup === null ? [] : [describeLoss(stored, backup, base)];
  const rights = known.people && new CarriedRights(known.people);
  if (rights !== null && !rights.mayRecover(host.id)) {
    if (!mayReplaceServer || rights.wasRemoved(host.id) || rights.device(host.id) !== null) {
      throw new RaftError(
        'NOT_ALLOWED',
        `this server may not recover group ${id}: ask an owner to call group.recover()`,
      );
    }
    rights.addServer(host.id, lastIndexOf(source));
    notes.push(
      'The backup had no host key, so this server is a new device: browsers that have the group must rejoin it',
    );
  }
  const { people, version } = base.checkpoint;
  const isCarried = rights !== null && (people === null || !rights.hasSamePermissions(new CarriedRights(people)));
  if (rights !== null && record.keys === undefined) await database.updateGroup(id, { keys: noKeys });
  if (backups !== null) await index.update(id, { isBackupDue: true });
  await host.restore(async (stores, random) => {
    const start = { last: lastIndexOf(source), wallTime: clock.wallTime(), ...versionAfter(version, people, known) };
    await forceNewGeneration(stores, record, random, {
      ...source,
      follows: announced.length > known.generation.length ? announced : known.generation,
      ...(isCarried && {
        start: {
          id: rightsRecoveryId(newGroupId(random)),
          commands: (member) => rights.toEntries({ ...start, member }),
        },
      }),
    });
    return record;
  });
  await index.update(id, { restore: undefined });
  await index.markComplete(id);
  // Back up immediately, so that a later restore of the whole server cannot return to the previous generation.
  await backups
    ?.exportGeneration(id)
    .catch((error: unknown) => notes.push(`Its backup has failed: ${messageOf(error)}`));
  return isCarried ? [...notes, rightsKept] : notes;
}

/**
 * Returns the machine version for the new generation. A log that ends before access control was enabled is upgraded,
 * because its machine version would let anyone write.
 */
function versionAfter(
  version: number | null,
  people: Uint8Array | null,
  known: RightsCheckpoint,
): { readonly version: number; readonly isUpgrade: boolean } {
  const newest = Math.max(known.version ?? 1, version ?? 1);
  if (version === null) return { version: newest, isUpgrade: false };
  return people === null && newest > version ? { version: newest, isUpgrade: true } : { version, isUpgrade: false };
}

function describeLoss(stored: Backup, backup: Backup, restored: Replayed): string {
  const dropped = stored.state.entries.filter((entry) => restored.lacks(entry) && payloadKindOf(entry) === 'command');
  // Compacted entries cannot be counted.
  const count = `${stored.state.start.index > lastIndexOf(backup) ? 'at least ' : ''}${dropped.length}`;
  return `Dropped commands: ${count} (the log ended at index ${lastIndexOf(stored)}, the file at ${lastIndexOf(backup)})`;
}
