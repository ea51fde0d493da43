/**
 * Stores the `name` of this tab's presence as its user's name, with at most one command in two seconds.
 *
 * A name that the application sets is proposed at once if that interval allows it, because a page that unloads cannot
 * rely on a write. Any other name waits for a timer, or until the group is about to stop. That includes a name which
 * differs because another device has renamed the user, so that the application has time to adopt the new one.
 */
import type { Clock } from '../../clock.ts';
import { RaftError, type RaftErrorCode } from '../../errors.ts';
import type { CallOptions } from '../../group/calls.ts';
import { nameIn } from '../../group/presence.ts';
import { type BrowserUser, hasReturnedByInvite } from '../../storage/storage.ts';
import type { Operation } from './table/operations.ts';

const intervalMs = 2000;

/** After any other failure, a second attempt would fail too. */
const transientCodes: readonly RaftErrorCode[] = ['BUSY', 'QUOTA_EXCEEDED', 'SESSION_FORGOTTEN', 'COPIED'];

export interface UserNameInit {
  readonly act: (operation: Operation, options: CallOptions) => Promise<unknown>;
  readonly clock: Pick<Clock, 'after' | 'now'>;
  /** Returns this tab's presence value. */
  readonly presenceValue: () => unknown;
  /** See `CommandSigning.user`. */
  readonly browserUser?: () => BrowserUser | undefined;
}

export class UserName {
  readonly #init: UserNameInit;
  readonly #stored: () => string | undefined;
  /** The last proposal. Its name is not proposed again, so that tabs with different names do not take turns. */
  #last: { readonly name: string; isPending: boolean } | null = null;
  /** The presence name, and the user that this browser was when it first had both. */
  #given: { readonly name: string | null; readonly by: BrowserUser } | undefined;
  #proposedAt = -Infinity;
  #cancelTimer: (() => void) | null = null;

  /** @param stored returns the user's name in the group; undefined while this browser has no user */
  constructor(init: UserNameInit, stored: () => string | undefined) {
    this.#init = init;
    this.#stored = stored;
  }

  /** The name that has yet to be proposed, if any. */
  get waiting(): string | null {
    const name = nameIn(this.#init.presenceValue());
    if (name === null || name === this.#last?.name || this.#isOfOtherUser(name)) return null;
    const stored = this.#stored();
    // A pending name is about to replace the stored one.
    return stored !== undefined && (name !== stored || this.isPending) ? name : null;
  }

  /** A name that the page has set for one user must not rename the next (P54). */
  #isOfOtherUser(name: string): boolean {
    const user = this.#init.browserUser?.();
    if (user === undefined || name !== this.#given?.name) return false;
    return user.id !== this.#given.by.id && !hasReturnedByInvite(this.#given.by, user);
  }

  #noteGiven(): void {
    const name = nameIn(this.#init.presenceValue());
    if (name === this.#given?.name) return;
    const by = this.#init.browserUser?.();
    this.#given = by && { name, by };
  }

  /** Whether this tab has proposed a name whose outcome is not known yet. */
  get isPending(): boolean {
    return this.#last?.isPending === true;
  }

  /** Called after the application has changed the name. */
  entered(): void {
    this.#noteGiven();
    if (this.#init.clock.now() >= this.#proposedAt + intervalMs) this.propose();
  }

  /** Called after each change of the group. */
  changed(): void {
    this.#noteGiven();
    if (this.#cancelTimer === null && this.waiting !== null)
      this.#cancelTimer = this.#init.clock.after(intervalMs, () => this.propose());
  }

  /** Proposes the waiting name now. */
  propose(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    const name = this.waiting;
    if (name === null) return;
    const proposal = { name, isPending: true };
    this.#last = proposal;
    this.#proposedAt = this.#init.clock.now();
    // Outside the outbox, a timeout would withdraw the name of a user who is offline.
    this.#init.act({ kind: 'name', name }, { timeoutMs: Infinity }).then(
      () => (proposal.isPending = false),
      (error: unknown) => {
        proposal.isPending = false;
        if (this.#last !== proposal || !(error instanceof RaftError) || !transientCodes.includes(error.code)) return;
        this.#last = null;
        this.changed();
      },
    );
  }
}
