/** Finds the groups that nobody could manage once this browser has given up its keys. Used by `signOut`. */
import { RaftError } from '../errors.ts';
import { pageCode } from '../features/page-features.ts';
import { withSnapshot } from '../host/copy-reading.ts';
import { databaseAs, identityIn, memberIdentity } from '../host/group-identity.ts';
import { covers, type Loss, type SignOutTarget } from '../host/signing-out.ts';
import { wasRemoved } from '../identity/stored-keys.ts';
import { isAccessControlEntry } from '../machine/log/entries.ts';
import { hasPolicyState } from '../machine/snapshot/snapshot-header.ts';
import { type Database, type GroupRecord, storeOf } from '../storage/database.ts';

async function losesOwner(
  database: Database,
  record: GroupRecord,
  databases: readonly Database[],
  connectedSince: number | undefined,
): Promise<boolean> {
  // An account returns by signing in, and `storedLoss` protects a copy anyway.
  if (record.account !== undefined || record.origin !== undefined || wasRemoved(record.keys)) return false;
  const log = await database.wholeLog?.(storeOf(record));
  if (!log) return false;
  const { entries, snapshot } = await withSnapshot(log);
  const header = snapshot?.sections[0];
  const hasRoles = (header !== undefined && hasPolicyState(header)) || entries.some(isAccessControlEntry);
  if (!hasRoles) return false;
  // This browser has downloaded the chunk to open the group, so it is usually cached.
  const { losesLastOwner } = await pageCode.accessControl();
  const leaving = await Promise.all(databases.map(async (each) => (await identityIn(each, record.group)).host));
  const own = databaseAs(database, await memberIdentity(database, record));
  return losesLastOwner({ database: own, record, state: log.state, snapshot, leaving, connectedSince });
}

/**
 * Returns the groups whose only owner could not return, and those for which that cannot be found out.
 * @param databases all that are about to give up their keys
 * @param target limits the check to some groups
 * @throws RaftError STORAGE_FAILED
 */
export async function ownerLosses(databases: readonly Database[], target?: SignOutTarget): Promise<Loss[]> {
  const losses: Loss[] = [];
  const connectedSince = target?.renewsKeys && target.startedAt;
  for (const database of databases) {
    for (const record of await database.groups()) {
      if (target !== undefined && !covers(target, record)) continue;
      const isAlone = Object.values(record.seen ?? {}).every(({ isSameBrowser }) => isSameBrowser);
      const loss = { code: 'ONLY_COPY', group: record.group, ...(isAlone && { isAlone }) } as const;
      try {
        if (await losesOwner(database, record, databases, connectedSince)) losses.push({ ...loss, owner: 'lost' });
      } catch (error) {
        if (error instanceof RaftError && error.code === 'STORAGE_FAILED') throw error;
        losses.push({ ...loss, owner: 'unchecked' });
      }
    }
  }
  return losses;
}
