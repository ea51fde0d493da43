/**
 * Detects the end of a stored member's first download, and then clears `GroupRecord.isIncomplete`. A log alone does not
 * show it: that of an observer or of an evicted learner lacks its member too.
 */
import { isMember } from '../core/configuration.ts';
import type { Index } from '../core/types.ts';
import type { Member } from '../member/member.ts';
import type { Arrival } from '../member/snapshots/replayed-log.ts';
import type { Database, GroupRecord } from '../storage/database.ts';
import { relaxedWrite } from '../storage/storage.ts';

type Progress =
  | { readonly kind: 'downloading' | 'reading' | 'complete' }
  /** The member has applied its admission, at or before `index`. Its commit index is not durable yet. */
  | { readonly kind: 'admitted'; readonly index: Index };

/** Returns what a replica must know to withhold and discard the commands from before its browser's arrival (K28). */
export function arrivalOf(record: GroupRecord, isSecondary: boolean, database: Database): Arrival | undefined {
  const { group, store, isIncomplete, replayedThrough } = record;
  // A member that has replaced its store is returning, and a later merge may need its log.
  if (store !== undefined) return undefined;
  if (replayedThrough !== undefined) return { kind: 'arrived', replayedThrough, discards: !isSecondary };
  if (isSecondary || isIncomplete !== true) return undefined;
  // This write precedes the one that clears `isIncomplete`, so a crash before it only repeats the arrival.
  const save = (index: Index): void =>
    void database.updateGroup(group, { replayedThrough: index }, relaxedWrite).catch(() => undefined);
  return { kind: 'arriving', save };
}

export class FirstDownload {
  readonly #member: Member<unknown, never, unknown>;
  readonly #record: GroupRecord;
  readonly #database: Database;
  #progress: Progress;

  constructor(member: Member<unknown, never, unknown>, record: GroupRecord, database: Database) {
    this.#member = member;
    this.#record = record;
    this.#database = database;
    this.#progress = { kind: record.isIncomplete === true ? 'downloading' : 'complete' };
  }

  get isComplete(): boolean {
    return this.#progress.kind === 'complete';
  }

  /** Called after each change of the member. */
  reconcile(isObserver: boolean): void {
    const { id, configuration, savedCommit, refusal } = this.#member;
    if (this.#progress.kind === 'downloading') {
      if (isMember(configuration, id)) this.#progress = { kind: 'admitted', index: configuration.version };
      else if (isObserver && refusal === null) this.#read();
    }
    if (this.#progress.kind === 'admitted' && savedCommit >= this.#progress.index) this.#complete();
  }

  /** No entry admits an observer, so a linearizable read shows when it has caught up. */
  #read(): void {
    this.#progress = { kind: 'reading' };
    this.#member.read(({ kind }) => {
      if (kind === 'ready') this.#complete();
      else this.#progress = { kind: 'downloading' };
    });
  }

  #complete(): void {
    this.#progress = { kind: 'complete' };
    this.#member.components.replayedLog.arrived();
    // If this write fails or is lost, the next replica of this store repeats it.
    this.#database.updateGroup(this.#record.group, { isIncomplete: false }, relaxedWrite).catch(() => undefined);
  }
}
