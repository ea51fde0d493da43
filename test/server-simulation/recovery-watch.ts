/** Notices when the server continues a group after a loss, and tells the model which disks it could reach then. */
import type { LogOnlyGroup } from '../../src/server/hosting/groups/leadership.ts';
import type { MemoryTables } from '../../src/storage/memory-records.ts';
import type { Browser } from './browser.ts';
import type { Disks } from './model/losses.ts';
import { copiedWithinMs, type Page, type PageContext } from './page.ts';
import type { Site } from './site.ts';
import { diskOf, mergedWritesOf, recoveriesOf, writesInLogOf, writesOf, writesOn } from './stored-writes.ts';

const lookMs = 100;
/** A page is connecting once its socket has been open for this long: a few round trips, to name its group. */
const noticedWithinMs = 1000;

/** The `Stage`. */
interface WatchContext extends PageContext {
  pagesOf(site: Site): readonly Page[];
}

export class RecoveryWatch {
  readonly #stage: WatchContext;
  readonly #site: Site;
  /** The pages that were connected when the server lost its data. They reconnect unless there is another fault. */
  #returning: { readonly pages: readonly Page[]; readonly since: number; readonly faults: number } | null = null;
  /** The reachable disks at the last look before a resumption. */
  #disks = new Map<Page, MemoryTables>();
  #onServer: ReadonlySet<number> = new Set();
  #inServerLog: readonly number[] = [];
  /** Since when the server has led the generation that a browser has started. */
  #followedSince = Infinity;
  /** The disks at each rollback of the store since the last resumption, before the server could overwrite them. */
  #atRollbacks: ReadonlyMap<Browser, MemoryTables>[] = [];

  constructor(stage: WatchContext, site: Site) {
    this.#stage = stage;
    this.#site = site;
    stage.scheduler.director.every(lookMs, () => void this.#look());
  }

  /** Call just before the server loses data. */
  expect(fault: 'lost' | 'rolled back'): void {
    const { scheduler, server } = this.#stage;
    const pages = this.#stage.pagesOf(this.#site).filter((page) => page.isHosted && this.#isConnected(page));
    this.#returning = { pages, since: scheduler.now, faults: server.faults };
    this.#onServer = new Set();
    this.#disks = this.#disksOf(pages);
    this.#site.losses.recovery = null;
    this.#site.losses.reruns.excuseUndelivered();
    const { id, visitors } = this.#site;
    if (fault === 'lost' || id === null) return;
    this.#atRollbacks.push(new Map([...visitors.keys()].map((browser) => [browser, diskOf(browser, id)])));
  }

  #isConnected(page: Page): boolean {
    const { scheduler, server } = this.#stage;
    const since = Math.max(page.browser.connectedSince(page.process), page.undisturbedSince, server.healthySince);
    return since + noticedWithinMs <= scheduler.now;
  }

  #isReturning(page: Page): boolean {
    const { pages = [], since = 0, faults } = this.#returning ?? {};
    const isUndisturbed = page.undisturbedSince <= since && faults === this.#stage.server.faults;
    return pages.includes(page) && isUndisturbed;
  }

  #disksOf(pages: readonly Page[]): Map<Page, MemoryTables> {
    const { id } = this.#site;
    if (id === null) return new Map();
    return new Map(pages.filter(({ isWriter }) => isWriter).map((page) => [page, diskOf(page.browser, id)]));
  }

  /** Returns the pages of the browsers in which every tab is reachable, because any of them may own the store. */
  #reachable(): readonly Page[] {
    const pages = this.#stage.pagesOf(this.#site);
    const absent = pages.filter((page) => !this.#isConnected(page) && !this.#isReturning(page));
    return pages.filter(({ browser }) => !absent.some((page) => page.browser === browser));
  }

  get #hosted(): LogOnlyGroup | null {
    const hosted = this.#stage.server.groups.find(({ id }) => id === this.#site.id);
    const member = hosted?.control.replica().member;
    return hosted !== undefined && member?.stopped === null && !member.components.applier.isStarting ? hosted : null;
  }

  async #look(): Promise<void> {
    const { ledger, losses, recoveries } = this.#site;
    if (!ledger.needsMarker) return;
    const hosted = this.#hosted;
    const reachable = this.#reachable();
    if (hosted === null) {
      this.#disks = new Map([...this.#disks].filter(([page]) => reachable.includes(page)));
      return;
    }
    const recovery = recoveriesOf(hosted).at(-1);
    if (recovery === undefined || recoveries.has(recovery)) {
      this.#disks = this.#disksOf(reachable);
      this.#onServer = writesOf(hosted, losses.receipts);
      this.#inServerLog = writesInLogOf(hosted);
      this.#followBrowser(recovery === losses.recovery && hosted.control.replica().member.role === 'leader');
    } else if (hosted.control.replica().member.role === 'leader') {
      recoveries.add(recovery);
      for (const write of mergedWritesOf(hosted)) {
        this.#stage.report.count('write run again by a merge');
        losses.reruns.all.push({ ...write, author: ledger.authorOf(write.id) });
      }
      await this.#resume(writesOf(hosted, losses.receipts), recovery);
    }
  }

  #followBrowser(isLeading: boolean): void {
    const { scheduler, server } = this.#stage;
    this.#followedSince = isLeading ? Math.min(this.#followedSince, scheduler.now) : Infinity;
    const since = Math.max(this.#followedSince, server.healthySince);
    if (since + copiedWithinMs <= scheduler.now) this.#site.hasUnseenRecovery = false;
  }

  /** Judges the state in which the group has settled with all browsers online. */
  async settle(ids: readonly number[]): Promise<void> {
    const site = this.#site;
    await this.#look();
    if (this.#atRollbacks.length > 0) {
      this.#disks = this.#disksOf(this.#stage.pagesOf(site));
      await this.#resume(new Set(ids), null);
    }
    site.losses.checkSettled(ids);
    site.isRollbackIntended = false;
    site.hasUnseenRecovery = false;
    this.#onServer = new Set();
    this.#disks.clear();
  }

  async #readDisks(): Promise<Disks> {
    const disks = new Map([['the server', this.#onServer]]);
    for (const [{ browser }, latest] of this.#disks) {
      const earlier = this.#atRollbacks.flatMap((each) => each.get(browser) ?? []);
      const contents = await Promise.all([latest, ...earlier].map(writesOn));
      disks.set(browser.name, new Set(contents.flatMap(({ logged, compacted }) => [...logged, ...compacted])));
    }
    return disks;
  }

  /** Returns the writes that a reachable disk has only in its snapshot; all of them after an upgrade. */
  async #unrepeatable(): Promise<ReadonlySet<number>> {
    const { deployed, ledger } = this.#site;
    if (deployed === 2) return new Set(Array.from({ length: ledger.proposals }, (_, i) => i + 1));
    const contents = await Promise.all([...this.#disks.values()].map(writesOn));
    const onServer = [...this.#onServer].filter((id) => !this.#inServerLog.includes(id));
    return new Set([...onServer, ...contents.flatMap(({ compacted }) => compacted)]);
  }

  async #resume(kept: ReadonlySet<number>, recovery: string | null): Promise<void> {
    const site = this.#site;
    const { report } = this.#stage;
    const isDeliberate = recovery !== null && site.isRollbackIntended;
    const reachable: Disks = isDeliberate ? new Map() : await this.#readDisks();
    const how = recovery === null ? 'has not noticed the rollback of' : 'leads a new generation of';
    report.tell(`the server ${how} ${site.name}; disks that count: ${[...reachable.keys()].join(', ')}`);
    if (reachable.size > 1) report.count('resumption with a reachable browser');
    site.losses.resume({
      recovery,
      kept,
      reachable,
      ...(recovery !== null && this.#atRollbacks.length > 0 && { unrepeatable: await this.#unrepeatable() }),
      excuse: isDeliberate ? 'deliberate rollback' : 'no reachable disk',
    });
    site.losses.expectInLog([...this.#onServer].filter((id) => !kept.has(id)));
    site.isRollbackIntended = site.isRestoring;
    this.#atRollbacks = [];
    this.#returning = null;
    this.#onServer = kept;
  }
}
