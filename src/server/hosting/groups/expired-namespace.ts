/**
 * A backend's namespace after its group has expired. A browser can bring that group back (O2), and `open` can create a
 * successor (O3). Registration, sign-in and `open` decide between the two here.
 */
import type { AccessTable } from '../../../features/access-control/table/access-table.ts';
import type { GroupId } from '../../../ids.ts';
import { CarriedRights } from '../recovery/carried-rights.ts';
import type { FormerGroup } from '../catalog/former-groups.ts';
import { deleteUnusedSuccessor, type DeletionDeps } from './group-deletion.ts';

/** How long a connecting page gets to register its group. It first waits up to 10 s for the server's member. */
const registrationMs = 20_000;

/**
 * The index determines whether there is an expired group. This class adds only two timers, which are not stored. With
 * an expired group, the namespace is in one of three states:
 *
 * - Vacant: it has no group, and `open` may create a successor.
 * - Returning (`isReturning`): a writer has announced the expired group, a page has recently entered its topic, or the
 *   arrival queue may be holding such a page back. No successor may be created. The first two reasons each last for at
 *   most `registrationMs`.
 * - Succeeded: `open` has created a new group. `prepareReturn` deletes it if it is still unused. Otherwise the expired
 *   group is refused, and `reportReplaced` tells the operator.
 *
 * Invariants:
 *
 * - Only the last expired group that was not deleted can return, because earlier ones have outdated permissions (O2).
 * - A successor that has been used is never deleted for the expired group (O3).
 */
export class ExpiredNamespace {
  readonly #deps: DeletionDeps;
  /** Until when a writer that has the expired group is expected to register it. */
  #expectedUntil = Number.NEGATIVE_INFINITY;
  /** Since when `isReturning` has seen pages in the expired group's topic. */
  #visitedSince: number | null = null;

  constructor(deps: DeletionDeps) {
    this.#deps = deps;
  }

  /** The group that has expired last, unless it has returned. Earlier ones have outdated permissions. */
  get group(): FormerGroup | null {
    const { index } = this.#deps;
    const last = index.former.all.findLast(({ id }) => !index.tombstones.has(id));
    return last === undefined || index.backendGroups.includes(last.id) ? null : last;
  }

  /** Returns the permissions with which `group` has expired; null without access control. */
  async table(): Promise<AccessTable | null> {
    const { group } = this;
    const checkpoint = group && (await this.#deps.index.checkpoint(group.id));
    return checkpoint?.table ? new CarriedRights(checkpoint.table) : null;
  }

  /**
   * Returns whether a browser is bringing `group` back, so that no successor may be created. The wait for an unknown
   * page is limited, because it may belong to a reader or a removed user.
   */
  isReturning(): boolean {
    const { clock, topics, connections } = this.#deps;
    const { group } = this;
    const now = clock.now();
    const isVisited = topics.clients(group?.topic ?? '') > 0;
    this.#visitedSince = isVisited ? (this.#visitedSince ?? now) : null;
    if (this.#visitedSince !== null && now - this.#visitedSince < registrationMs) return true;
    return group !== null && (now < this.#expectedUntil || connections.areDelayed);
  }

  /**
   * Frees the namespace for a writer that has `group`. Returns false if the namespace has another group that is in use.
   */
  async prepareReturn(): Promise<boolean> {
    const deps = this.#deps;
    const { index, clock } = deps;
    this.#expectedUntil = clock.now() + registrationMs;
    if (index.backendGroup !== null) await deleteUnusedSuccessor(deps, index.backendGroup);
    return !index.hasBackendGroup;
  }

  /** Ends the wait for a registration. */
  returned(): void {
    this.#expectedUntil = Number.NEGATIVE_INFINITY;
    this.#visitedSince = null;
  }

  /**
   * Logs that a browser has a group which this namespace has lost. A page can claim any id, so only a known one is
   * logged.
   */
  reportReplaced(group: GroupId): void {
    const { index, settings } = this.#deps;
    const remedy =
      'To continue with that copy, delete the later group by its id, and open the earlier one in that browser';
    const advice = index.former.has(group)
      ? `a browser has the expired group ${group}, but the namespace has restarted empty. ${remedy}`
      : 'a browser has an earlier group of this namespace, of which this server has no record. Export it in that browser';
    settings.logProblem('replaced group', advice);
  }
}
