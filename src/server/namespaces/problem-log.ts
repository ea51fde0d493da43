/** Turns the problems that a server's components report repeatedly into one log event for each change. */
import type { ProblemLog } from '../hosting/catalog/server-settings.ts';

/** A problem that needs an operator's attention, or the end of one. */
export interface ServerLogEvent {
  /** The namespace that the problem concerns. It is empty for the server as a whole, and for the empty namespace. */
  readonly name: string;
  /** What the problem concerns, such as `data`, `backups` or `group ID`. */
  readonly subject: string;
  /** The problem and its remedy; null when it has been resolved. */
  readonly problem: string | null;
}

export type ServerLog = (event: ServerLogEvent) => void;

export function problemLog(log: ServerLog, name: string): ProblemLog {
  const current = new Map<string, string>();
  return (subject, problem) => {
    if ((current.get(subject) ?? null) === problem) return;
    if (problem === null) current.delete(subject);
    else current.set(subject, problem);
    try {
      log({ name, subject, problem });
    } catch {
      // A failing logger must not interrupt the component that reports.
    }
  };
}

/** Formats an event as a line of text. */
export const describeEvent = ({ name, subject, problem }: ServerLogEvent): string =>
  `${name === '' ? '' : `namespace ${name}: `}${subject}: ${problem ?? 'resolved'}`;
