/**
 * Gives a database that is already in use the host key of a backup (P43). A hosting Worker needs this, because it
 * generates a key at the first visit after its storage was lost, long before its operator can restore it.
 *
 * The backup's key must become the current one: its groups may have rotated their secrets since, and then admit no
 * other device. The groups that the server has taken on meanwhile can follow the change, because the server has their
 * latest secrets (P13). Each is treated like an imported backup, and the former key signs its recovery.
 */
import { replaceMember } from '../../../features/recovery/new-generation.ts';
import { RaftError } from '../../../errors.ts';
import { deleteStored } from '../../../host/delete-stored.ts';
import { randomBytes } from '../../../identity/crypto.ts';
import { type GroupId, hostOf } from '../../../ids.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import type { GroupIndex } from '../catalog/group-index.ts';
import { bytesOfKey, includesKey, type KeyText, textOfKey, withoutRepeats } from '../catalog/server-keys.ts';
import type { ProblemLog } from '../catalog/server-settings.ts';
import { readStore } from '../recovery/store-replay.ts';

/** Returns the host key of a database, followed by its former ones. */
export async function hostKeysOf(database: LevelDatabase, { formerKeys }: GroupIndex): Promise<readonly KeyText[]> {
  return withoutRepeats([textOfKey(await database.hostKey()), ...formerKeys.all]);
}

/** Returns the current key of a backup if the server has never had it, and otherwise null. */
export const unknownKeyOf = ([first]: readonly KeyText[], known: readonly KeyText[]): KeyText | null =>
  first === undefined || includesKey(known, first) ? null : first;

/**
 * Records the host keys of a backup, the current one first. A key that the database has given up stays a former one, so
 * that restoring two backups in turn changes the key at most twice.
 * @returns whether the server must be closed and opened again, which changes its key
 */
export async function beginKeyChange(
  database: LevelDatabase,
  index: GroupIndex,
  keys: readonly KeyText[],
): Promise<boolean> {
  const { formerKeys } = index;
  const known = await hostKeysOf(database, index);
  const next = unknownKeyOf(keys, known) ?? formerKeys.next;
  const [, ...former] = withoutRepeats([...(next === null ? [] : [next]), ...known, ...keys]);
  if (next !== null || former.length > formerKeys.all.length) await formerKeys.store({ former, next });
  return next !== null;
}

/**
 * Changes the host key if a change has begun, and replaces the members of the former key. Call it before a host is
 * opened. The change is marked as finished last, so the next opening repeats it after a crash.
 */
export async function finishKeyChange(
  database: LevelDatabase,
  index: GroupIndex,
  logProblem: ProblemLog,
): Promise<void> {
  const { all: former, next } = index.formerKeys;
  if (next === null) return;
  await database.replaceHostKey(bytesOfKey(next));
  for (const group of await database.groupIds()) {
    await replaceFormerMember(database, index, group).catch((error: unknown) => {
      // One damaged group must not keep the server from opening.
      if (!(error instanceof RaftError) || error.code !== 'STORAGE_CORRUPT') throw error;
      logProblem(`group ${group}`, error.message);
    });
  }
  await index.formerKeys.store({ former, next: null });
}

async function replaceFormerMember(database: LevelDatabase, index: GroupIndex, group: GroupId): Promise<void> {
  const record = await database.group(group);
  if (record === null || hostOf(record.member) === database.host) return;
  const isAwaited = (await index.entry(group))?.restore === 'awaited';
  const log = await readStore(database, record);
  if (log !== null) {
    if (!isAwaited) await index.update(group, { restore: 'imported' });
    await replaceMember(database, record, randomBytes, log);
    return;
  }
  // The server has only an invite, which the next page sends again.
  await deleteStored({ database }, 'failedJoin', group);
  if (!isAwaited) await index.remove(group);
}
