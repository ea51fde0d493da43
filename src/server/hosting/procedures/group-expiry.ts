/** `flotilla serve --forget-after`: deletes the groups that no page has visited within the given time. */
import { deleteExpiredGroup } from '../groups/group-deletion.ts';
import { type IndexEntry, isIncomplete } from '../catalog/group-index.ts';
import type { ServerDeps } from '../groups/server-deps.ts';
import { messageOf } from '../catalog/server-settings.ts';

/** Returns the interval between two checks for expired groups. */
export const expiryCheckMs = (afterMs: number): number => Math.min(3_600_000, afterMs);

/** Returns whether a group has been unused for `afterMs`. A group whose restore is unfinished never expires. */
export const isExpired = (entry: IndexEntry | null, wallTime: number, afterMs: number): boolean =>
  entry !== null && entry.usedAt !== null && wallTime - entry.usedAt >= afterMs && !isIncomplete(entry);

export class GroupExpiry {
  readonly #deps: ServerDeps;
  readonly #afterMs: number;
  readonly #stopTimer: () => void;
  #sweeping: Promise<void> | null = null;
  #isStopped = false;

  /** Starts to delete expired groups periodically. */
  constructor(deps: ServerDeps, afterMs: number) {
    this.#deps = deps;
    this.#afterMs = afterMs;
    this.#stopTimer = deps.clock.every(expiryCheckMs(afterMs), () => void this.sweep());
  }

  /** Deletes the expired groups now, or waits for the sweep that is running. Logs its failures. */
  sweep(): Promise<void> {
    return (this.#sweeping ??= this.#sweep()
      .catch((error: unknown) => this.#deps.settings.logProblem('data', messageOf(error)))
      .finally(() => (this.#sweeping = null)));
  }

  async #sweep(): Promise<void> {
    const { clock, index, groups, settings } = this.#deps;
    const isDue = (entry: IndexEntry | null): boolean => isExpired(entry, clock.wallTime(), this.#afterMs);
    for (const [group, listed] of await index.all()) {
      // The group may have been visited since the list was read.
      if (!isDue(listed) || !isDue(await index.entry(group)) || groups.isInUse(group) || this.#isStopped) continue;
      await groups
        .whileUnloaded(group, () => deleteExpiredGroup(this.#deps, group))
        .catch((error: unknown) => {
          settings.logProblem(`group ${group}`, `it has expired, but cannot be deleted: ${messageOf(error)}`);
        });
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopTimer();
  }
}
