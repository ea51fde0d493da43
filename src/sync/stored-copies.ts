/** Reads and deletes the copies that recoveries have left in the database of a group. See `SyncHost`. */
import type { Entry } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { deleteStored } from '../host/delete-stored.ts';
import { lostCommands } from '../features/recovery/list-copies.ts';
import { readCopyLog, type VerifiedCopy } from '../host/copy-reading.ts';
import type { FeatureContext } from '../host/feature-context.ts';
import { unsharedLock } from '../host/platform.ts';
import { type GroupId, hostOf } from '../ids.ts';
import { proposalIn, isUnapplied } from '../machine/log/command-ids.ts';
import { decodeHeader, isCommand } from '../machine/log/log-command.ts';
import { equalBytes } from '../realms.ts';
import type { GroupRecord } from '../storage/database.ts';
import type { Authorship } from '../storage/retained-log.ts';
import type { CommandOrigin, CopyContent } from './context.ts';
import { replayCopy } from './replay-copy.ts';

export async function awaitsComparison({ platform: { database }, record }: FeatureContext): Promise<boolean> {
  const { retainedLogs = [] } = (await database.group(record.group)) ?? {};
  const copies = await Promise.all(retainedLogs.map(({ group }) => database.group(group)));
  return copies.some((copy) => copy !== null && copy.lost === undefined);
}

function hasUnlistedCommands({ replicas }: FeatureContext, copy: GroupRecord, entries: readonly Entry[]): boolean {
  const listed = new Set(copy.lost?.indexes);
  const { machine } = replicas.visible.member.components;
  return entries.some((entry) => {
    if (listed.has(entry.index) || !isUnapplied(entry, (session) => machine.lastOf(session))) return false;
    const proposal = proposalIn(entry);
    return proposal !== null && isCommand(proposal.payload);
  });
}

/** Returns whether the group has applied this very entry, because a later rollback has returned to its history. */
function isRestored({ replicas }: FeatureContext, { index, term, data }: Entry): boolean {
  const { appliedIndex, components } = replicas.visible.member;
  const ours = index <= appliedIndex ? components.raft.entryAt(index) : undefined;
  return ours?.term === term && equalBytes(ours.data, data);
}

function originsOf(
  local: FeatureContext,
  copy: GroupRecord,
  entries: readonly Entry[],
  verified: VerifiedCopy,
): CommandOrigin[] {
  // Before access control was enabled, commands had no author. Only the first of a session names its member.
  const proposals = entries.flatMap((entry) => proposalIn(entry) ?? []);
  const fromHere = proposals.filter(
    ({ proposer }) => proposer !== null && hostOf(proposer) === local.platform.database.host,
  );
  const sessions = new Set<string>(fromHere.map(({ session }) => session));
  return lostCommands(local, copy, entries).map(({ entry }) => {
    const head = decodeHeader(entry.data);
    return {
      author: verified.authors.get(entry.index) ?? null,
      isFromThisBrowser: !head.isSigned && sessions.has(head.session),
      isRestored: isRestored(local, entry),
      isAfterRemoval: verified.afterRemoval.has(entry.index),
    };
  });
}

export async function readCopy(local: FeatureContext, id: GroupId): Promise<CopyContent | null> {
  const { database } = local.platform;
  try {
    const record = await database.group(id);
    if (record === null) return null;
    const log = await readCopyLog(database, record);
    const verifier = local.features.find((feature) => feature.copyVerifier)?.copyVerifier;
    const verified = (await verifier?.verify(record, log)) ?? null;
    return {
      ...replayCopy(local.machine, record, log, verified),
      hasUnlisted: hasUnlistedCommands(local, record, log.entries),
      origins: verified === null ? [] : originsOf(local, record, log.entries, verified),
    };
  } catch {
    return null;
  }
}

export async function decidedOffers({ platform }: FeatureContext, id: GroupId): Promise<readonly Authorship[] | null> {
  const record = await platform.database.group(id);
  return record && (record.decided ?? []);
}

/** @throws RaftError STORAGE_IN_USE if a tab has the copy open; STORAGE_FAILED */
export function forgetCopy(local: FeatureContext, id: GroupId): Promise<void> {
  const { platform } = local;
  return local.changeStore(async () => {
    const lock = platform.shared ? await platform.shared.locks.take(id) : unsharedLock;
    if (lock === null) throw new RaftError('STORAGE_IN_USE', 'a tab has the copy open: close it first');
    try {
      await deleteStored(platform, 'discardCopy', id);
    } finally {
      lock.release();
    }
  });
}
