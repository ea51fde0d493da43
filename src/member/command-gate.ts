/**
 * The leader's last check before it appends commands, in groups with access control and on servers. It holds commands
 * back while a removed browser still votes (P16), and adds time that the group's stopwatch has missed (C6, P7). Neither
 * changes how entries are applied, so members of every release compute the same state.
 */
import { votersOf } from '../core/configuration.ts';
import type { Raft } from '../core/raft.ts';
import type { NodeId } from '../core/types.ts';
import { hostOf } from '../ids.ts';
import { decodePayload, proofBytes, signedMark } from '../machine/log-command.ts';
import { decodeOperation } from '../people/operations.ts';
import type { PeopleTable } from '../people/table.ts';
import type { Peers } from './peer-reports.ts';

/** Knows how much time has passed that no leader has measured. Asked only when every command in the log is applied. */
export interface MissedTime {
  /** Returns the milliseconds to add to the next command. */
  beforeCommand(): number;
  /** Returns the milliseconds to add to a `take-over` command of this member. */
  beforeTakeOver(proposer: NodeId): number;
}

export interface CommandGateInit {
  readonly raft: Pick<Raft, 'configuration' | 'entryAt' | 'appliedIndex' | 'lastIndex'>;
  readonly table: PeopleTable;
  readonly peers: Pick<Peers, 'isAwaitingReportOf'>;
  readonly missedTime?: MissedTime;
}

/** Returns the milliseconds to add to the first of these commands, or null if the proposer has to retry later. */
export function admitCommands(init: CommandGateInit, proposer: NodeId, payloads: readonly Uint8Array[]): number | null {
  const { raft, table, peers, missedTime } = init;
  if (votersOf(raft.configuration).some((id) => table.wasRemoved(hostOf(id)))) return null;
  if (missedTime === undefined) return 0;
  // Missed time belongs before the commands that are in the log already. Added after them, it would end a lock that
  // was just acquired, or make an owner who just wrote look absent.
  const isSettled = !hasUnappliedCommand(raft);
  if (!table.hasBegun || !payloads.some(isTakeOver)) return isSettled ? missedTime.beforeCommand() : 0;
  // The proposer's first report contains its clock.
  return isSettled && !peers.isAwaitingReportOf(proposer) ? missedTime.beforeTakeOver(proposer) : null;
}

function hasUnappliedCommand(raft: CommandGateInit['raft']): boolean {
  for (let index = raft.lastIndex; index > raft.appliedIndex; index--) {
    // An entry is missing while a snapshot is being restored.
    if ((raft.entryAt(index)?.kind ?? 'command') === 'command') return true;
  }
  return false;
}

function isTakeOver(bytes: Uint8Array): boolean {
  try {
    const payload = decodePayload(bytes, bytes[0] === signedMark ? 1 + proofBytes : 0);
    return payload.kind === 'people' && decodeOperation(payload.body).kind === 'take-over';
  } catch {
    return false;
  }
}
