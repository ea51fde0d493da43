/**
 * The leader's last check before it appends commands, in groups with access control and on servers. It holds commands
 * back if a removed browser has sent them or is still a voter (P16), refuses an incomplete `begin` operation (P15), and
 * adds elapsed time that the group time has missed (C6, P7). None of this changes how entries are applied, so members
 * of every release compute the same state.
 */
import { membersOf, votersOf } from '../../../core/configuration.ts';
import type { Raft } from '../../../core/raft.ts';
import type { NodeId } from '../../../core/types.ts';
import { type HostId, hostOf } from '../../../ids.ts';
import { encodePayload, signedMarker, versionOf } from '../../../machine/log/log-command.ts';
import { decodeOperation, encodeOperation, type Operation } from '../table/operations.ts';
import type { AccessTable } from '../table/access-table.ts';
import type { PeerReports } from '../../../member/peer-reports.ts';
import { decodeContent } from '../../../machine/log/entries.ts';

/** Supplies elapsed time that no leader has measured. Called only when every command in the log has been applied. */
export interface MissedTime {
  /** Returns the milliseconds to add to the next command. */
  beforeCommand(): number;
  /** Returns the milliseconds to add to a `take-over` command from `proposer`. */
  beforeTakeOver(proposer: NodeId): number;
}

export interface CommandGateInit {
  readonly raft: Pick<Raft, 'configuration' | 'entryAt' | 'appliedIndex' | 'lastIndex'>;
  readonly table: AccessTable;
  readonly machine: { readonly version: number | null };
  readonly peers: Pick<PeerReports, 'isAwaitingReportOf' | 'isAlwaysOn'>;
  readonly missedTime?: MissedTime;
}

/**
 * Decides whether the leader may append these commands now.
 * @returns the milliseconds of missed time to add to the first command, or null if the proposer must retry later
 */
export function admitCommands(init: CommandGateInit, proposer: NodeId, payloads: readonly Uint8Array[]): number | null {
  const { raft, table, peers, missedTime } = init;
  if (votersOf(raft.configuration).some((id) => table.wasRemoved(hostOf(id)))) return null;
  // A removed browser's link stays open for a moment. Its commands would have no effect, but every member would store
  // them, even after an erasure.
  if (table.wasRemoved(hostOf(proposer)) && payloads.some((bytes) => operationIn(bytes) === null)) return null;
  if (!table.isEnabled && payloads.some((bytes) => isIncompleteBegin(init, bytes) || isEarlyBegin(init, bytes)))
    return null;
  if (missedTime === undefined) return 0;
  // Missed time belongs before the commands that are already in the log. Added after them, it could expire a lock that
  // was just acquired, or make an owner who just wrote appear inactive.
  const isSettled = !hasUnappliedCommand(raft);
  if (!table.isEnabled || !payloads.some(isTakeOver)) return isSettled ? missedTime.beforeCommand() : 0;
  // Wait for the proposer's first report, which contains the wall clock that confirms the missed time.
  return isSettled && !peers.isAwaitingReportOf(proposer) ? missedTime.beforeTakeOver(proposer) : null;
}

function hasUnappliedCommand(raft: CommandGateInit['raft']): boolean {
  for (let index = raft.lastIndex; index > raft.appliedIndex; index--) {
    // An entry is missing while a snapshot is being restored.
    if ((raft.entryAt(index)?.kind ?? 'command') === 'command') return true;
  }
  return false;
}

/**
 * Returns whether a command would enable access control without a voter or a connected server, because its proposer
 * does not know the current configuration. The group would lock out a voter that it needs in order to admit anyone, and
 * a server would rejoin by the original link, with that link's role.
 */
function isIncompleteBegin({ raft: { configuration }, peers }: CommandGateInit, bytes: Uint8Array): boolean {
  const operation = operationIn(bytes);
  if (operation?.kind !== 'begin') return false;
  const required = [...votersOf(configuration), ...membersOf(configuration).filter((id) => peers.isAlwaysOn(id))];
  return required.some((id) => !operation.users.some(({ device }) => device === hostOf(id)));
}

/**
 * Returns whether a command would enable access control for a version that the group does not run yet. Members with the
 * machine would ignore it, but a log-only member cannot tell, and its table and version would then differ from theirs.
 */
function isEarlyBegin({ machine, raft }: CommandGateInit, bytes: Uint8Array): boolean {
  if (operationIn(bytes)?.kind !== 'begin' || versionOf(bytes) === 1) return false;
  return machine.version === null ? hasUnappliedCommand(raft) : machine.version < versionOf(bytes);
}

/**
 * Makes a device an owner in a `begin` operation, which is not signed. Returns any other payload unchanged. A page that
 * enables access control cannot know that a backend owns the group, and would give it the role `server`.
 */
export function withOwner(bytes: Uint8Array, owner: HostId): Uint8Array {
  const operation = bytes[0] === signedMarker ? null : operationIn(bytes);
  if (operation?.kind !== 'begin') return bytes;
  const others = operation.users.filter(({ device }) => device !== owner);
  const body = encodeOperation({ ...operation, users: [{ device: owner, role: 'owner' }, ...others] });
  return encodePayload({ kind: 'access-control', version: 1, body });
}

const isTakeOver = (bytes: Uint8Array): boolean => operationIn(bytes)?.kind === 'take-over';

export function operationIn(bytes: Uint8Array): Operation | null {
  const content = decodeContent(bytes);
  try {
    return content.kind === 'access-control' ? decodeOperation(content.body) : null;
  } catch {
    return null;
  }
}
