/** Finds the commands that a member lacks in comparison with the cloned or recovered replica that it replaces (I4). */
import type { Entry } from '../../core/types.ts';
import type { AnyMachine } from '../../host/feature.ts';
import type { CommandPolicy } from '../../machine/apply/command-policy.ts';
import { type SessionId } from '../../machine/log/log-command.ts';
import { isUnapplied, type History, missingIds, proposalIn } from '../../machine/log/command-ids.ts';
import { isLibrarySession } from '../../machine/log/disguises.ts';
import type { LogEntry, LogProgress } from '../../member/member-status.ts';
import type { Member } from '../../member/member.ts';
import { digestOfState } from '../../member/snapshots/replay-check.ts';
import type { LostEntries } from '../../storage/retained-log.ts';
import type { StoredDigest } from '../../storage/storage.ts';
import { decodeEntry } from '../../machine/log/entries.ts';

/** Returns how far a member has applied its log. */
export function progressOf({ appliedIndex, savedCommit, components }: Member<unknown, never, unknown>): LogProgress {
  const { machine } = components;
  return { applied: appliedIndex, commit: Math.max(savedCommit, appliedIndex), sessions: machine.sessionProgress };
}

/** Returns the digest of a member's state, or null if it has halted or its machine has none. */
export function digestOf(code: AnyMachine, { components }: Member<unknown, never, unknown>): StoredDigest | null {
  const { machine, applier } = components;
  if (!machine.hasState || applier.haltReason !== null) return null;
  return digestOfState({ definition: code, machine }, applier.lastCommand);
}

/** Each side of a split has such entries, even if nobody has written there. */
function isAutomatic(entry: Entry, policy: CommandPolicy): boolean {
  const content = decodeEntry(entry)?.content;
  try {
    return content?.kind === 'access-control' && policy.isAutomatic?.(content.body) === true;
  } catch {
    return false;
  }
}

/** Returns whether a history still has an entry for each proposal after those that `lastOf` returns. */
function hasAllMissing({ sessions, entries }: History, lastOf: (session: SessionId) => number): boolean {
  const logged = new Set(
    entries.flatMap((entry) => proposalIn(entry) ?? []).map((it) => `${it.session}#${it.sequence}`),
  );
  // Compaction removes a prefix of the log, so a session that has its first missing proposal has the later ones too.
  return sessions.every(([session, last]) => {
    const firstMissing = lastOf(session as SessionId) + 1;
    return firstMissing > last || isLibrarySession(session) || logged.has(`${session}#${firstMissing}`);
  });
}

/**
 * Finds the commands that `other`, the replica that `member` replaces, has and that never took effect in `member`.
 * @param entries the log in the store of `other`
 * @returns the missing commands, or null if nothing is missing. An empty list means that the missing commands have been
 *   compacted.
 */
function missingCommands<Command>(
  { components: { machine } }: Member<unknown, Command, unknown>,
  other: LogProgress,
  entries: readonly Entry[],
): readonly LogEntry<Command>[] | null {
  const sessions = new Map(other.sessions);
  const lastOf = (session: string): number => machine.lastOf(session as SessionId);
  // Some of the library's own entries, such as the one that starts access control, are never recorded in a session.
  const isUnrecorded = (entry: Entry): boolean =>
    entry.index <= other.applied &&
    isUnapplied(entry, (session) => sessions.get(session) ?? 0) &&
    machine.commands.commandOf(entry) === null;
  const isLost = (entry: Entry): boolean =>
    isUnapplied(entry, lastOf) && !isUnrecorded(entry) && !isAutomatic(entry, machine.policy);
  const missing = entries.filter(isLost);
  if (missing.length === 0 && hasAllMissing({ sessions: other.sessions, entries }, lastOf)) return null;
  return missing.map((entry) => {
    const { index, term } = entry;
    return { index, term, committed: index <= other.commit, command: machine.commands.commandOf(entry) };
  });
}

/** Like `missingCommands`, but returns ids, and includes those of compacted commands. */
export function lostIds(
  { components: { machine } }: Member<unknown, never, unknown>,
  { sessions }: LogProgress,
  entries: readonly Entry[],
): readonly string[] {
  return missingIds({ sessions, entries }, (session) => machine.lastOf(session));
}

/** Returns whether an entry has a command of the application, of any machine version. */
function hasCommand(entry: Entry): boolean {
  const content = decodeEntry(entry)?.content;
  return content?.kind === 'command' && !content.isPlaceholder;
}

/** Returns the result of `missingCommands` in the form in which the retained log's record stores it. */
export function lostEntries(
  { components: { machine } }: Member<unknown, never, unknown>,
  { sessions }: LogProgress,
  entries: readonly Entry[],
  missing: readonly LogEntry<unknown>[],
): LostEntries {
  const isComplete = hasAllMissing({ sessions, entries }, (session) => machine.lastOf(session));
  // This includes commands that the running code cannot decode, as after a rollback. A later deployment can list them.
  const missingIndexes = new Set(missing.map(({ index }) => index));
  const lost = entries.filter((entry) => missingIndexes.has(entry.index) && hasCommand(entry));
  return { indexes: lost.map(({ index }) => index), isComplete };
}

/** An object, so that a mutant of the simulated year can replace the comparison. */
export const logComparison: { missingCommands: typeof missingCommands } = { missingCommands };
