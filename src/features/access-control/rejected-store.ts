/**
 * The stale store of a browser that has yielded, although one of the sides rejects or distrusts the other (P56). Until
 * it is replaced, a stale store normally decides whom the browser trusts. This one may have been written under a former
 * owner, so it has a say only about what happened before the split, and none about the hosts that its user is joining.
 */
import type { Index } from '../../core/types.ts';
import { generationOfLog } from '../../host/log-generation.ts';
import { forkOf, type Generation, relationOf, sharedLength } from '../../identity/group-generation.ts';
import { switchedYield } from '../../identity/pending-yield.ts';
import type { Rival } from '../../identity/rival.ts';
import type { HostId, InviteId } from '../../ids.ts';
import type { GroupRecord } from '../../storage/database.ts';
import type { AccessTable } from './table/access-table.ts';

export class RejectedStore {
  readonly #rivals: readonly Rival[];
  /** The last index that its log shares with the side to which the browser has yielded. */
  readonly #lastShared: Index;
  readonly #joined: readonly HostId[];

  private constructor(rivals: readonly Rival[], lastShared: Index, joined: readonly HostId[]) {
    this.#joined = joined;
    this.#rivals = rivals;
    this.#lastShared = lastShared;
  }

  /** Returns null if the record's store is not such a store. */
  static of(record: GroupRecord): RejectedStore | null {
    const { generation = [], rivals = [], isCopy } = record;
    const ofLog = generationOfLog(record);
    const givenUp = ofLog.slice(sharedLength(ofLog, generation));
    const rejecting = rivals.filter(({ rejected }) => givenUp.some(({ id }) => id === rejected));
    const pending = switchedYield(record);
    if (isCopy !== true) return null;
    if (pending?.keepsRestrictions === false && relationOf(pending.from, pending.to) !== 'same')
      return new RejectedStore(rejecting, forkOf(pending.from, pending.to).index, pending.hosts);
    // Release 1.0.0-rc.2 has stored only the rivals with a yield.
    const [first] = givenUp;
    return first !== undefined && rejecting.length > 0 ? new RejectedStore(rejecting, first.index, []) : null;
  }

  /** Returns whether following `host` would lead back to the rejected side. That is right once a rival is there too. */
  leadsBack(theirs: Generation, host: HostId | undefined): boolean {
    const isRejected = this.#rivals.some(({ rejected }) => theirs.some(({ id }) => id === rejected));
    return isRejected && !this.#rivals.some((rival) => rival.host === host);
  }

  /** Returns whether only the side that was given up has removed a browser, or demoted its user. */
  hasRestricted(table: AccessTable, browser: HostId): boolean {
    const author = table.authorOf(browser);
    const restrictedAt = table.removedAt(browser) ?? (author && table.user(author.id)?.demotedAt);
    return (restrictedAt ?? 0) > this.#lastShared || this.#joined.includes(browser);
  }

  /**
   * Returns whether an invite is one that this browser has only kept from joining the shared history. The others either
   * list the browser, or its user was removed or has left, and then going back must not make her a new user.
   */
  hasUsed(table: AccessTable, browser: HostId, invite: InviteId): boolean {
    const device = table.device(browser);
    if (device === null || device.since > this.#lastShared) return false;
    return table.invite(invite) !== null || table.user(device.user)?.cameBy === invite;
  }
}
