/**
 * The commands that a tab has proposed in one group, with the outbox that keeps them. They outlive the replicas of the
 * tab, which send them one after the other.
 */
import { invalid } from '../arguments.ts';
import type { Random } from '../core/random.ts';
import { RaftError } from '../errors.ts';
import type { GroupId, HostId } from '../ids.ts';
import { Outbox } from '../member/outbox.ts';
import { newProposals, type Proposals } from '../member/proposals.ts';
import { defaultProposalLimits } from '../member/member-options.ts';
import { outboxStore } from '../storage/cross-tab-database.ts';
import { loadFrom, type Storage } from '../storage/storage.ts';
import type { Platform, SharedStores, StoreLock } from './platform.ts';
import { type OpeningOptions, outboxLimits } from './opening-options.ts';

/**
 * @param storage has the outbox; undefined when there is none
 * @param device this browser, which signs the commands; null in a group without people
 */
export function newTabProposals<Result>(
  { outbox: option, settings }: OpeningOptions<unknown>,
  clock: Platform['clock'],
  random: Random,
  storage: Storage | undefined,
  device: HostId | null,
): Proposals<Result> {
  const limits = outboxLimits(option);
  const keepsNew = limits !== null;
  // Commands that an earlier run has left are sent, even when the outbox is now off.
  const isNeeded = storage !== undefined && (keepsNew || storage.outbox.commands.length > 0);
  const outbox = isNeeded ? new Outbox({ storage, keepsNew }) : null;
  const bounds = { ...defaultProposalLimits, ...settings?.proposals, ...limits };
  return newProposals(random, clock, bounds, outbox, device);
}

const lostMessage = 'other tabs took over the outbox of this suspended page, and send its commands: reload the page';

interface TabProposalsInit {
  readonly group: GroupId;
  /** Undefined where the outbox is in the store of the member. */
  readonly stores: SharedStores | undefined;
  readonly keepsNew: boolean;
}

export class PendingProposals<Result> {
  readonly proposals: Proposals<Result>;
  #init: TabProposalsInit;
  /** Null when it is in the store of the member, or when nothing is kept. */
  #outbox: TabOutbox | null;

  private constructor(init: TabProposalsInit, proposals: Proposals<Result>, outbox: TabOutbox | null) {
    this.#init = init;
    this.proposals = proposals;
    this.#outbox = outbox;
  }

  /**
   * @param own the store of the member, if this tab has it for itself
   * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT
   */
  static async open<Result>(
    { shared: stores, clock }: Platform,
    group: GroupId,
    options: OpeningOptions<unknown>,
    random: Random,
    own: Storage,
    device: HostId | null,
  ): Promise<PendingProposals<Result>> {
    const keepsNew = outboxLimits(options.outbox) !== null;
    const outbox = stores === undefined ? null : await chooseOutbox(stores, group, keepsNew);
    const storage = stores === undefined ? own : outbox?.storage;
    const proposals = newTabProposals<Result>(options, clock, random, storage, device);
    return new PendingProposals({ group, stores, keepsNew }, proposals, outbox);
  }

  /** Calls back when other tabs may have the outbox. Safari frees the locks of a page in the back-forward cache. */
  whenLost(lost: (reason: RaftError) => void): void {
    this.#outbox?.lock.whenLost(() => lost(new RaftError('CLOSED', lostMessage)));
  }

  get outboxNumber(): number | null {
    return this.#outbox?.number ?? null;
  }

  /**
   * The page goes into the back-forward cache: gives an empty outbox to other tabs. Browsers cache no page that holds a
   * lock. So a page with commands in its outbox is loaded again, and goes on with them then.
   */
  pause(): void {
    if (this.#outbox !== null && this.proposals.leaveOutbox()) this.close();
  }

  async resume(): Promise<void> {
    const { stores, group, keepsNew } = this.#init;
    if (stores === undefined || !keepsNew || this.#outbox !== null) return;
    this.#outbox = await takeEmptyOutbox(stores, group);
    this.proposals.moveTo(new Outbox({ storage: this.#outbox.storage, keepsNew }));
  }

  /**
   * Another part of the page opens the group: keeps commands from now on, if that wants it.
   * @throws RaftError INVALID_ARGUMENT where the store of the member has the outbox, which cannot begin late
   */
  async follow({ outbox }: OpeningOptions<unknown>): Promise<void> {
    if (outboxLimits(outbox) === null || this.#init.keepsNew) return;
    if (this.#init.stores === undefined || this.#outbox !== null) {
      throw invalid('the group is already open without an `outbox`: pass the option to the first call that opens it');
    }
    this.#init = { ...this.#init, keepsNew: true };
    await this.resume();
  }

  /** Gives the outbox to other tabs, with what is in it. */
  close(): void {
    this.#outbox?.storage.close();
    this.#outbox?.lock.release();
    this.#outbox = null;
  }
}

/** The outbox of a tab, which no other tab has. */
export interface TabOutbox {
  readonly number: number;
  readonly storage: Storage;
  readonly lock: StoreLock;
}

/**
 * Takes an outbox that a closed tab has left, or else an empty one.
 * @param keepsNew whether new commands are to be kept; if not, null when none was left
 * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT
 */
async function chooseOutbox(stores: SharedStores, group: GroupId, keepsNew: boolean): Promise<TabOutbox | null> {
  const left = await stores.database.outboxes(group);
  for (const number of left) {
    const outbox = await takeOutbox(stores, group, number);
    if (outbox !== null) return outbox;
  }
  return keepsNew ? takeEmptyOutbox(stores, group) : null;
}

/** @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT */
async function takeEmptyOutbox(stores: SharedStores, group: GroupId): Promise<TabOutbox> {
  for (let number = 1; ; number++) {
    const outbox = await takeOutbox(stores, group, number);
    if (outbox === null) continue;
    if (outbox.storage.outbox.commands.length === 0) return outbox;
    outbox.storage.close();
    outbox.lock.release();
  }
}

/** Null when another tab has it. */
export async function takeOutbox(
  { database, locks }: SharedStores,
  group: GroupId,
  number: number,
): Promise<TabOutbox | null> {
  const store = outboxStore(group, number);
  const lock = await locks.take(store);
  if (lock === null) return null;
  const storage = database.storage(store);
  try {
    await loadFrom(storage);
    return { number, storage, lock };
  } catch (error) {
    lock.release();
    throw error;
  }
}
