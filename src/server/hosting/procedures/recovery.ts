/**
 * Forced recovery on a server: starts a new generation of a group with the server as its only voter. There is one
 * procedure for every store and caller: collect the whole logs (I10), merge them (I11), continue with the newest known
 * permissions (P18), and report what is lost or runs again (I13). A rollback continues from a backup in place of the
 * merged log.
 *
 * A group passes through three states:
 *
 * - Collecting: it is loaded, and the browsers send their logs. A quorum ends the recovery. A rollback skips this.
 * - Choosing: it is unloaded and locked, and `chooseLog` and `choosePermissions` decide how it continues. They store
 *   nothing, so a refusal leaves the group as it was.
 * - Writing: `writeGeneration` replaces its store. It is still locked, and is loaded again when it has a visitor.
 *
 * Invariants:
 *
 * - The commands that are dropped or run again are logged before the log is replaced, so a crash cannot hide them.
 * - Before commands are dropped, the previous state is saved, if the server has a place for it.
 * - The permissions come from all branches and the checkpoint, even in a rollback, which therefore undoes no removal.
 * - The new generation succeeds the newest one that is known or announced.
 */
import { pause } from '../../../clock.ts';
import { configurationIn } from '../../../core/configuration.ts';
import type { Entry } from '../../../core/types.ts';
import { isUnapplied, missingIds } from '../../../machine/log/command-ids.ts';
import { RaftError } from '../../../errors.ts';
import type { Generation } from '../../../identity/group-generation.ts';
import type { HostIdentity } from '../../../identity/host-keys.ts';
import { noKeys } from '../../../identity/stored-keys.ts';
import { type GroupId, isGroupId, isHostId } from '../../../ids.ts';
import { mergeRecoveryId, rightsRecoveryId } from '../../../identity/rights-recovery.ts';
import { type Backup, forceNewGeneration, type RecoveryStep } from '../../../features/recovery/new-generation.ts';
import type { GroupRecord } from '../../../storage/database.ts';
import { newGroupId } from '../../../storage/new-member.ts';
import { CarriedRights } from '../recovery/carried-rights.ts';
import { type RightsCheckpoint, latestOf } from '../catalog/checkpoint.ts';
import type { HostedGroup } from '../groups/hosted-group.ts';
import type { SessionId } from '../../../machine/log/log-command.ts';
import { findBranches, isDecodable } from '../recovery/branches.ts';
import type { CollectedLog } from '../recovery/log-collection.ts';
import { logLostCommands } from '../recovery/lost-commands.ts';
import { encodeMerge, type Merge, planMerge } from '../recovery/merge-logs.ts';
import { findReruns } from '../recovery/rerun-commands.ts';
import type { ServerDeps } from '../groups/server-deps.ts';
import { messageOf } from '../catalog/server-settings.ts';
import { lastIndexOf, readStore, replay, type Replayed } from '../recovery/store-replay.ts';
import { exportGroup } from '../../../storage/write-backup.ts';
import { writeDurably } from '../catalog/server-files.ts';
import { decodeEntry } from '../../../machine/log/entries.ts';

/** How long a quorum gets to form before a group is considered to have lost it. */
const majorityMs = 10_000;
const pollMs = 500;

export const reopenNote =
  'Open tabs stop with RECOVERED and continue when they open the group again; one that has newer commands reports them';
const mergedNote = 'Its history had forked: the commands of one side were appended to the other';
const rerunNote = 'These commands run again, and their outcomes may have changed';
const rightsKept = 'Current roles, removals and invites were kept';

/** Implements `--recover`: collects the logs of the connected browsers, recovers the group and returns a report. */
export async function recoverGroup(deps: ServerDeps, id: string): Promise<string> {
  if (!isGroupId(id)) throw new RaftError('INVALID_ARGUMENT', `${id} is not a valid group id`);
  const { groups, index } = deps;
  const entry = await index.entry(id);
  if (entry === null) throw new RaftError('NO_SUCH_GROUP', `this server has no group ${id}`);
  let logs: readonly CollectedLog[] = [];
  await groups.whileLoaded(id, 'recovery', async () => {
    logs = await collectLogs(deps, id);
  });
  const mayReplaceServer = entry.restore === 'imported';
  const notes = await groups.whileUnloaded(id, () => startGeneration(deps, id, { logs, mayReplaceServer }));
  const summary = `the group ${id} was recovered from this server's copy`;
  return [summary, ...notes, reopenNote].join('. ');
}

/** Recovers a group that waits for a member whose store this server has lost. The caller has collected the logs. */
export async function recoverLostGroup(deps: ServerDeps, id: GroupId): Promise<void> {
  const { groups, settings } = deps;
  try {
    const logs = groups.loaded(id)?.recovery.collect().logs ?? [];
    const notes = await groups.whileUnloaded(id, () => startGeneration(deps, id, { logs }));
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
 * Waits until the logs of the connected browsers have arrived, and the group has had `majorityMs` to form a quorum.
 * Returns at once if no page is present or expected, and the server is not a voter.
 * @throws RaftError NOT_RECOVERABLE if the group has a quorum, or a browser does not respond. The next call then
 *   continues without that browser.
 */
async function collectLogs(deps: ServerDeps, id: GroupId): Promise<readonly CollectedLog[]> {
  const { clock, groups } = deps;
  const startedAt = clock.now();
  for (let isFirst = true; ; isFirst = false) {
    const hosted = await load(deps, id);
    const { quorum, member } = hosted.group.status();
    if (quorum.reached) throw new RaftError('NOT_RECOVERABLE', 'the group still has a quorum, so it needs no recovery');
    const collection = hosted.recovery.collect();
    const clients = groups.clientsOf(id);
    const isVoter = member.members.some(({ isSelf, kind }) => isSelf && kind === 'voter');
    const expectsPages = groups.expectsPages || deps.connections.areDelayed;
    if (isFirst && clients === 0 && !expectsPages && !hosted.hasPeers && !isVoter) return collection.logs;
    if (isFirst) for (const device of collection.reported) collection.skipped.add(device);
    if (collection.poll(clients) && !expectsPages && clock.now() - startedAt >= majorityMs) return collection.logs;
    const { unresponsive } = collection;
    if (unresponsive.length > 0) {
      for (const device of unresponsive) collection.reported.add(device);
      const remedy = 'Reload their pages, or run the command again to recover without their commands';
      throw new RaftError(
        'NOT_RECOVERABLE',
        `these devices have not sent their logs: ${unresponsive.join(', ')}. ${remedy}`,
      );
    }
    await pause(clock, pollMs);
  }
}

const noData = (id: GroupId): RaftError =>
  new RaftError(
    'NOT_RECOVERABLE',
    `this server has only the invite of group ${id}: open the group in a browser that has its data, or restore a backup`,
  );

interface GenerationOptions {
  /** The logs of the browsers, which are merged with the server's. */
  readonly logs?: readonly CollectedLog[];
  /** The file to roll back to. If it has no path, the caller must have saved the previous state. */
  readonly backup?: Backup & { readonly path?: string };
  /** A random id by which the caller can recognize the recovery, also as its `rightsRecoveryId`. */
  readonly recoveryId?: GroupId;
  /** Whether this server may replace one whose host key was lost with its disk. */
  readonly mayReplaceServer?: boolean;
  /** A generation that browsers are in, which the new one must succeed. */
  readonly announced?: Generation;
}

/**
 * Starts a new generation with this server as the only voter. The group must be unloaded.
 * @returns notes for the operator about what was dropped and kept
 * @throws RaftError NOT_RECOVERABLE, NOT_ALLOWED or TOO_LARGE, which leave the group's log unchanged; STORAGE_FAILED,
 *   STORAGE_CORRUPT, QUOTA_EXCEEDED
 */
export async function startGeneration(
  deps: ServerDeps,
  id: GroupId,
  options: GenerationOptions,
): Promise<readonly string[]> {
  const log = await chooseLog(deps, id, options);
  const permissions = choosePermissions(deps, id, log, options);
  const outcome = await writeGeneration(deps, id, { ...permissions, ...log }, options);
  return [...log.notes, ...permissions.notes, ...outcome];
}

interface ChosenLog {
  readonly record: GroupRecord;
  /** The server's own log. */
  readonly stored: Backup;
  readonly isRolledBack: boolean;
  readonly branches: readonly Replayed[];
  /** The log with which the group continues. */
  readonly merge: Merge;
  readonly isMerged: boolean;
  /** The newest checkpoint of any branch or of the index. */
  readonly known: RightsCheckpoint;
  /** The newest permissions of all branches; null without access control. */
  readonly rights: CarriedRights | null;
  readonly notes: readonly string[];
}

/** Merges the server's log with those of the browsers, or takes the backup of a rollback in their place. */
async function chooseLog(
  { database, index, settings }: ServerDeps,
  id: GroupId,
  { logs = [], backup }: GenerationOptions,
): Promise<ChosenLog> {
  const record = await database.group(id);
  const stored = record && (await readStore(database, record));
  if (record === null || stored === null) throw noData(id);
  const checkpoint = await index.checkpoint(id);
  const own = { identity: database, group: id, log: stored, isRolledBack: record.isCopy === true, checkpoint };
  const usable: CollectedLog[] = [];
  for (const log of logs) {
    if (await isDecodable(own, log)) usable.push(log);
    else
      settings.logProblem(`recovery of group ${id}`, `the log of device ${log.device} is malformed, and is left out`);
  }
  const { all: branches, rights } = await findBranches(own, usable);
  const merge = planMerge(backup === undefined ? branches : [await replay(database, id, backup)]);
  const { base, appended } = merge;
  const known = latestOf(...branches.map((branch) => branch.checkpoint), checkpoint) ?? base.checkpoint;
  const isMerged = appended.length > 0;
  const notes = backup === undefined ? [] : [describeLoss(stored, base)];
  if (isMerged) notes.push(mergedNote);
  return { record, stored, isRolledBack: own.isRolledBack, branches, merge, isMerged, known, rights, notes };
}

interface ChosenPermissions {
  /** The permissions to append to the chosen log; null if it already ends with them, or there is no access control. */
  readonly carried: CarriedRights | null;
  /** The former host key that signs the recovery, if the group does not know the current one. */
  readonly signer: HostIdentity | undefined;
  readonly notes: readonly string[];
}

/**
 * Decides which permissions the new generation must carry over. Adds this server to them if it replaces a lost one,
 * or has changed its host key (P43).
 * @throws RaftError NOT_ALLOWED if this server may not recover the group
 */
function choosePermissions(
  { host, index }: ServerDeps,
  id: GroupId,
  { merge: { base }, isMerged, rights }: ChosenLog,
  { mayReplaceServer = false }: GenerationOptions,
): ChosenPermissions {
  const notes: string[] = [];
  if (rights === null) return { carried: null, signer: undefined, notes };
  const isKnown = rights.mayRecover(host.id);
  const signer = isKnown ? undefined : index.formerKeys.identities.find((former) => rights.mayRecover(former.host));
  const formerSelf = signer && rights.authorOf(signer.host);
  if (formerSelf) rights.setAuthor(host.id, formerSelf);
  else if (!isKnown) {
    if (!mayReplaceServer || rights.wasRemoved(host.id) || rights.device(host.id) !== null) {
      throw new RaftError(
        'NOT_ALLOWED',
        `this server may not recover group ${id}: ask an owner to call group.recover()`,
      );
    }
    rights.addServer(host.id, lastIndexOf(base.log));
    notes.push(
      'The backup had no host key, so this server is a new device: browsers that have the group must rejoin it',
    );
  }
  const { table } = base.checkpoint;
  const isCarried = table === null || isMerged || !rights.hasSamePermissions(new CarriedRights(table));
  return { carried: isCarried ? rights : null, signer, notes };
}

/** Reports what the recovery changes, replaces the group's store, and backs it up. Returns notes for the operator. */
async function writeGeneration(
  deps: ServerDeps,
  id: GroupId,
  chosen: ChosenLog & Pick<ChosenPermissions, 'carried' | 'signer'>,
  { backup, recoveryId, announced = [] }: GenerationOptions,
): Promise<readonly string[]> {
  const { host, database, index, clock, backups } = deps;
  const { record, stored, isRolledBack, branches, merge, isMerged, known, rights, carried, signer } = chosen;
  const { base, version } = merge;
  const source = base.log;
  const notes: string[] = [];
  if (rights !== null && record.keys === undefined) await database.updateGroup(id, { keys: noKeys });
  if (backups !== null) await index.update(id, { isBackupDue: true });
  const lost = lostBy(merge, branches);
  const reruns = backup === undefined ? findReruns(merge, branches, isRolledBack) : [];
  const rerunReport = `${rerunNote}: ${reruns.map((range) => range.id).join(' ')}`;
  if (reruns.length > 0) notes.push(rerunReport);
  // Keep what is dropped, also in case the operator has picked the wrong file.
  if (backup !== undefined || lost.length > 0) notes.push(...(await keepAside(deps, id, backup?.path)));
  await host.restore(async (stores, random) => {
    const wallTime = clock.wallTime();
    const start = { wallTime, ...versionAfter(version, base.checkpoint.table, known) };
    const steps: RecoveryStep[] = [];
    if (isMerged) {
      steps.push({
        id: mergeRecoveryId(newGroupId(random)),
        commands: (member) => encodeMerge(merge, member, wallTime),
      });
    }
    const final: RecoveryStep = {
      id: recoveryId ?? newGroupId(random),
      ...(carried !== null && {
        id: rightsRecoveryId(recoveryId ?? newGroupId(random)),
        commands: (member, last) => carried.toEntries({ ...start, member, last }),
      }),
    };
    steps.push(final);
    const follows = announced.length > known.generation.length ? announced : known.generation;
    // A browser that is far behind can have a ban that was lifted since.
    const recent = branches.filter(({ log }) => log === stored || lastIndexOf(log) >= source.state.start.index);
    const banned = [...new Set(recent.flatMap(({ log }) => configurationIn(log.state).banned))];
    // Report first, so that a crash cannot conceal a loss or a changed outcome.
    logLostCommands(
      deps.settings,
      id,
      `the ${backup === undefined ? 'recovery' : 'rollback'} drops these commands`,
      lost,
    );
    if (reruns.length > 0) deps.settings.logProblem(`rerun commands of group ${id}`, rerunReport);
    await index.addReruns(
      id,
      reruns.flatMap((range) => (isHostId(range.device) ? [[final.id, range.device, range.id]] : [])),
    );
    await forceNewGeneration(stores, record, random, { ...source, follows, banned, steps, signer });
    return record;
  });
  if (lost.length > 0) notes.push("The server's log lists the dropped commands");
  await index.update(id, { restore: undefined });
  await index.markComplete(id);
  // Back up immediately, so that a later restore of the whole server cannot return to the previous generation.
  await backups
    ?.exportGeneration(id)
    .catch((error: unknown) => notes.push(`Its backup has failed: ${messageOf(error)}`));
  return carried === null ? notes : [...notes, rightsKept];
}

/**
 * Returns the machine version for the new generation. A log that ends before access control was enabled is upgraded,
 * because its machine version would let anyone write.
 */
function versionAfter(
  version: number | null,
  table: Uint8Array | null,
  known: RightsCheckpoint,
): { readonly version: number; readonly isUpgrade: boolean } {
  const newest = Math.max(known.version ?? 1, version ?? 1);
  if (version === null) return { version: newest, isUpgrade: false };
  return table === null && newest > version ? { version: newest, isUpgrade: true } : { version, isUpgrade: false };
}

/** Returns the ids of the commands that some branch has, and the merged log lacks. */
function lostBy({ base, appended }: Merge, branches: readonly Replayed[]): readonly string[] {
  const reached = new Map(appended.map(({ head }) => [head.session, head.sequence]));
  const lastOf = (session: SessionId): number => reached.get(session) ?? base.machine.lastOf(session);
  const others = branches.filter((branch) => branch !== base);
  const ids = others.flatMap(({ machine, log }) =>
    missingIds({ sessions: machine.sessionProgress, entries: log.state.entries }, lastOf),
  );
  return [...new Set(ids)];
}

/**
 * Backs up the server's store before commands are dropped from it, and returns notes for the operator.
 * @param beside the file of a rollback, next to which a server without a backup folder writes
 */
async function keepAside(
  { backups, files, database, clock }: ServerDeps,
  id: GroupId,
  beside?: string,
): Promise<readonly string[]> {
  let saved = (await backups?.exportNow(id)) ?? null;
  if (backups === null && beside !== undefined) {
    saved = `${beside}.replaced-${Math.floor(clock.wallTime())}`;
    try {
      await writeDurably(files, saved, exportGroup(database, id));
    } catch (error) {
      // The file may be on a read-only volume.
      return [`The previous state could not be saved: ${messageOf(error)}`];
    }
  }
  return saved === null ? [] : [`The previous state is in ${saved}`];
}

function describeLoss(stored: Backup, { log: backup, machine }: Replayed): string {
  const isMissing = (entry: Entry): boolean => isUnapplied(entry, (session) => machine.lastOf(session));
  const dropped = stored.state.entries.filter(
    (entry) => isMissing(entry) && decodeEntry(entry)?.content.kind === 'command',
  );
  // Compacted entries cannot be counted.
  const count = `${stored.state.start.index > lastIndexOf(backup) ? 'at least ' : ''}${dropped.length}`;
  return `Dropped commands: ${count} (the log ended at index ${lastIndexOf(stored)}, the file at ${lastIndexOf(backup)})`;
}
