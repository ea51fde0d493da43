/** Every write that a merge runs again must be named in the server's log, and to the browser that proposed it (I13). */
import { type EntryId, namesEntry } from './entry-id.ts';

/** A write that the server's log has between a merge and the next recovery. */
export interface RerunWrite {
  readonly id: number;
  readonly author: string;
  readonly entry: EntryId;
}

export const isRerunReport = (line: string): boolean => line.includes('These commands run again');

export class Reruns {
  readonly all: RerunWrite[] = [];
  /** The ids that each browser has received. */
  readonly #received = new Map<string, readonly string[]>();
  readonly #excused = new Set<RerunWrite>();

  reported(browser: string, ids: readonly string[]): void {
    this.#received.set(browser, [...(this.#received.get(browser) ?? []), ...ids]);
  }

  /** The server loses data again, which can include the ids that it has not delivered yet. */
  excuseUndelivered(): void {
    for (const write of this.all) this.#excused.add(write);
  }

  /** Returns the writes that no report among these lines names. */
  missingIn(lines: readonly string[]): readonly number[] {
    const text = lines.filter(isRerunReport).join(' ');
    return this.all.filter(({ entry }) => !namesEntry(text, entry)).map(({ id }) => id);
  }

  unreportedTo(browser: string): readonly number[] {
    const text = this.#received.get(browser)?.join(' ') ?? '';
    const owed = this.all.filter((write) => write.author === browser && !this.#excused.has(write));
    return owed.filter(({ entry }) => !namesEntry(text, entry)).map(({ id }) => id);
  }
}
