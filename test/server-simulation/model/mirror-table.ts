/**
 * The application's SQL table, into which a change feed copies the writes of one group. It survives all faults of the
 * server. It checks that it receives each write once and in order, and that each resync has a cause.
 */
import type { CursorStep, Resync } from '../../../src/server/backend/feed/feed-options.ts';
import type { Report } from '../report.ts';

export class MirrorTable {
  readonly #group: string;
  readonly #report: Report;
  cursor: string | null = null;
  /** The ids of the writes. */
  rows: readonly number[] = [];
  /** The writes whose timers have fired since the last resync. */
  readonly #fired = new Set<number>();

  constructor(group: string, report: Report) {
    this.#group = group;
    this.#report = report;
  }

  #fail(what: string): void {
    this.#report.fail('durability', `the change feed of ${this.#group} ${what}`);
  }

  /** Compares and sets the cursor. */
  #advance({ previous, cursor }: CursorStep): boolean {
    if (previous !== this.cursor) {
      this.#report.count('cursor conflict');
      return false;
    }
    this.cursor = cursor;
    return true;
  }

  /** Returns false, and changes nothing, if another consumer has moved the cursor. */
  insert(step: CursorStep, id: number): boolean {
    if (!this.#advance(step)) return false;
    if (this.rows.includes(id)) this.#fail(`delivers write ${id} twice`);
    this.rows = [...this.rows, id];
    this.#report.count('change mirrored');
    return true;
  }

  /** Like `insert`, for the due command of a write's timer. */
  markFired(step: CursorStep, id: number): boolean {
    if (!this.#advance(step)) return false;
    if (this.#fired.has(id) || !this.rows.includes(id)) this.#fail(`delivers timer ${id} twice, or before its write`);
    this.#fired.add(id);
    return true;
  }

  /**
   * Like `insert`, for a resync.
   * @param isExplained whether something has happened for which the feed may lose its place
   */
  replace(resync: Resync<unknown>, ids: readonly number[], isExplained: boolean): boolean {
    if (!this.#advance(resync)) return false;
    this.#report.tell(`the table of ${this.#group} is resynced to ${ids.join(' ')} (${resync.reason})`);
    this.#report.count(`resync after ${resync.reason}`);
    if (!isExplained) this.#fail(`resyncs with ${resync.reason} without a cause`);
    this.rows = ids;
    this.#fired.clear();
    return true;
  }

  /** Checks the rows against a state of the same history. Either may be ahead. */
  checkAgainst(ids: readonly number[]): void {
    if (this.rows.every((id, i) => i >= ids.length || id === ids[i])) return;
    this.#fail(`has delivered ${this.rows.join(' ')}, but the group has ${ids.join(' ')}`);
  }
}
