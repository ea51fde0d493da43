/**
 * The uncommitted tail of a store or backup: its entries beyond the stored commit index. A server persists that index
 * late, so after a crash, and in a backup of a busy group, the tail holds acknowledged commands. It may also hold
 * entries that a later leader has overwritten. A new member therefore keeps the tail as uncommitted entries: the group
 * confirms or overwrites them, and a recovery commits what remains.
 */
import type { Index } from '../../../core/types.ts';
import type { Backup } from '../../../features/recovery/new-generation.ts';
import type { HostIdentity } from '../../../identity/host-keys.ts';
import type { GroupId } from '../../../ids.ts';
import { logUpTo } from '../../../storage/cross-tab-database.ts';
import { CarriedRights } from './carried-rights.ts';
import type { RightsCheckpoint } from '../catalog/checkpoint.ts';
import { lastIndexOf, replay } from './store-replay.ts';

const lastTermOf = ({ state }: Backup): number => (state.entries.at(-1) ?? state.start).term;

/**
 * Returns whether `one` is more up to date than `other`: by generation, and then as in an election. The length alone
 * would favor an overwritten tail over the entries that replaced it.
 */
export function isMoreUpToDate(one: Backup, other: Backup): boolean {
  const recoveries = one.generation.length - other.generation.length;
  return (recoveries || lastTermOf(one) - lastTermOf(other) || lastIndexOf(one) - lastIndexOf(other)) > 0;
}

/**
 * Drops the tail of a backup if a checkpoint within it has other permissions: the tail was then overwritten.
 * Its length would otherwise let its permissions take precedence over that checkpoint.
 */
export async function withoutOverwrittenTail(
  identity: HostIdentity,
  group: GroupId,
  backup: Backup,
  known: RightsCheckpoint | null,
): Promise<Backup> {
  const { commit } = backup.state.hardState;
  if (known?.generation.length !== backup.generation.length || known.table === null) return backup;
  if (known.index <= commit || known.index > lastIndexOf(backup)) return backup;
  const upTo = (index: Index): Backup => ({ ...backup, state: logUpTo(backup.state, index) });
  const { table } = (await replay(identity, group, upTo(known.index))).checkpoint;
  const agrees = table !== null && new CarriedRights(table).hasSamePermissions(new CarriedRights(known.table));
  return agrees ? backup : upTo(commit);
}
