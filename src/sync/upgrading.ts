/** Upgrades a tracked group to this page's rules, unless the group is another site's, and says whom that waits for. */
import { Backoff } from '../retry.ts';
import type { Part, SyncContext } from './context.ts';
import type { SyncNotice } from './types.ts';
import { copyState } from './ways-out.ts';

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
    const hasRole = pendingUpgrade?.owners === null && !pendingUpgrade.awaitsCreator;
    const isAllowed = hasRole && !group.control.replica().isReadOnly && host.isOwnSite();
    if (isWanted && isAllowed) this.#attempt ??= this.#startAttempt();
    else this.#endAttempt();
  }

  notices(): SyncNotice[] {
    const { group, host, texts } = this.#context;
    const { pendingUpgrade } = group.versions;
    if (pendingUpgrade === null) return this.#isUnstarted ? [this.#withoutCreator(texts.unstarted)] : [];
    if (host.isOwnSite() && pendingUpgrade.awaitsCreator) return [this.#withoutCreator(texts.needsCreator)];
    const text = host.isOwnSite() ? texts.upgrade(pendingUpgrade) : texts.otherSite;
    return [{ id: 'upgrade', kind: 'update', text, actions: [] }];
  }

  /** Whether all commands wait for the creator, as in a group that was empty when it gained `may`. */
  get #isUnstarted(): boolean {
    const { group } = this.#context;
    const { member } = group.control.replica();
    // A newcomer to a group with roles has no table either, until it has caught up.
    return member.policy.signing.roles.awaitsCreator && group.status().phase === 'running' && !member.halted;
  }

  /** Nobody can tell whether the creator will return, so the copy is offered at once. */
  #withoutCreator(text: string): SyncNotice {
    const context = this.#context;
    const { group, texts, options, environment } = context;
    const copy = options.copy && context.action(texts.copyWithoutCreator, () => copyState(context));
    const startNew = environment.outlets?.newGroup(group.id);
    const action = copy ?? (startNew && context.action(texts.startNew, startNew));
    return { id: 'creator', kind: 'update', text, actions: action ? [action] : [] };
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
