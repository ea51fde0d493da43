/** Invariant 1, durability: which writes a read of one group must contain, and which it must not. */
import type { Report } from '../report.ts';

/** A change that a page was told about. A restore can take it back unless it is in the restored data. */
export interface Acknowledgement {
  readonly at: number;
  /** From when the server certainly has it on disk; null while that is not known. */
  storedAt: number | null;
  /** Whether the server had the time to copy it to the backup folder, if it is a change of rights. */
  isCopied: boolean;
  /** A restore, a recovery or the loss of the server's copy may have dropped it. For a write, `Losses` decides. */
  mayBeLost: boolean;
}

export interface Write {
  readonly id: number;
  readonly browser: string;
  readonly proposedAt: number;
  outcome: 'unknown' | 'not-done' | Acknowledgement;
  /** The marker of the generation that acknowledged it; null for the first generation. */
  marker: number | null;
  /** Whether it is in an outbox, and nothing has happened since for which the group may reject or drop it. */
  isQueued: boolean;
}

export const isAcknowledged = (outcome: Write['outcome']): outcome is Acknowledgement => typeof outcome === 'object';

export class Ledger {
  readonly #group: string;
  readonly #report: Report;
  readonly #writes = new Map<number, Write>();
  /**
   * After a rollback, pages that have not met the server yet may still acknowledge writes in the old generation. The
   * next checkpoint writes a marker through the server, and only states that contain it count from then on.
   */
  #marker: number | 'missing' | null = null;
  /** Counts the events after which the group may reject or drop commands from an outbox. */
  outboxEpoch = 0;
  rollbacks = 0;

  constructor(group: string, report: Report) {
    this.#group = group;
    this.#report = report;
  }

  get proposals(): number {
    return this.#writes.size;
  }

  get needsMarker(): boolean {
    return this.#marker === 'missing';
  }

  propose(browser: string, now: number): Write {
    const write: Write = {
      id: this.#writes.size + 1,
      browser,
      proposedAt: now,
      outcome: 'unknown',
      marker: null,
      isQueued: false,
    };
    this.#writes.set(write.id, write);
    return write;
  }

  authorOf(id: number): string {
    return this.#writes.get(id)?.browser ?? '';
  }

  proposedAt(id: number): number {
    return this.#writes.get(id)?.proposedAt ?? 0;
  }

  /** Whether a state belongs to the generation that the server has. */
  isCurrent(ids: readonly number[]): boolean {
    return this.#marker === null || (this.#marker !== 'missing' && ids.includes(this.#marker));
  }

  acknowledge(write: Write, acknowledgement: Acknowledgement): void {
    write.outcome = acknowledgement;
    write.marker = this.#marker === 'missing' ? null : this.#marker;
  }

  /** Ends the time after a rollback with a new write. The writes in `ids` have survived, and must stay from now on. */
  mark({ id: marker, outcome }: Write, ids: readonly number[]): void {
    if (!isAcknowledged(outcome)) return;
    this.#marker = marker;
    for (const write of this.#writes.values()) {
      if (!ids.includes(write.id) || !isAcknowledged(write.outcome) || !write.outcome.mayBeLost) continue;
      write.marker = marker;
      write.outcome = { ...outcome, mayBeLost: false };
    }
  }

  /** The group continues from the data that the server had stored at that time. */
  rollBack(toTime: number): void {
    this.#marker = 'missing';
    this.rollbacks++;
    this.excuseOutboxes();
    for (const { outcome } of this.#writes.values()) {
      if (isAcknowledged(outcome) && (outcome.storedAt ?? Infinity) > toTime) outcome.mayBeLost = true;
    }
  }

  /** The writes that the server has stored, and that no rollback may have dropped. */
  get stored(): readonly number[] {
    const isStored = ({ outcome }: Write): boolean =>
      isAcknowledged(outcome) && outcome.storedAt !== null && !outcome.mayBeLost;
    return [...this.#writes.values()].filter(isStored).map(({ id }) => id);
  }

  /** The group may reject or drop the commands that are in an outbox now. */
  excuseOutboxes(): void {
    this.outboxEpoch++;
    for (const write of this.#writes.values()) write.isQueued = false;
  }

  /** The writes that the outbox of a browser must still deliver to a group with this state. */
  undelivered(browser: string, ids: readonly number[]): readonly number[] {
    const owed = [...this.#writes.values()].filter((write) => write.isQueued && write.browser === browser);
    return owed.map(({ id }) => id).filter((id) => !ids.includes(id));
  }

  /**
   * Checks the result of a linearizable read.
   * @param mustBeCurrent whether the reader can only have met the server's generation
   */
  checkRead(reader: string, startedAt: number, ids: readonly number[], mustBeCurrent: boolean): void {
    const present = new Set(ids);
    const fail = (what: string): void => this.#report.fail('durability', `${reader} read ${this.#group}: ${what}`);
    if (present.size < ids.length) fail(`a write is there twice: ${ids.join(' ')}`);
    for (const { id, browser, outcome, marker } of this.#writes.values()) {
      if (outcome === 'not-done' && present.has(id)) fail(`write ${id} is there, but was reported as not done`);
      if (!isAcknowledged(outcome) || outcome.mayBeLost || outcome.at >= startedAt || present.has(id)) continue;
      if (marker === null || mustBeCurrent || present.has(marker)) fail(`write ${id} of ${browser} is missing`);
    }
  }
}
