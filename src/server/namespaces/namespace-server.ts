/**
 * The server of one namespace, from its claim until its release. It tracks what uses the namespace, to tell when it is
 * idle.
 */
import { setMaxListeners } from 'node:events';
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import type { Logger } from '../../host/logger.ts';
import { openHostWith } from '../../node/node-host.ts';
import type { ArrivalQueue } from '../hosting/connections/arrival-queue.ts';
import type { GroupQuota } from '../hosting/procedures/group-registration.ts';
import type { LoadLimit } from '../hosting/groups/load-limit.ts';
import { laggingMs } from '../hosting/feeds/feed-backlog.ts';
import { ServerCore } from '../hosting/server-core.ts';
import type { ServerFiles } from '../hosting/catalog/server-files.ts';
import { messageOf, type ServerSettings } from '../hosting/catalog/server-settings.ts';
import { backupFolderOf } from './backup-layout.ts';
import { type DueMachines, DueWatch } from './due/due-watch.ts';
import { type WakeRecord, wakeRecordIn, type WakeTime } from './due/wake-time.ts';
import { OpenHook } from './open-hook.ts';
import { OutstandingWork } from './outstanding-work.ts';
import type { Claim } from './namespace-store.ts';
import { pathOfNamespace } from './namespaces.ts';
import { problemLog, type ServerLog } from './problem-log.ts';
import { loggerOfNamespace } from './server-logger.ts';
import type { Readiness } from '../hosting/groups/readiness.ts';

/** What all namespaces of a server share. */
export interface NamespaceServerInit {
  readonly clock: Clock;
  /** The clock of the members and their links. Default: the system's clock. */
  readonly hostClock?: Clock;
  readonly files: ServerFiles;
  readonly key: ServerKey;
  readonly quota: GroupQuota;
  readonly loadLimit: LoadLimit;
  readonly arrivals?: ArrivalQueue;
  /** Whether other processes can claim the namespaces too. */
  readonly isShared: boolean;
  /** Returns the server's URL, without a namespace or key. */
  readonly url: () => string;
  readonly settings: Omit<ServerSettings, 'logProblem'>;
  readonly log: ServerLog;
  /** Receives the events of the hosted groups. */
  readonly logger?: Logger | undefined;
  /** Runs while a namespace is in use and has a group. See `ServerOptions.onOpen`. */
  readonly onOpen?: ((name: string, signal: AbortSignal) => unknown) | undefined;
  /** Applies scheduled commands without a visitor. */
  readonly machines?: DueMachines | undefined;
  /** The server's backup folder from which new databases take their keys. Default: that of `settings`. */
  readonly restoreFrom?: string;
}

/** How long a namespace without groups stays open after its last use. It is short, because any page can open one. */
const closeEmptyAfterMs = 2000;
/** How long `abandon` waits for the last writes and backups before it releases the namespace. */
const abandonMs = 500;

const checkClaim = ({ database }: Claim): Promise<void> => database.connection.read(async (level) => level.check?.());

const wakeRecordOf = ({ alarm, database }: Claim): WakeRecord => alarm?.wakeRecord ?? wakeRecordIn(database);

/**
 * An open namespace is in one of three states, which `tick` and the getters derive:
 *
 * - In use: it has a hold, running work or a command that is due soon, or its last visit ended less than `closeAfterMs`
 *   ago. `onOpen` runs from `activate` on.
 * - Unused: `onOpen` is ended or postponed, and the groups unload.
 * - Idle (`isIdle`): it is unused, no group is loaded, and no `disconnect` is recent. The registry then closes it.
 *
 * It ends once, by `close`, `hibernate` or `abandon`. The next use gets a new object.
 *
 * Invariants:
 *
 * - Once the claim is lost or released, no change of the backup folder starts, because the next owner writes there too.
 * - The database is discarded only if it is empty and the claim is not lost.
 */
export class NamespaceServer {
  readonly name: string;
  readonly core: ServerCore;
  readonly work: OutstandingWork;
  /** Null without the option `machines`. */
  readonly due: DueWatch | null;
  readonly #claim: Claim;
  readonly #ending = new AbortController();
  readonly #clock: Clock;
  /** The connections and calls that use this namespace, each with the function that ends it. */
  readonly #holds = new Set<{ readonly end: () => void }>();
  /** The functions that end the connections which do not keep this namespace open. */
  readonly #passive = new Set<{ readonly end: () => void }>();
  readonly #hook: OpenHook | null;
  #usedAt = Number.NEGATIVE_INFINITY;
  #closingCore: Promise<void> | null = null;

  private constructor(
    name: string,
    core: ServerCore,
    claim: Claim,
    init: NamespaceServerInit,
    stored: WakeTime | null,
  ) {
    const { clock, onOpen, machines } = init;
    // Every running call listens to this signal.
    setMaxListeners(0, this.#ending.signal);
    this.name = name;
    this.core = core;
    this.#claim = claim;
    this.#clock = clock;
    const { index, settings } = core.deps;
    this.#hook =
      onOpen === undefined
        ? null
        : new OpenHook({
            clock,
            run: (signal) => onOpen(name, signal),
            hasGroup: () => index.size > 0,
            markActive: (isActive) => claim.markActive(isActive),
            failed: () => this.#endIfUnused(),
            logProblem: settings.logProblem,
          });
    this.work = new OutstandingWork({ clock, hook: this.#hook, backlog: core.feeds.backlog, alarm: claim.alarm });
    const watched = { name, stored, deps: core.deps, record: wakeRecordOf(claim), woken: () => this.activate() };
    this.due = machines === undefined ? null : new DueWatch({ machines, ...watched });
  }

  /** Opens the server of a claimed namespace. Releases the claim if that fails. */
  static async open(name: string, claim: Claim, init: NamespaceServerInit): Promise<NamespaceServer> {
    const { clock, key, quota, loadLimit, settings } = init;
    const { database, lost } = claim;
    const released = new AbortController();
    const files = fencedFiles(fencedFiles(init.files, lost), released.signal);
    const release: Claim['release'] = (how) => {
      released.abort(new RaftError('CLOSED', 'this process has released the namespace'));
      return claim.release(how);
    };
    const backups = settings.backups && {
      ...settings.backups,
      directory: backupFolderOf(settings.backups.directory, name),
    };
    const log = problemLog(init.log, name);
    const logger = init.logger && loggerOfNamespace(init.logger, name);
    // `NamespaceSweep` logs the namespaces that await a restore in one line.
    const logProblem: typeof log = (subject, problem) => {
      if (lost.aborted || released.signal.aborted) return;
      // A single failed operation must not replace a lasting problem, such as a full disk.
      if (subject === 'data' && problem !== null) log(subject, claim.database.problem ?? problem);
      else log(subject, subject === 'restore' && name !== '' ? null : problem);
    };
    try {
      const wakeTime = init.machines === undefined ? null : await wakeRecordOf(claim).read();
      const core = await ServerCore.open(
        {
          clock,
          files,
          key,
          quota,
          loadLimit,
          arrivals: init.arrivals,
          database,
          checkClaim: init.isShared ? () => checkClaim(claim) : undefined,
          openHost: (links) => openHostWith(database, { ...links, logger, clock: init.hostClock }),
          url: () => init.url() + pathOfNamespace(name),
        },
        { ...settings, name, backups, logProblem },
        init.restoreFrom === undefined ? undefined : backupFolderOf(init.restoreFrom, name),
      );
      const lent: Claim = { ...claim, release, markActive: (is) => claim.markActive(is) };
      return new NamespaceServer(name, core, lent, init, wakeTime);
    } catch (error) {
      await release('keep').catch(() => undefined);
      throw error;
    }
  }

  /** Aborted, with the reason, by `abandon`. */
  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  /** Rejects if another process has claimed the namespace. */
  checkClaim(): Promise<void> {
    return checkClaim(this.#claim);
  }

  /**
   * Keeps the namespace open until the returned function is called.
   * @param end disconnects the holder if the namespace closes first
   * @param isVisit whether the namespace stays open for `closeAfterMs` afterwards
   */
  hold(end: () => void = () => undefined, isVisit = true): () => void {
    const hold = { end };
    this.#holds.add(hold);
    return () => {
      if (this.#holds.delete(hold) && isVisit) this.#usedAt = this.#clock.now();
      this.#hook?.reconcile();
    };
  }

  /** Like `hold`, for a busy consumer of `onOpen`. It keeps the namespace open only until its work stalls. */
  holdForFeed(): () => void {
    const release = this.hold(undefined, this.#claim.alarm === undefined);
    const end = this.work.begin();
    return () => {
      end();
      release();
    };
  }

  /** Calls `end` when the namespace closes, without keeping it open. Returns a function that cancels the call. */
  whenClosed(end: () => void): () => void {
    const passive = { end };
    this.#passive.add(passive);
    return () => void this.#passive.delete(passive);
  }

  /** Starts `onOpen` and `due`, which run until the namespace is unused. Call it when a page or a backend connects. */
  activate(): void {
    // The previous owner may have ended with a backlog.
    if (this.#hook?.isActive === false) this.core.feeds.backlog.assumeBehind('unseen');
    this.#hook?.setActive(true);
    this.due?.watch();
  }

  /** Runs a restore or recovery. The feeds must then compare their cursors with the new logs, also after a crash. */
  async replaceLogs<Result>(change: (core: ServerCore) => Promise<Result>): Promise<Result> {
    const { deps, feeds } = this.core;
    if (deps.index.feeds.size > 0) await this.#claim.markActive(true);
    try {
      return await change(this.core);
    } finally {
      feeds.backlog.assumeBehind('all');
      if (deps.index.feeds.size > 0) {
        this.activate();
        await this.#claim.markActive(true);
      }
    }
  }

  /** Adds the problems of the feeds and of `onOpen` to those of the groups. */
  readiness(): Readiness {
    const readiness = this.core.readiness();
    const isFailing = this.#hook?.isFailing === true;
    const late = this.core.feeds.backlog.check().filter((feed) => feed.isLagging || (isFailing && !feed.isExternal));
    // A consumer outside `onOpen`, such as a nightly job, may lag by design.
    const isAlarm = this.#hook !== null && late.some(({ isExternal }) => !isExternal);
    return {
      ...readiness,
      status: readiness.status === 'ok' && isAlarm ? 'feed-behind' : readiness.status,
      problems: {
        ...readiness.problems,
        ...(late.length > 0 && { 'feed-behind': late.length }),
        ...(isFailing && { 'on-open-failed': 1 }),
      },
    };
  }

  /**
   * Runs `onOpen` while a feed is behind (H8), and ends it if the namespace is unused. The namespace then becomes idle.
   */
  tick(): void {
    this.due?.tick();
    const behind = this.work.behind();
    if (behind.length > 0 && this.#hook?.isPostponed !== true) this.activate();
    // A consumer that is working holds the namespace.
    if (this.#holds.size === 0 && behind.some(({ isLagging }) => isLagging)) this.#hook?.repeatAfter(laggingMs);
    this.#endIfUnused();
    if (this.due !== null && this.#isUnused) this.due.rest();
    this.#hook?.reconcile();
  }

  #endIfUnused(): void {
    if (this.#hook?.isActive === true && this.#isUnused) this.#endWork();
  }

  /** Ends `onOpen`, and leaves its unfinished work to the alarm (Z6). */
  #endWork(): void {
    const { groups, settings } = this.core.deps;
    const { alarm } = this.#claim;
    if (alarm === undefined || this.work.state() === 'none') {
      this.#hook?.setActive(false);
      return;
    }
    this.#hook?.postpone();
    alarm.postpone().catch((error: unknown) => settings.logProblem('data', messageOf(error)));
    groups.unloadUnvisited();
  }

  /** Whether nothing has used the namespace for `closeAfterMs`, and all its groups are unloaded. */
  get isIdle(): boolean {
    // G4: the next owner would not know of the `disconnect`.
    if (this.core.deps.connections.hasRecentDisconnects) return false;
    return this.#hook?.isActive !== true && this.core.groups.length === 0 && this.#isUnused;
  }

  get #isUnused(): boolean {
    const { index, settings } = this.core.deps;
    const afterMs = Math.min(settings.closeAfterMs, index.size === 0 ? closeEmptyAfterMs : Number.POSITIVE_INFINITY);
    return this.#clock.now() - this.usedAt >= afterMs && this.isHeldOnlyBy(0);
  }

  /** When the last visit ended or the work last advanced, on the monotonic clock. */
  get usedAt(): number {
    return Math.max(this.#usedAt, this.work.usedAt);
  }

  /**
   * Returns whether nothing but the caller's `holds` connections needs the namespace: no call, backend or running work.
   */
  isHeldOnlyBy(holds: number): boolean {
    if (this.#holds.size - this.work.busyCount > holds) return false;
    return this.work.state() !== 'running' && this.due?.isBusy !== true;
  }

  /** Ends `onOpen` and unloads the groups. Connections stay open, because a transfer of leadership needs them. */
  closeGroups(): Promise<void> {
    if (this.#closingCore !== null) return this.#closingCore;
    const unloaded = this.#hook?.close().then(() => this.core.close()) ?? this.core.close();
    return (this.#closingCore = this.due?.close(unloaded) ?? unloaded);
  }

  /**
   * Unloads the groups, ends the remaining connections, and releases the namespace. Deletes a database without data.
   */
  async close(): Promise<void> {
    await this.closeGroups();
    for (const { end } of [...this.#holds, ...this.#passive]) end();
    // A process that has `onOpen` delivers what this one leaves.
    if (this.#hook === null && this.work.behind().length > 0) await this.#claim.markActive(true).catch(() => undefined);
    const isEmpty = await this.core.deps.index.isEmpty().catch(() => false);
    await this.#claim.release(isEmpty && !this.#claim.lost.aborted ? 'discard' : 'keep');
  }

  /**
   * Closes an idle namespace whose pages have been disconnected. Its members stop at once and stay the leaders (Z3), so
   * that nothing is committed after the caller's last check. `onOpen` ends until the next visit or alarm.
   */
  async hibernate(): Promise<void> {
    this.due?.rest();
    for (const { end } of [...this.#passive]) end();
    this.#passive.clear();
    this.#endWork();
    const closed = Promise.all([this.#hook?.close(), this.core.close()]);
    this.core.deps.host.close();
    this.#closingCore = this.due?.close(closed) ?? closed.then(() => undefined);
    await this.close();
  }

  /**
   * Ends the namespace as a crash would, and releases it promptly, so that another process continues. The connections
   * are cut first, so that no page takes over the leadership. Does not wait for `onOpen` to return; `closeGroups` does.
   */
  async abandon(reason: unknown): Promise<void> {
    this.#ending.abort(reason);
    for (const { end } of [...this.#holds, ...this.#passive]) end();
    const returned = this.#hook?.close();
    const closing = this.core.close();
    const unloaded = this.due?.close(closing) ?? closing;
    this.#closingCore = Promise.resolve(returned);
    await new Promise<void>((resolve) => {
      const stopTimer = this.#clock.after(this.#claim.lost.aborted ? 0 : abandonMs, resolve);
      void Promise.allSettled([unloaded]).then(stopTimer).then(resolve);
    });
    this.core.deps.host.close();
    await this.#claim.release('keep');
  }
}

/**
 * Returns a view of `files` that rejects every change, with the signal's reason, once `ended` is aborted. A previous
 * owner of a namespace must not change its backup folder, which the next owner writes to as well.
 */
function fencedFiles(files: ServerFiles, ended: AbortSignal): ServerFiles {
  const fenced = (change: () => Promise<void>): Promise<void> =>
    ended.aborted ? Promise.reject(ended.reason as Error) : change();
  return {
    list: (folder) => files.list(folder),
    open: (path) => files.open(path),
    sync: (path) => files.sync(path),
    makeFolder: (path) => fenced(() => files.makeFolder(path)),
    write: (path, content) => fenced(() => files.write(path, content)),
    rename: (from, to) => fenced(() => files.rename(from, to)),
    remove: (path) => fenced(() => files.remove(path)),
  };
}
