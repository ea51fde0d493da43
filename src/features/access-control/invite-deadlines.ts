/**
 * Counts down the lifetime of each invite on this host: on the monotonic clock while the group is open, and on the wall
 * clock while it is closed. Only differences of one clock are used, so a clock that is off by a constant has no effect.
 *
 * The replicated rule (P9) compares `until` with the leader's clock, and would admit a newcomer again if that clock
 * were set back. A member checks this countdown before it proposes a join. The countdown only refuses; it never admits.
 */
import type { Clock } from '../../clock.ts';
import type { InviteId } from '../../ids.ts';
import type { Invite } from '../../group/users.ts';
import type { AccessTable } from './table/access-table.ts';
import type { GroupTimes } from '../../storage/group-times.ts';

const expired = Number.NEGATIVE_INFINITY;

export class InviteDeadlines {
  readonly #clock: Pick<Clock, 'now' | 'wallTime'>;
  /** The expiry time of each invite, by invite id, in milliseconds on the monotonic clock. */
  readonly #deadlines = new Map<string, number>();
  /** The invites that have a lifetime and have not expired. */
  #running: readonly Invite[] = [];
  #lastChecked: readonly [table: AccessTable, changes: number] | null = null;

  constructor(clock: Pick<Clock, 'now' | 'wallTime'>, stored: GroupTimes['inviteDeadlines']) {
    this.#clock = clock;
    const offset = clock.now() - clock.wallTime();
    for (const [id, wallTime] of stored) this.#deadlines.set(id, wallTime === 0 ? expired : wallTime + offset);
  }

  get stored(): GroupTimes['inviteDeadlines'] {
    const offset = this.#clock.wallTime() - this.#clock.now();
    return [...this.#deadlines].map(([id, deadline]) => [id, Math.max(0, Math.ceil(deadline + offset))]);
  }

  get isRunning(): boolean {
    return this.#running.length > 0;
  }

  hasExpired(invite: InviteId): boolean {
    return (this.#deadlines.get(invite) ?? Number.POSITIVE_INFINITY) <= this.#clock.now();
  }

  /**
   * Starts the countdown of new invites, and marks those that have expired.
   * @param time the current group time
   * @param isLeader whether this member is the leader, whose wall clock decides invite expiry (P9)
   * @returns whether `stored` has changed
   */
  update(table: AccessTable, time: number, isLeader: boolean): boolean {
    const isNew = this.#lastChecked?.[0] !== table || this.#lastChecked[1] !== table.changes;
    const hasStarted = isNew && this.#start(table, time);
    const date = Math.max(time, isLeader ? this.#clock.wallTime() : 0);
    const over = this.#running.filter(({ id, until }) => this.hasExpired(id) || (until !== null && until <= date));
    if (over.length === 0) return hasStarted;
    for (const { id } of over) this.#deadlines.set(id, expired);
    this.#running = this.#running.filter(({ id }) => this.#deadlines.get(id) !== expired);
    return true;
  }

  #start(table: AccessTable, time: number): boolean {
    this.#lastChecked = [table, table.changes];
    const timed = table.invites.filter(({ until }) => until !== null);
    const unknown = timed.filter(({ id }) => !this.#deadlines.has(id));
    for (const { id, until, by } of unknown) {
      // Estimate the current date from the leader's date at the creator's last command, normally the one that created
      // the invite.
      const creator = by === null ? null : table.user(by);
      const date = creator === null ? time : Math.max(time, creator.lastSeen + time - creator.seen);
      this.#deadlines.set(id, this.#clock.now() + (until ?? 0) - date);
    }
    this.#running = timed.filter(({ id }) => this.#deadlines.get(id) !== expired);
    // Drop only the oldest deadlines of unlisted invites: during log replay, the table does not list all invites yet.
    for (const id of [...this.#deadlines.keys()].slice(0, -maxDeadlines)) {
      if (table.invite(id as InviteId) === null) this.#deadlines.delete(id);
    }
    return unknown.length > 0;
  }
}

/** The number of newest deadlines that are retained even if the group no longer lists their invites. */
const maxDeadlines = 1000;
