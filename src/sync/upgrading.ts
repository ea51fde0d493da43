/** Upgrades a tracked group to this page's rules, unless the group is another site's, and says whom that waits for. */
import { Backoff } from '../retry.ts';
import type { Part, SyncContext } from './context.ts';
import type { SyncNotice } from './types.ts';

/** The delay after a failed upgrade. It doubles, because every attempt adds a log entry. */
const firstRetryMs = 5000;
const longestRetryMs = 600_000;

export class Upgrading implements Part {
  readonly #context: SyncContext;
  readonly #backoff = new Backoff(firstRetryMs, longestRetryMs);
  readonly #warned = new Set<string>();
  /** Set while a call is pending, and during the delay after its failure. */
  #attempt: AbortController | null = null;

  constructor(context: SyncContext) {
    this.#context = context;
    context.signal.addEventListener('abort', () => this.#endAttempt());
  }

  reconcile(): void {
    const { group, host, options } = this.#context;
    const { pendingUpgrade } = group.versions;
    const isWanted = pendingUpgrade !== null && options.upgrade !== false;
    if (isWanted && !host.isOwnSite()) {
      this.#warnOnce(
        "its server or signaling is not this page's own, as in a preview. If it is, pass that address as `server` or " +
          '`signaling` when you open the group',
      );
    }
    // The user's role can change in either direction while the call waits.
    const isAllowed = pendingUpgrade?.owners === null && !group.control.replica().isReadOnly && host.isOwnSite();
    if (isWanted && isAllowed) this.#attempt ??= this.#startAttempt();
    else this.#endAttempt();
  }

  notices(): SyncNotice[] {
    const { group, host, texts } = this.#context;
    const { pendingUpgrade } = group.versions;
    if (pendingUpgrade === null) return [];
    const text = host.isOwnSite() ? texts.upgrade(pendingUpgrade) : texts.otherSite;
    return [{ id: 'upgrade', kind: 'update', text, actions: [] }];
  }

  #startAttempt(): AbortController {
    const { group, environment } = this.#context;
    const attempt = new AbortController();
    const { signal } = attempt;
    group.upgrade({ timeoutMs: Infinity, signal }).catch((error: unknown) => {
      const { stopped, member } = group.status();
      if (signal.aborted || stopped !== null) return;
      if (!member.halted) this.#warnOnce(String(error));
      const cancel = environment.clock.after(this.#backoff.next(), () => {
        this.#endAttempt();
        this.#context.changed();
      });
      signal.addEventListener('abort', cancel);
    });
    return attempt;
  }

  #endAttempt(): void {
    this.#attempt?.abort();
    this.#attempt = null;
  }

  #warnOnce(reason: string): void {
    if (this.#warned.has(reason)) return;
    this.#warned.add(reason);
    // oxlint-disable-next-line no-console -- the notice is worded for users, and only the developer can act
    console.warn(`flotilla: trackSync has not upgraded the group: ${reason}`);
  }
}
