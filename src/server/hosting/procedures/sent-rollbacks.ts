/**
 * Rolls a group back to a store that `flotilla rollback` has sent. `recovery.ts` does the work, as for a server's own
 * file. A hosting Worker has no files, so the command saves the previous state, and names it in the request.
 */
import { invalid } from '../../../arguments.ts';
import { configurationIn, isVoter } from '../../../core/configuration.ts';
import type { Backup } from '../../../features/recovery/new-generation.ts';
import { rightsRecoveryId } from '../../../identity/rights-recovery.ts';
import type { GroupId } from '../../../ids.ts';
import { markOfLog, type RollbackOutcome, type RollbackRequest } from '../backup/site-transfer.ts';
import { isIncomplete } from '../catalog/group-index.ts';
import type { ServerDeps } from '../groups/server-deps.ts';
import { readStore } from '../recovery/store-replay.ts';
import { reopenNote, startGeneration } from './recovery.ts';
import { openSentStore } from './site-restore.ts';

/** How long a paused group waits for the command to save it again, and to repeat its request. */
const pauseMs = 60_000;

type Unlock = () => void;

const repeated: RollbackOutcome = { outcome: 'rolled-back', notes: [reopenNote] };

/**
 * A group is locked, and so unloaded, during a request. If its log has changed since it was saved, the group is then
 * paused: it stays locked until the next request, or for `pauseMs`. A group in constant use could otherwise never be
 * rolled back. A pause is only in memory, and no invariant depends on it.
 *
 * Invariants:
 *
 * - A log is replaced only if it is the one that the command has saved.
 * - A request takes effect at most once: its id becomes that of the recovery, in the write that replaces the log.
 * - The server's copy has the group's current permissions, or the request is refused.
 */
export class SentRollbacks {
  readonly #deps: ServerDeps;
  readonly #paused = new Map<GroupId, { readonly unlock: Unlock; readonly cancelTimer: () => void }>();
  #isClosed = false;

  constructor(deps: ServerDeps) {
    this.#deps = deps;
  }

  /** @throws RaftError INVALID_ARGUMENT, which changes nothing, and the errors of `startGeneration` */
  async rollBack(group: GroupId, request: RollbackRequest): Promise<RollbackOutcome> {
    // These checks come first, because the lock interrupts the group's pages.
    if (await this.#isDone(group, request)) return repeated;
    const record = await this.#deps.database.group(group);
    if (record === null) throw invalid(`the Worker has no group ${group}`);
    const backup = await openSentStore(group, record.access, request.store);
    if (configurationIn(backup.state).voters.length === 0) throw invalid('the file has no data of the group');

    const unlock = this.#endPause(group) ?? (await this.#lock(group));
    const result = await this.#whileLocked(group, request, backup).catch((error: unknown) => {
      unlock();
      throw error;
    });
    if (result.outcome === 'changed' && !this.#isClosed) this.#pause(group, unlock);
    else unlock();
    return result;
  }

  async #whileLocked(group: GroupId, request: RollbackRequest, backup: Backup): Promise<RollbackOutcome> {
    const { index, clock } = this.#deps;
    // A repeated request may have waited for the lock of the original.
    if (await this.#isDone(group, request)) return repeated;
    if ((await this.#markOfCurrentLog(group)) !== request.saved) return { outcome: 'changed' };
    // `flotilla backup` skips a group whose `usedAt` is unchanged. After a crash, the next start replaces the null.
    await index.update(group, { usedAt: null });
    try {
      const notes = await startGeneration(this.#deps, group, { backup, recoveryId: request.id });
      return { outcome: 'rolled-back', notes: [...notes, reopenNote] };
    } finally {
      await index.update(group, { usedAt: Math.floor(clock.wallTime()) });
    }
  }

  async #isDone(group: GroupId, request: RollbackRequest): Promise<boolean> {
    const generation = (await this.#deps.database.group(group))?.generation ?? [];
    return generation.some(({ id }) => id === request.id || id === rightsRecoveryId(request.id));
  }

  /** @throws RaftError INVALID_ARGUMENT if browsers may have commands or removals that the server's copy lacks */
  async #markOfCurrentLog(group: GroupId): Promise<string> {
    const { database, index } = this.#deps;
    const entry = await index.entry(group);
    const record = await database.group(group);
    if (entry === null || record === null) throw invalid(`the Worker has no group ${group}`);
    if (entry.handedOverBytes !== undefined) {
      throw invalid('the group is too large for the Worker: raise maxGroupBytes, and open it in a browser first');
    }
    const log = await readStore(database, record);
    const isOutdated = isIncomplete(entry) || record.isCopy === true;
    if (log === null || isOutdated || !isVoter(configurationIn(log.state), record.member)) {
      throw invalid("the Worker's copy may be outdated: first open the group in a browser, until it is hosted again");
    }
    return markOfLog(record, log);
  }

  #lock(group: GroupId): Promise<Unlock> {
    return new Promise((locked, failed) => {
      this.#deps.groups.whileUnloaded(group, () => new Promise<void>((unlock) => locked(unlock))).catch(failed);
    });
  }

  #pause(group: GroupId, unlock: Unlock): void {
    const cancelTimer = this.#deps.clock.after(pauseMs, () => this.#endPause(group)?.());
    this.#paused.set(group, { unlock, cancelTimer });
  }

  /** Passes the lock of a paused group to the caller. */
  #endPause(group: GroupId): Unlock | undefined {
    const pause = this.#paused.get(group);
    this.#paused.delete(group);
    pause?.cancelTimer();
    return pause?.unlock;
  }

  /** Ends all pauses, for which a closing server would otherwise wait. */
  close(): void {
    this.#isClosed = true;
    for (const group of this.#paused.keys()) this.#endPause(group)?.();
  }
}
