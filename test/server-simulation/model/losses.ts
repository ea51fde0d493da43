/**
 * Invariant 1 across recoveries. An acknowledged write may be lost only if no reachable disk had it when the group
 * continued without it, or if someone has dropped it on purpose. Each loss must be reported by the write's id.
 */
import type { Report } from '../report.ts';
import { type EntryId, namesEntry } from './entry-id.ts';
import { isRerunReport, Reruns } from './reruns.ts';

/** An acknowledged write. */
export interface Receipt {
  readonly id: number;
  /** Who got the acknowledgement. */
  readonly author: string;
  /** The recoveries of the generation that acknowledged it. */
  readonly recoveries: readonly string[];
  /** Null if its outcome came with a snapshot. */
  readonly entry: EntryId | null;
}

/** The ids of the writes on each disk, by the name of its owner. */
export type Disks = ReadonlyMap<string, ReadonlySet<number>>;

export const excuses = ['no reachable disk', 'deliberate rollback', 'abandoned history', 'unmergeable fork'] as const;
export type Excuse = (typeof excuses)[number];

/** The moment from which the group continues with the data that it has. */
export interface Resumption {
  /** The recovery that starts a generation; null if a rolled-back server continues without one. */
  readonly recovery: string | null;
  readonly kept: ReadonlySet<number>;
  /** The disks whose writes it had to keep. */
  readonly reachable: Disks;
  /** Why it may drop the others. */
  readonly excuse: Excuse;
  /** The writes that cannot run again in another history, because they are compacted or of an earlier version. */
  readonly unrepeatable?: ReadonlySet<number>;
}

export class Losses {
  readonly receipts: Receipt[] = [];
  readonly reruns: Reruns = new Reruns();
  readonly #group: string;
  readonly #report: Report;
  readonly #excused = new Set<number>();
  /** The writes that were dropped although a reachable disk had them, each with the owner of that disk. */
  readonly #overlooked = new Map<number, string>();
  readonly #reported = new Set<number>();
  /** The writes of whose loss the server can know, from its own store or from a browser with write access. */
  readonly #knowable = new Set<number>();
  /** The last recovery, unless the server has lost it again. */
  recovery: string | null = null;

  constructor(group: string, report: Report) {
    this.#group = group;
    this.#report = report;
  }

  acknowledge(receipt: Receipt): void {
    this.receipts.push(receipt);
    // Browsers that have not met the server since its recovery can still have a quorum of their own.
    if (this.recovery !== null && !receipt.recoveries.includes(this.recovery))
      this.#excuse(receipt.id, 'abandoned history');
  }

  #excuse(id: number, excuse: Excuse): void {
    this.#excused.add(id);
    this.#report.tell(`write ${id} to ${this.#group} may be lost: ${excuse}`);
    this.#report.count(`write exempted: ${excuse}`);
  }

  /** Decides which writes a resumption may drop. */
  resume({ recovery, kept, reachable, excuse, unrepeatable }: Resumption): void {
    this.recovery = recovery ?? this.recovery;
    const earlier = this.receipts.filter(({ recoveries }) => recovery === null || !recoveries.includes(recovery));
    const dropped = earlier.filter(({ id }) => !kept.has(id) && !this.#excused.has(id) && !this.#overlooked.has(id));
    for (const { id } of dropped) {
      const holders = [...reachable].filter(([, ids]) => ids.has(id));
      const [holder] = holders[0] ?? [];
      // A known exception: continuing from such a disk would have dropped other writes that cannot run again.
      const isConflict = holders.every(([, ids]) =>
        [...kept].some((other) => unrepeatable?.has(other) === true && !ids.has(other)),
      );
      if (holder === undefined) this.#excuse(id, excuse);
      else if (isConflict && unrepeatable?.has(id) === true) this.#excuse(id, 'unmergeable fork');
      else this.#overlooked.set(id, holder);
    }
  }

  /** Checks the state in which the group has settled after its recoveries. The writes in it lose their excuses. */
  checkSettled(ids: readonly number[]): void {
    for (const { id, author } of this.receipts) {
      if (ids.includes(id)) {
        this.#excused.delete(id);
        this.#overlooked.delete(id);
        this.#knowable.delete(id);
      } else if (!this.#excused.has(id)) {
        const holder = this.#overlooked.get(id);
        const why = holder === undefined ? 'no recovery explains it' : `${holder} had it on disk and was reachable`;
        this.#report.fail('durability', `write ${id} of ${author} to ${this.#group} is lost, although ${why}`);
      }
    }
  }

  /** Returns the writes that a text names as `SESSION#SEQUENCE` or `SESSION#FIRST-LAST`. */
  namedIn(text: string): readonly number[] {
    return this.receipts.filter(({ entry }) => entry !== null && namesEntry(text, entry)).map(({ id }) => id);
  }

  /** The server's log must name these writes if they are lost. */
  expectInLog(ids: Iterable<number>): void {
    for (const id of ids) this.#knowable.add(id);
  }

  /** Returns the writes that a state lacks, and that the server's log should name but does not. */
  unlogged(ids: readonly number[], log: readonly string[]): readonly number[] {
    const named = this.namedIn(log.filter((line) => line.includes('#') && !isRerunReport(line)).join(' '));
    const owed = this.receipts.filter(({ id, entry }) => entry !== null && this.#knowable.has(id));
    return owed.map(({ id }) => id).filter((id) => !ids.includes(id) && !named.includes(id));
  }

  /** A browser has received a report that lists these writes. */
  reported(browser: string, ids: Iterable<number>): void {
    const listed = new Set(ids);
    for (const { id, author } of this.receipts) if (author === browser && listed.has(id)) this.#reported.add(id);
  }

  /** A browser's user has deleted its copy of the group, so nothing remains there to report from. */
  forget(browser: string): void {
    for (const { id, author } of this.receipts) if (author === browser) this.#reported.add(id);
  }

  /** Returns the writes of a browser that a state lacks. */
  droppedOf(browser: string, ids: readonly number[]): readonly Receipt[] {
    return this.receipts.filter(({ id, author }) => author === browser && !ids.includes(id));
  }

  isReported({ id }: Receipt): boolean {
    return this.#reported.has(id);
  }
}
