/** Limits each address's share of the account's daily quotas: of requests, of rows written and of rows read. */
import type { LowShare } from '../../../transport/transport.ts';
import type { SignalingConfig } from '../signaling/config.ts';
import { costs, type CountStorage, DailyBudget } from '../signaling/daily-budget.ts';
import { LowShareNotices } from '../signaling/low-share-notices.ts';
import type { Sql } from './hosting-runtime.ts';

/** What a row costs, in messages. The free plan has one written row and 50 read rows for each request. */
const rowCosts = { written: costs.request, read: costs.request / 50 } as const;
/** How many updates of a count share one write while writes are deferred. A crash forgets fewer. */
const updatesPerWrite = 50;
/** Rows that follow an event later than this are upkeep, which nobody pays for. */
const attributionMs = 1000;
/** How long after the last message from an address with a low share the other pages get a notice too. */
const lowAddressMs = 60_000;
/** That notice. It slows nothing down, but lets their pages agree to hibernation, which needs all of them. */
const lowElsewhere: LowShare = { pauseMs: 0, isCritical: false };

/**
 * A row is charged to the address of the latest event, since members write in reaction to messages. That is an
 * estimate if the events of several addresses overlap. A write is never refused, only the address's next events.
 */
export class HostingBudget {
  readonly #config: SignalingConfig;
  readonly #counts: CountTable;
  readonly #budget: DailyBudget;
  #latest = { network: '', at: Number.NEGATIVE_INFINITY, rowCost: 0 };
  /** The number of unfinished calls of `withoutCharge`. */
  #exemptions = 0;
  #notices = new LowShareNotices();
  #lowAddressAt = Number.NEGATIVE_INFINITY;

  /** @param failed called with an error of the storage. The counts then continue in memory. */
  constructor(config: SignalingConfig, sql: Sql, failed: (error: unknown) => void) {
    this.#config = config;
    this.#counts = new CountTable(sql, failed);
    this.#budget = new DailyBudget(this.#counts, config.maxDailyRequestsPerAddress);
  }

  /** Charges a network for an event. Returns false if that would exceed its share. */
  spend(network: string, cost: number): boolean {
    const { signaling, logProblem } = this.#config;
    const at = signaling.clock.now();
    this.#chargeRows();
    if (!this.#budget.spend(network, cost, at)) {
      logProblem('limits', 'an IP address has reached maxDailyRequestsPerAddress, and is refused until 00:00 UTC');
      // A restart must not readmit the address.
      this.#counts.flush(network);
      return false;
    }
    this.#latest = { network, at, rowCost: 0 };
    return true;
  }

  /** Returns how far a network must slow down; null if its share is not low. */
  lowShareOf(network: string): LowShare | null {
    return this.#budget.lowShareOf(network, this.#config.signaling.clock.now());
  }

  /** Returns the `low-share` message that a page is owed after a message from it; null if there is none. */
  noticeFor(socket: WebSocket, network: string): string | null {
    const now = this.#config.signaling.clock.now();
    const own = this.lowShareOf(network);
    if (own !== null) this.#lowAddressAt = now;
    return this.#notices.update(socket, own ?? (now - this.#lowAddressAt < lowAddressMs ? lowElsewhere : null), now);
  }

  /** Call it when the namespace opens. Each page then gets a new `welcome`, which ends its notice. */
  repeatNotices(): void {
    this.#notices = new LowShareNotices();
  }

  /** Counts rows without touching the storage, which may be in a transaction. */
  countRows(kind: 'read' | 'written', rows: number): void {
    const elapsedMs = this.#config.signaling.clock.now() - this.#latest.at;
    if (elapsedMs <= attributionMs && this.#exemptions === 0) this.#latest.rowCost += rows * rowCosts[kind];
  }

  /** Runs an operator's request. Its rows would otherwise be charged to the sender of the latest message. */
  async withoutCharge<Result>(action: () => Promise<Result>): Promise<Result> {
    this.#exemptions++;
    try {
      return await action();
    } finally {
      this.#exemptions--;
    }
  }

  /**
   * Writes the counts only rarely, until the returned function is called. Use it while the namespace is open: its
   * timers keep the object in memory.
   */
  deferWrites(): () => void {
    this.#counts.isDeferring = true;
    return () => {
      this.#chargeRows();
      this.#counts.isDeferring = false;
      this.#counts.flush();
    };
  }

  #chargeRows(): void {
    const { network, at, rowCost } = this.#latest;
    this.#latest.rowCost = 0;
    // The rows are spent already. If they exceed the rest of the share, ever smaller parts use up that rest.
    let owed = Math.ceil(rowCost);
    for (let part = owed; part > 0; part = Math.min(part, owed)) {
      if (this.#budget.spend(network, part, at)) owed -= part;
      else part = Math.floor(part / 2);
    }
  }
}

interface CountRow {
  /** The day, a space and the network. */
  readonly key: string;
  readonly spent: number;
}

/** With a row id, the key would need an index, whose rows are billed too. */
const createTable = 'CREATE TABLE IF NOT EXISTS daily_counts (key TEXT PRIMARY KEY, spent INTEGER) WITHOUT ROWID';

class CountTable implements CountStorage {
  isDeferring = false;
  readonly #sql: Sql;
  readonly #failed: (error: unknown) => void;
  readonly #unwritten = new Map<string, { readonly spent: number; readonly updates: number }>();
  #exists = false;

  constructor(sql: Sql, failed: (error: unknown) => void) {
    this.#sql = sql;
    this.#failed = failed;
  }

  get(key: string): number | undefined {
    return this.#query('SELECT * FROM daily_counts WHERE key = ?', key)[0]?.spent;
  }

  put(key: string, spent: number): void {
    const updates = (this.#unwritten.get(key)?.updates ?? 0) + 1;
    if (this.isDeferring && updates < updatesPerWrite) this.#unwritten.set(key, { spent, updates });
    else this.#write(key, spent);
  }

  delete(key: string): void {
    this.#query('DELETE FROM daily_counts WHERE key = ?', key);
  }

  /** Lists the expired counts. Those that were never written are dropped instead. */
  list({ end }: { readonly end: string }): [string, number][] {
    for (const key of this.#unwritten.keys()) if (key < end) this.#unwritten.delete(key);
    return this.#query('SELECT * FROM daily_counts WHERE key < ?', end).map(({ key, spent }) => [key, spent]);
  }

  /** Writes the deferred count of one network, or of all. */
  flush(network?: string): void {
    for (const [key, { spent }] of this.#unwritten) {
      if (network === undefined || key.endsWith(` ${network}`)) this.#write(key, spent);
    }
  }

  #write(key: string, spent: number): void {
    this.#unwritten.delete(key);
    this.#query('INSERT OR REPLACE INTO daily_counts VALUES (?, ?)', key, spent);
  }

  #query(query: string, ...values: readonly (string | number)[]): CountRow[] {
    try {
      if (!this.#exists) this.#sql.exec(createTable);
      this.#exists = true;
      return this.#sql.exec(query, ...values).toArray() as CountRow[];
    } catch (error) {
      this.#failed(error);
      return [];
    }
  }
}
