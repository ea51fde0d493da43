/** Decides from a server's store whether a group is empty: no member can have a command that a deletion would lose. */
import { configurationIn, isOnlyVoter, membersOf } from '../../../core/configuration.ts';
import { isPair } from '../../../core/two-voters.ts';
import type { Entry, NodeId } from '../../../core/types.ts';
import type { Backup } from '../../../features/recovery/new-generation.ts';
import type { GroupId } from '../../../ids.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import { readStore, replay } from '../recovery/store-replay.ts';
import { decodeProposal } from '../../../machine/log/entries.ts';
import { mayChangeState } from '../../../machine/log/entries.ts';

/** An entry that cannot be decoded counts as a command, and so does one that applies what is due. */
export function mayBeCommand(entry: Entry): boolean {
  return mayChangeState(entry) && (decodeProposal(entry)?.content.kind ?? 'command') === 'command';
}

/**
 * Returns whether some browsers may have committed entries that the server and another browser lack. If that one
 * returned first after a deletion, the server would recover the group without them.
 */
function mayHaveContinued({ state }: Backup, server: NodeId): boolean {
  const configuration = configurationIn(state);
  const browsers = membersOf(configuration).filter((member) => member !== server);
  if (browsers.length <= 1 || isOnlyVoter(configuration, server)) return false;
  // W6: the other voter of such a pair cannot be elected without the server.
  return !(isPair(configuration) && state.hardState.mayLeadAlone === true);
}

/**
 * Returns whether a group evidently has no application command, committed or not. Invites, roles and upgrades do not
 * count. The result `true` stays valid only while the group is unloaded.
 * @throws RaftError STORAGE_CORRUPT, STORAGE_FAILED
 */
export async function isEmptyGroup(database: LevelDatabase, group: GroupId): Promise<boolean> {
  const record = await database.group(group);
  const log = record && (await readStore(database, record));
  if (record === null || log === null) return true;
  const { state } = log;
  if (record.isCopy === true || state.entries.some(mayBeCommand) || mayHaveContinued(log, record.member)) return false;
  if (state.start.index === 0) return true;
  // A snapshot does not tell commands from other proposals. The first proposal of any kind starts the group time.
  const { machine } = await replay(database, group, { ...log, state: { ...state, entries: [] } });
  return machine.time === null;
}
