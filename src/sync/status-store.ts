/** The store of a `SyncStatus`. It computes the status on demand, and keeps its identity while its content is equal. */
import type { Clock } from '../clock.ts';
import { derivedStore, Observable, type ReadableStore } from '../observable.ts';
import { isSameNotice } from './notice-cache.ts';
import type { SyncStatus } from './types.ts';

export interface StatusSource<Status extends SyncStatus = SyncStatus> {
  compute(): Status;
  /** Takes the steps that are due. Called once after any number of changes, before subscribers are notified. */
  reconcile(hasSubscriber: boolean): void;
  /** Returns another value after a change whose event is deferred, so that no reader sees an outdated "saved". */
  revision?(): unknown;
}

function isSameStatus({ notices, ...one }: SyncStatus, { notices: otherNotices, ...other }: SyncStatus): boolean {
  return (
    notices.length === otherNotices.length &&
    notices.every((notice, i) => isSameNotice(notice, otherNotices[i])) &&
    JSON.stringify(one) === JSON.stringify(other)
  );
}

export class StatusStore<Status extends SyncStatus = SyncStatus> implements ReadableStore<Status> {
  readonly #source: StatusSource<Status>;
  readonly #clock: Clock;
  readonly #observable: Observable<Status>;
  /** `computed` equals `status`, but is newer, so the next status shares its cached notices. */
  #last: { readonly status: Status; readonly computed: Status; readonly revision: unknown } | null = null;
  #isStale = false;
  #isScheduled = false;
  #subscribers = 0;

  constructor(source: StatusSource<Status>, clock: Clock) {
    this.#source = source;
    this.#clock = clock;
    this.#observable = new Observable(this.getSnapshot, clock);
  }

  readonly getSnapshot = (): Status => {
    const last = this.#last;
    const revision = this.#source.revision?.();
    if (last !== null && !this.#isStale && last.revision === revision) return last.status;
    this.#isStale = false;
    const computed = this.#source.compute();
    const status = last !== null && isSameStatus(last.computed, computed) ? last.status : computed;
    this.#last = { status, computed, revision };
    return status;
  };

  readonly subscribe = (listener: (status: Status) => void): (() => void) => {
    const unsubscribe = derivedStore(this.#observable, (status) => status).subscribe(listener);
    let isSubscribed = true;
    // Only the first and the last subscriber matter to the source. Each of many rows would recompute the status.
    if (++this.#subscribers === 1) this.changed();
    return () => {
      if (!isSubscribed) return;
      isSubscribed = false;
      unsubscribe();
      if (--this.#subscribers === 0) this.changed();
    };
  };

  /** See `PageContext.changed`. */
  readonly changed = (): void => {
    this.#isStale = true;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      this.#source.reconcile(this.#subscribers > 0);
      this.#isStale = true;
      this.#observable.changed();
    });
  };
}
