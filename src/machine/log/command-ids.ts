/**
 * The ids by which lost commands are reported: `SESSION#SEQUENCE`, or `SESSION#FIRST-LAST` for consecutive ones. Unlike
 * a log index, an id is the same in every history of a group.
 */
import type { Entry } from '../../core/types.ts';
import { decodeLogCommand, isCommand, type LogCommand, type SessionId } from './log-command.ts';
import { isLibrarySession } from './disguises.ts';
import { decodeEntry } from './entries.ts';

/** Decodes the proposal in an entry. Returns null if it has none, or is malformed. */
export function proposalIn({ kind, data }: Entry): LogCommand | null {
  try {
    return kind === 'command' ? decodeLogCommand(data) : null;
  } catch {
    return null;
  }
}

/** What one replica has: its entries, and the last sequence number that took effect in each session. */
export interface History {
  readonly sessions: readonly (readonly [session: string, last: number])[];
  readonly entries: readonly Entry[];
}

/**
 * Returns the ids of the commands in `history` that another replica lacks. Compacted proposals are all listed, because
 * they cannot be told from the library's own operations.
 * @param lastOf returns the last sequence number that took effect in the other replica
 */
export function missingIds({ sessions, entries }: History, lastOf: (session: SessionId) => number): string[] {
  const ends = new Map(sessions);
  const operations = new Map<string, Set<number>>();
  for (const { session, sequence, payload } of entries.flatMap((entry) => proposalIn(entry) ?? [])) {
    if (sequence === (ends.get(session) ?? 0) + 1) ends.set(session, sequence);
    if (!isCommand(payload)) operations.set(session, (operations.get(session) ?? new Set<number>()).add(sequence));
  }
  const ids: string[] = [];
  for (const [session, end] of ends) {
    if (isLibrarySession(session)) continue;
    let first = lastOf(session as SessionId) + 1;
    const gaps = [...(operations.get(session) ?? [])].filter((sequence) => sequence >= first && sequence <= end);
    for (const gap of [...gaps.sort((one, other) => one - other), end + 1]) {
      if (gap > first) ids.push(gap === first + 1 ? `${session}#${first}` : `${session}#${first}-${gap - 1}`);
      first = gap + 1;
    }
  }
  return ids;
}

export const isCommandId = (text: string): text is string => /^[ -~]{1,64}#\d{1,16}(-\d{1,16})?$/.test(text);

/**
 * Returns whether the entry, which may come from another replica's log, holds a proposal that has not taken effect in a
 * state whose sessions have reached the sequence numbers that `lastOf` returns.
 */
export function isUnapplied(entry: Entry, lastOf: (session: SessionId) => number): boolean {
  const head = decodeEntry(entry)?.head;
  return head !== undefined && !isLibrarySession(head.session) && head.sequence > lastOf(head.session);
}
