/** Copies the change feed of one group into its table, until `onOpen` ends. */
import { RaftError, type RaftErrorCode } from '../../src/errors.ts';
import type { ChangeFeeds } from '../../src/server/backend/feed/change-feeds.ts';
import type { Resync } from '../../src/server/backend/feed/feed-options.ts';
import { idOf, idsIn, machineOf, type State } from './application.ts';
import type { MirrorTable } from './model/mirror-table.ts';
import type { Site } from './site.ts';
import type { Stage } from './stage.ts';
import type { SimProcess } from '../../toolkit/world/scheduler.ts';

const retryMs = 500;
/**
 * The errors that last until a page or an operator acts. The feed of another group of the namespace continues
 * meanwhile.
 */
const lasting: readonly RaftErrorCode[] = ['NO_SUCH_GROUP', 'STORAGE_LOST', 'QUOTA_EXCEEDED'];
/** The errors of a fault or a deployment, after which the server calls `onOpen` again. */
const passing: readonly RaftErrorCode[] = ['STORAGE_FAILED', 'UPGRADE_REQUIRED'];

class CursorConflict extends Error {}

export class FeedWorker {
  readonly #stage: Stage;
  readonly #site: Site;
  readonly #table: MirrorTable;
  readonly #process: SimProcess;

  constructor(stage: Stage, site: Site, table: MirrorTable, process: SimProcess) {
    this.#stage = stage;
    this.#site = site;
    this.#table = table;
    this.#process = process;
  }

  async run(feeds: Pick<ChangeFeeds, 'changes'>, signal: AbortSignal): Promise<void> {
    const { report } = this.#stage;
    let logged = '';
    while (!signal.aborted) {
      try {
        await this.#follow(feeds, signal);
      } catch (error) {
        if (error instanceof CursorConflict) continue;
        const code = error instanceof RaftError ? error.code : null;
        if (code === 'ABORTED' || code === 'CLOSED') return;
        const line = `the change feed of ${this.#site.name} fails with ${code}: ${String(error)}`;
        if (code !== null && passing.includes(code)) throw error;
        if (code === null || !lasting.includes(code)) report.fail('crash', line);
        else if (line !== logged) report.tell((logged = line));
      }
      await this.#process.pause(retryMs);
    }
  }

  async #follow(feeds: Pick<ChangeFeeds, 'changes'>, signal: AbortSignal): Promise<void> {
    const table = this.#table;
    const { id, plan, deployed } = this.#site;
    if (id === null) return;
    const lockedForMs = Math.max(0, this.#site.cursorLockedUntil - this.#stage.scheduler.now);
    const changes = feeds.changes({
      ...{ name: plan.serverName, id, feed: 'sql', signal },
      machine: machineOf(plan, { version: deployed, fault: null }, this.#stage.report),
      after: await this.#query(() => table.cursor, lockedForMs),
      resync: (resync) => this.#commit(() => table.replace(resync, idsIn(resync.state), this.#isExplained(resync))),
    });
    for await (const change of changes) {
      const write = idOf(change.command);
      await this.#commit(() => (change.isDue === true ? table.markFired(change, write) : table.insert(change, write)));
    }
  }

  /**
   * Only a rollback discards a cursor. The log after a cursor is retained, unless the feed lags beyond its limit or is
   * not registered yet, or the server itself has missed entries and needs a snapshot from a browser.
   */
  #isExplained({ reason, previous }: Resync<State>): boolean {
    const { server, plan } = this.#stage;
    const { ledger, bytes, wasLedByBrowser, mayPageLead } = this.#site;
    if (ledger.rollbacks > 0) return true;
    // The operator may have raised the limit since the feed was dropped.
    const mayHaveMissedEntries =
      (mayPageLead && wasLedByBrowser) || server.isNearLimit(bytes, plan.server.maxGroupBytes);
    return (
      reason === 'COMPACTED' && (previous === null || plan.server.maxFeedBytes !== undefined || mayHaveMissedEntries)
    );
  }

  async #commit(transaction: () => boolean): Promise<void> {
    // The periodic sample misses a page that leads only briefly after the feed's first change.
    const pages = this.#stage.pagesOf(this.#site);
    this.#site.wasLedByBrowser ||=
      this.#table.cursor !== null && pages.some(({ group }) => group?.status().member.role === 'leader');
    const lockedForMs = Math.max(0, this.#site.tableStalledUntil - this.#stage.scheduler.now);
    if (!(await this.#query(transaction, lockedForMs))) throw new CursorConflict();
  }

  /** Runs a statement in the database. One that was sent takes effect even if the process ends before the answer. */
  #query<Result>(statement: () => Result, waitMs = 0): Promise<Result> {
    const { scheduler, dice } = this.#stage;
    const delayMs = waitMs + dice.duration(1, 100);
    return new Promise((resolve) => {
      scheduler.director.after(delayMs, () => {
        const result = statement();
        this.#process.after(dice.duration(1, 100), () => resolve(result));
      });
    });
  }
}
