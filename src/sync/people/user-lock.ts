/**
 * Keeps a browser's user while any tab works as her. Each tracker shares a lock while it accepts changes, and a switch
 * needs that lock exclusively. On request, a tab without unsaved work pauses and queues behind the switch. A frozen tab
 * or a lost request therefore prevents the switch, and a crash of the switching tab lets the others continue.
 */
import type { SyncContext } from '../context.ts';

const requestIntervalMs = 250;
/** How long a tab tries to learn whether the switch has removed this browser, before it accepts changes again. */
const catchUpMs = 10_000;

export class UserLock {
  readonly #context: SyncContext;
  readonly #name: string;
  /** Aborting releases this tab's share, or withdraws the request for it. */
  #share = new AbortController();
  #isPaused = false;

  constructor(context: SyncContext, hasUnsavedWork: () => boolean) {
    const { environment, group, signal } = context;
    this.#context = context;
    this.#name = `flotilla.user.${group.id}`;
    signal.addEventListener('abort', () => this.#share.abort());
    environment.listen((event) => {
      const isWanted = event.kind === 'note' && event.note.kind === 'switch-wanted' && event.group === group.id;
      // A page in the back-forward cache must neither hold a lock nor wait for one.
      if (event.kind === 'suspend') this.#share.abort();
      else if (event.kind === 'resume' && this.#share.signal.aborted) void this.#requestShare();
      else if (isWanted && !this.#share.signal.aborted && !hasUnsavedWork()) {
        this.#setPaused(true);
        void this.#requestShare();
      }
    }, signal);
    void this.#requestShare();
  }

  /** Whether another tab is switching users, or has done so. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Pauses all other tabs. Resolves with the function that lets them continue, or null if one has not paused. */
  async pauseOthers(waitMs: number): Promise<(() => void) | null> {
    const { environment, group } = this.#context;
    this.#share.abort();
    const ask = (): void => environment.broadcast(group.id, { kind: 'switch-wanted' });
    const stopAsking = environment.clock.every(requestIntervalMs, ask);
    const release = await environment.lock(this.#name, waitMs).finally(stopAsking);
    const resume = (): void => {
      release?.();
      void this.#requestShare();
    };
    if (release === null) resume();
    return release && resume;
  }

  async #requestShare(): Promise<void> {
    const { environment } = this.#context;
    this.#share.abort();
    if (this.#context.signal.aborted) return;
    this.#share = new AbortController();
    const { signal } = this.#share;
    let release = await environment.lock(this.#name, 0, 'shared');
    if (release === null && !signal.aborted) {
      this.#setPaused(true);
      release = await environment.lock(this.#name, signal, 'shared');
    }
    if (release === null || signal.aborted) return release?.();
    signal.addEventListener('abort', release);
    if (this.#isPaused) await this.#continue(signal);
  }

  async #continue(signal: AbortSignal): Promise<void> {
    const { group } = this.#context;
    await group.barrier({ timeoutMs: catchUpMs }).catch(() => undefined);
    if (!signal.aborted && group.status().stopped === null) this.#setPaused(false);
  }

  #setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#context.changed();
  }
}
