/** The ids by which reports name writes. */
import type { SessionId } from '../../../src/machine/log/log-command.ts';

/** Identifies the log entry of a write to a server, which cannot decode commands. */
export interface EntryId {
  readonly session: SessionId;
  readonly sequence: number;
}

/** Returns whether a text names an entry as `SESSION#SEQUENCE` or `SESSION#FIRST-LAST`. */
export function namesEntry(text: string, { session, sequence }: EntryId): boolean {
  return [...text.matchAll(/(?<!\S)(\S+)#(\d+)(?:-(\d+))?/g)].some(
    ([, named, first, last = first]) => named === session && sequence >= Number(first) && sequence <= Number(last),
  );
}
