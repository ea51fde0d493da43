/**
 * `flotilla rollback`. It saves the group's current store durably, and then asks the Worker to replace exactly that one
 * (`sent-rollbacks.ts`). If the group has changed in between, the Worker pauses it, and both steps are repeated.
 */
import { basename, dirname, join } from 'node:path';
import { invalid } from '../../arguments.ts';
import { randomBytes } from '../../identity/crypto.ts';
import { relationOf } from '../../identity/group-generation.ts';
import { makeIdentity } from '../../identity/host-keys.ts';
import type { GroupId } from '../../ids.ts';
import { missingIds } from '../../machine/log/command-ids.ts';
import { nameOfStore } from '../../server/hosting/backup/backup-folder.ts';
import type { OpenedBackup } from '../../server/hosting/backup/folder-content.ts';
import { markOfLog } from '../../server/hosting/backup/site-transfer.ts';
import { writeDurably } from '../../server/hosting/catalog/server-files.ts';
import { messageOf } from '../../server/hosting/catalog/server-settings.ts';
import { readFile, replay } from '../../server/hosting/recovery/store-replay.ts';
import { diskFiles } from '../../server/node/disk-files.ts';
import { newGroupId } from '../../storage/new-member.ts';
import { BackupFile } from '../../storage/read-backup.ts';
import { SiteFolder } from './site-folder.ts';
import { type WorkerClient, WorkerFailure } from './worker-client.ts';

export interface RollbackOptions {
  readonly again?: boolean;
}

/** A verified store, and its bytes. */
interface Store extends OpenedBackup {
  readonly file: Blob;
}

/** The second attempt finds the group paused, unless the Worker has restarted or the pause has run out. */
const maxAttempts = 4;

const refusal = (reason: string, cause?: unknown): Error => invalid(`${reason}. Nothing was changed`, cause);

/**
 * @returns false if the group already continues from the file, and has newer commands that only `again` drops
 * @throws Error if the rollback is refused, or its outcome is unknown
 */
export async function rollBackGroup(
  worker: WorkerClient,
  path: string,
  { again = false }: RollbackOptions,
  print: (line: string) => void,
): Promise<boolean> {
  const backup = await readBackup(path);
  const { group } = backup.record;
  await checkSite(worker, group);
  // No backup lists or deletes a file with such a name.
  const savedPath = join(dirname(path), nameOfStore(group, Date.now()).replace(/flotilla$/, 'replaced.flotilla'));
  const id = newGroupId(randomBytes);

  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const current = await download(worker, backup);
    const dropped = await droppedCommands(current, backup);
    if (!again && continuesFrom(current, backup)) {
      print(`nothing was changed: the group ${group} already continues from this file`);
      if (dropped.length > 0) print(`To drop these newer commands too, add --again: ${dropped.join(' ')}`);
      return dropped.length === 0;
    }
    await save(current, savedPath);
    if (attempt === 0) print(`saved the current state in ${savedPath}`);
    const request = { id, saved: markOfLog(current.record, current), store: backup.file };
    const result = await worker.rollBack(group, request).catch((error: unknown) => {
      throw error instanceof WorkerFailure ? unknownOutcome(error, dropped) : refusal(messageOf(error), error);
    });
    if (result.outcome === 'changed') continue;
    print(`the group ${group} was rolled back to ${path}`);
    if (dropped.length > 0) print(`lost commands: ${dropped.join(' ')}`);
    for (const note of result.notes) print(note);
    print('To undo this, roll back to the saved file. Run `flotilla backup` now, so that your backup has the rollback');
    return true;
  }
  throw refusal('the group has changed each time that it was saved: run the command again, on a faster connection');
}

function unknownOutcome(cause: WorkerFailure, dropped: readonly string[]): Error {
  const loss = dropped.length === 0 ? '' : `, which drops these commands: ${dropped.join(' ')}`;
  const remedy = 'Run the command again, without --again, to find out or to finish';
  return new Error(`${cause.message}. The group may have been rolled back${loss}. ${remedy}`, { cause });
}

async function openStore(file: Blob): Promise<Store> {
  const opened = await BackupFile.open(file);
  return { ...(await readFile(opened)), record: opened.record, file };
}

async function readBackup(path: string): Promise<Store> {
  if ((await diskFiles.list(path)) !== null) {
    throw refusal(`${path} is a folder: pass one of the group's files, such as generations/ID/ID.DATE.flotilla`);
  }
  try {
    return await openStore(await new SiteFolder(dirname(path)).loadStore(basename(path)));
  } catch (error) {
    throw refusal(`${path}: ${messageOf(error)}`, error);
  }
}

async function checkSite(worker: WorkerClient, group: GroupId): Promise<void> {
  const { origin } = worker;
  const { canRollBack, groups, tombstones } = await worker.site();
  if (canRollBack !== true) throw refusal(`${origin} cannot roll a group back: deploy it with Flotilla 0.9 or later`);
  if (tombstones.some(([id]) => id === group)) throw refusal(`the group ${group} was deleted, which cannot be undone`);
  if (!groups.some(({ id, restore }) => id === group && restore !== 'awaited')) {
    throw refusal(`${origin} has no group ${group}. If it has lost its storage, run \`flotilla restore\` first`);
  }
}

/** Downloads the current store of a backup's group. */
async function download(worker: WorkerClient, { record }: Store): Promise<Store> {
  try {
    const files = await worker.download(record.group);
    if (files?.manifest.access !== record.access) throw new Error("the Worker has no group with the file's secret");
    return await openStore(files.store);
  } catch (error) {
    throw refusal(`the current state cannot be downloaded: ${messageOf(error)}`, error);
  }
}

async function save({ file }: Store, path: string): Promise<void> {
  await writeDurably(diskFiles, path, [new Uint8Array(await file.arrayBuffer())]).catch((error: unknown) => {
    throw refusal(`the current state cannot be saved beside the file: ${messageOf(error)}`, error);
  });
}

/** Returns the ids that the Worker will log. They are computed here, because its response may get lost. */
async function droppedCommands(current: Store, backup: Store): Promise<readonly string[]> {
  const { group } = backup.record;
  // A replay needs some identity, but signs nothing.
  const identity = await makeIdentity();
  const kept = (await replay(identity, group, backup)).machine;
  const sessions = (await replay(identity, group, current)).machine.sessionProgress;
  return missingIds({ sessions, entries: current.state.entries }, (session) => kept.lastOf(session));
}

/** Returns whether the group's latest recovery has started from the end of a backup's log. */
function continuesFrom({ generation }: Store, backup: Store): boolean {
  const { index, term } = backup.state.entries.at(-1) ?? backup.state.start;
  const latest = generation.at(-1);
  return relationOf(backup.generation, generation) === 'later' && latest?.index === index && latest.term === term;
}
