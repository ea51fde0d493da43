/** Reads and deletes the copies that recoveries have left in the database of a group. See `SyncHost`. */
import { RaftError } from '../errors.ts';
import { deleteStored } from '../host/delete-stored.ts';
import type { LocalGroup } from '../host/local-group.ts';
import { unsharedLock } from '../host/platform.ts';
import type { GroupId } from '../ids.ts';
import { proposalIn } from '../machine/command-ids.ts';
import { isCommand } from '../machine/log-command.ts';
import { isUnapplied } from '../machine/replicated-machine.ts';
import { entriesOf, type GroupRecord, storeOf } from '../storage/database.ts';
import type { CopyContent, SomeGroup } from './context.ts';

export async function awaitsComparison({ platform: { database }, record }: LocalGroup): Promise<boolean> {
  const { retainedLogs = [] } = (await database.group(record.group)) ?? {};
  const copies = await Promise.all(retainedLogs.map(({ group }) => database.group(group)));
  return copies.some((copy) => copy !== null && copy.lost === undefined);
}

async function hasUnlistedCommands({ platform, replicas }: LocalGroup, copy: GroupRecord): Promise<boolean> {
  const listed = new Set(copy.lost?.indexes);
  const entries = await entriesOf(platform.database, storeOf(copy));
  const { machine } = replicas.visible.member.components;
  return entries.some((entry) => {
    if (listed.has(entry.index) || !isUnapplied(entry, (session) => machine.lastOf(session))) return false;
    const proposal = proposalIn(entry);
    return proposal !== null && isCommand(proposal.payload);
  });
}

export async function readCopy(local: LocalGroup, id: GroupId): Promise<CopyContent | null> {
  let copy: SomeGroup | undefined;
  try {
    const record = await local.platform.database.group(id);
    if (record === null) return null;
    const hasUnlisted = await hasUnlistedCommands(local, record);
    // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- it returns what `Host.open` does
    copy = (await local.openAnother(record)) as SomeGroup;
    // `read` fails if the copy halts, as after a rollback. `state` would silently lack the later commands.
    const { value: state } = await copy.read();
    return copy.status().member.replayDifference ? null : { state, hasUnlisted };
  } catch {
    return null;
  } finally {
    copy?.close();
  }
}

/** @throws RaftError STORAGE_IN_USE if a tab has the copy open; STORAGE_FAILED */
export function forgetCopy(local: LocalGroup, id: GroupId): Promise<void> {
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
