/**
 * The application's users, and invariant 2 for them: the highest role that each account can have in one group. Like
 * `Rights`, it is an upper bound.
 */
import type { Acknowledgement } from './ledger.ts';
import { type ModelRole, Rights } from './rights.ts';

export type AccountRole = Exclude<ModelRole, 'none'>;

/** The ids that a group derives from a device never start with this. */
export const userPrefix = 'user|';

/** A call of `setRole`, `remove` or `readmit`. */
export interface AccountChange {
  /** Call when the change cannot take effect at any later time. */
  readonly settle: (now: number) => void;
  readonly acknowledge: (acknowledgement: Acknowledgement) => void;
}

interface User {
  /** What `authorize` returns. */
  role: AccountRole;
  hasChanged: boolean;
  /** Whether `authorize` or the backend has ever made the user a reader. */
  wasReader: boolean;
  /** When `role` was last changed, and what ends the grant of that change; null if there is none to confirm. */
  change: { readonly at: number; readonly settle: (now: number) => void } | null;
  /** The role of the last sign-in, if that is known. */
  confirmed: AccountRole | null;
  /** The removals that may be in effect, each with the time from which a readmission undoes it. */
  readonly removals: { settledAt: number; readmission: Acknowledgement | null }[];
}

export class Accounts {
  readonly #users = new Map<string, User>();
  readonly #roles = new Rights();
  /** Gives the role `none` to the users who are removed. */
  readonly #membership = new Rights();
  /** Whether the group may have rejected or discarded a writer's commands. */
  hasRestrictions = false;
  /** The results that `authorize` returns before the time `until` expire after `afterMs`. */
  expiry = { afterMs: 0, until: 0 };
  /** The users whom `authorize` refuses. */
  readonly refused: Set<string> = new Set();

  get users(): readonly string[] {
    return [...this.#users.keys()];
  }

  register(role: AccountRole): string {
    const user = `${userPrefix}${this.#users.size + 1}`;
    this.#users.set(user, {
      role,
      hasChanged: false,
      wasReader: role === 'reader',
      change: null,
      confirmed: null,
      removals: [],
    });
    // The first role from `authorize` never overrides a `setRole`.
    this.#roles.grant(user, role)(-1);
    this.#membership.grant(user, 'owner')(-1);
    return user;
  }

  #user(id: string): User {
    const user = this.#users.get(id);
    if (user === undefined) throw new Error(`there is no user ${id}`);
    return user;
  }

  authorizedRole(id: string): AccountRole {
    return this.#user(id).role;
  }

  /** `authorize` returns another role from now on. It takes effect at the user's next sign-in. */
  authorizeAs(id: string, role: AccountRole, now: number): void {
    const user = this.#user(id);
    if (user.change !== null) user.confirmed = null;
    user.role = role;
    user.hasChanged = true;
    user.wasReader ||= role === 'reader';
    user.change = { at: now, settle: this.#roles.grant(id, role) };
    this.hasRestrictions = true;
  }

  /** The server has confirmed a sign-in, for which `authorize` ran at `askedAt`. Returns whether it set the role. */
  signedIn(id: string, askedAt: number, acknowledgement: Acknowledgement): boolean {
    const user = this.#user(id);
    const { role, change, confirmed } = user;
    if (acknowledgement.mayBeLost || askedAt <= (change?.at ?? -1)) return false;
    user.confirmed = role;
    user.change = null;
    change?.settle(acknowledgement.at);
    if (change === null || confirmed === null || confirmed === role) return false;
    this.#roles.restrict({ browser: id, role, proposedAt: change.at, acknowledgement }, false);
    return true;
  }

  setRole(id: string, role: AccountRole, proposedAt: number): AccountChange {
    this.#user(id).wasReader ||= role === 'reader';
    this.hasRestrictions = true;
    return {
      settle: this.#roles.grant(id, role),
      acknowledge: (acknowledgement) => this.#roles.restrict({ browser: id, role, proposedAt, acknowledgement }, false),
    };
  }

  remove(id: string, proposedAt: number): AccountChange {
    const removal = { settledAt: Infinity, readmission: null };
    this.#user(id).removals.push(removal);
    this.hasRestrictions = true;
    return {
      settle: (now) => void (removal.settledAt = now),
      acknowledge: (acknowledgement) =>
        this.#membership.restrict({ browser: id, role: 'none', proposedAt, acknowledgement }, false),
    };
  }

  readmit(id: string, proposedAt: number): AccountChange {
    return {
      settle: this.#membership.grant(id, 'owner'),
      acknowledge: (acknowledgement) => {
        for (const removal of this.#user(id).removals) {
          if (removal.settledAt < proposedAt) removal.readmission = acknowledgement;
        }
      },
    };
  }

  /** Whether the user has had write access all the time. */
  hasAlwaysWritten(id: string): boolean {
    const { wasReader, removals } = this.#user(id);
    return !wasReader && removals.length === 0;
  }

  wasReadmittedSince(id: string, time: number): boolean {
    return this.#user(id).removals.some(({ readmission }) => readmission !== null && readmission.at >= time);
  }

  mayBeRemoved(id: string): boolean {
    return this.#user(id).removals.some(({ readmission }) => readmission?.mayBeLost !== false);
  }

  /** The highest role that the user can have had at any time since `asOf`. */
  ceiling(id: string, asOf: number): ModelRole {
    return this.#membership.ceiling(id, asOf) === 'none' ? 'none' : this.#roles.ceiling(id, asOf);
  }

  rollBack(survives: (acknowledgement: Acknowledgement) => boolean): void {
    this.#roles.rollBack(survives);
    this.#membership.rollBack(survives);
    for (const [id, user] of this.#users) {
      for (const { readmission } of user.removals) {
        if (readmission !== null && !survives(readmission)) readmission.mayBeLost = true;
      }
      user.confirmed = null;
      // The group may have forgotten the sign-in with a changed role, which then applies again.
      if (user.hasChanged) user.change = { at: user.change?.at ?? -1, settle: this.#roles.grant(id, user.role) };
    }
  }
}
