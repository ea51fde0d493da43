/**
 * Tells every tab of a browser that the stored commands have replayed differently. Only the primary tab checks its
 * replay. It holds a lock while that differs, which the other tabs probe, so that a tab which opens later learns it
 * too.
 */
import type { Part, SyncContext } from './context.ts';

/** A probing tab releases the lock at once, so only the primary tab holds it for this long. */
const probeMs = 200;
const probeAgainMs = 2000;

export class ReplayWatch implements Part {
  readonly #context: SyncContext;
  readonly #lockName: string;
  #inOtherTab: 'unknown' | 'same' | 'differs' = 'unknown';
  #isAnnouncing = false;
  #cancelProbe: (() => void) | undefined;

  constructor(context: SyncContext) {
    const { group, environment, signal } = context;
    this.#context = context;
    this.#lockName = `flotilla.replay.${group.id}`;
    environment.listen((event) => {
      if (event.kind === 'resume' || (event.kind === 'broadcast' && event.group === group.id)) void this.#probe();
    }, signal);
    signal.addEventListener('abort', () => this.#cancelProbe?.());
    void this.#probe();
  }

  get isLoaded(): boolean {
    return this.#inOtherTab !== 'unknown';
  }

  get differs(): boolean {
    return this.#differsHere || this.#inOtherTab === 'differs';
  }

  get #differsHere(): boolean {
    return this.#context.group.status().member.replayDifference !== undefined;
  }

  reconcile(): void {
    if (this.#differsHere && !this.#isAnnouncing) void this.#announce();
  }

  async #announce(): Promise<void> {
    const { group, environment, signal } = this.#context;
    this.#isAnnouncing = true;
    const release = await environment.lock(this.#lockName, probeAgainMs);
    if (release === null || signal.aborted) {
      release?.();
      this.#isAnnouncing = false;
      return;
    }
    signal.addEventListener('abort', release);
    environment.broadcast(group.id);
  }

  async #probe(): Promise<void> {
    const { environment, host, signal } = this.#context;
    const release = host.isPrimary() ? undefined : await environment.lock(this.#lockName, probeMs);
    release?.();
    const isHeld = release === null;
    this.#inOtherTab = isHeld ? 'differs' : 'same';
    this.#cancelProbe?.();
    if (isHeld && !signal.aborted) this.#cancelProbe = environment.clock.after(probeAgainMs, () => void this.#probe());
    this.#context.changed();
  }
}
