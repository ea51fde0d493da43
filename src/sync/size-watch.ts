/** Warns before a hosted group reaches its server's size limit, beyond which the server stops saving it. */
import type { Part, SyncContext } from './context.ts';
import type { SyncNotice } from './types.ts';

const warnFromPercent = 80;
/** Measuring encodes the whole state, so it waits for a pause in the changes, but not indefinitely. */
const pauseMs = 500;
const longestWaitMs = 10_000;

export class SizeWatch implements Part {
  readonly #context: SyncContext;
  /** The applied index that is measured or about to be. Null without a connection, which the limit comes from. */
  #index: number | null = null;
  #wait: { readonly since: number; readonly cancel: () => void } | null = null;
  #percent = 0;

  constructor(context: SyncContext) {
    this.#context = context;
    context.signal.addEventListener('abort', () => this.#wait?.cancel());
  }

  reconcile(): void {
    const { group, host, environment } = this.#context;
    const { clock } = environment;
    const { server, signaling } = group.status();
    const index = server !== undefined && signaling === 'connected' ? host.appliedIndex() : null;
    if (index === this.#index) return;
    this.#index = index;
    const since = this.#wait?.since ?? clock.now();
    if (index === null || clock.now() - since > longestWaitMs) return;
    this.#wait?.cancel();
    this.#wait = { since, cancel: clock.after(pauseMs, () => this.#measure()) };
  }

  notices(): SyncNotice[] {
    if (this.#percent < warnFromPercent) return [];
    return [{ id: 'size', kind: 'size', text: this.#context.texts.size(this.#percent), actions: [] }];
  }

  #measure(): void {
    this.#wait = null;
    try {
      const { bytes, maxBytes } = this.#context.group.size();
      if (maxBytes !== null) this.#percent = Math.ceil((100 * bytes) / maxBytes);
    } catch {
      // This machine cannot be measured. The status still reports a server that refuses the group.
    }
    this.#context.changed();
  }
}
