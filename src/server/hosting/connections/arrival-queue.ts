/**
 * Lets the pages that reach a process connect a few at a time, namespace by namespace (H12). After a failover they all
 * arrive at once. If they shared the CPU, every handshake would exceed its timeout and start again.
 */
import type { Refusal } from '../../../../signaling-server/admission.ts';
import { retryAfter } from '../../../../signaling-server/protocol.ts';
import type { Clock } from '../../../clock.ts';

interface Arrival {
  readonly start: () => void;
}

interface Turn {
  readonly startedAt: number;
  /** The result of `idleMs` at the start. */
  readonly idleMs: number;
}

/** The waiting pages of one namespace. They start together, because their group may need the vote of any of them. */
interface Batch {
  readonly name: object;
  readonly arrivedAt: number;
  readonly arrivals: Set<Arrival>;
}

/** The number of pages that connect at the same time. */
export const maxTurns = 18;
/** The number of waiting pages at which further ones are refused. */
export const maxWaiting = 2000;
/** A turn ends once the process has been idle for half of it, within these limits. Its page is far away or silent. */
const idleTurnMs = { min: 150, max: 1000 };
/** The longest turn in a process that is never idle. */
const longestTurnMs = 8000;
/** A burst of arrivals has ended after a gap of this length. */
const burstGapMs = 1500;
const checkMs = 25;
const shortestRetryMs = 5000;

/**
 * A page is first waiting, in the batch of its namespace, and then has a turn. The turn ends when the page has
 * connected or left, when the process has been idle for long enough, or after `longestTurnMs`. Its end closes nothing.
 *
 * Invariants:
 *
 * - At most `maxTurns` pages have a turn, and none starts while the process itself has one (`#accepting`).
 * - Batches start in the order of their creation. A batch takes no further page once one of its pages has started.
 * - `#waiting` is the number of pages in all batches, and the timer runs exactly while it is not zero.
 */
export class ArrivalQueue {
  readonly #clock: Clock;
  readonly #idleMs: () => number;
  readonly #turns = new Map<Arrival, Turn>();
  /** Oldest first. */
  readonly #batches = new Set<Batch>();
  /** The batches that have not started. Only these grow, so that a popular namespace cannot starve the others. */
  readonly #unstarted = new Map<object, Batch>();
  /**
   * When a queue forms, the process itself takes a turn to accept the rest of the burst, and no page starts. Node
   * accepts one connection per iteration of its event loop, so beside handshakes the rest would time out unseen.
   */
  #accepting: Turn | null = null;
  #lastArrivalAt = 0;
  #waiting = 0;
  #retriesUntil = Number.NEGATIVE_INFINITY;
  #stopChecking: (() => void) | null = null;

  /** @param idleMs returns the total time for which the process has had nothing to do */
  constructor(clock: Clock, idleMs: () => number) {
    this.#clock = clock;
    this.#idleMs = idleMs;
  }

  /** Whether a refused page may still be waiting to dial again. */
  get expectsRetries(): boolean {
    return this.#clock.now() < this.#retriesUntil;
  }

  /** Returns the refusal for a new page if the queue is full (H13). The longest wait is the time to retry. */
  refuseIfFull(): Refusal | null {
    const [oldest] = this.#batches;
    if (oldest === undefined || this.#waiting < maxWaiting) return null;
    const waitMs = Math.max(shortestRetryMs, this.#clock.now() - oldest.arrivedAt);
    // A page adds up to the same time again as jitter.
    this.#retriesUntil = Math.max(this.#retriesUntil, this.#clock.now() + 2 * waitMs + shortestRetryMs);
    return { code: 'server-full', message: `too many pages are waiting; ${retryAfter(waitMs)}` };
  }

  /**
   * Calls `start` when it is a page's turn, which may be at once.
   * @param name identifies the page's namespace
   * @returns the function to call when the page has connected or left
   */
  enter(name: object, start: () => void): () => void {
    const now = this.#clock.now();
    const arrival = { start };
    const batch = this.#unstarted.get(name) ?? { name, arrivedAt: now, arrivals: new Set() };
    this.#unstarted.set(name, batch);
    this.#batches.add(batch);
    batch.arrivals.add(arrival);
    const wasEmpty = this.#waiting++ === 0;
    this.#lastArrivalAt = now;
    this.#advance();
    if (wasEmpty && this.#waiting > 0) this.#accepting = { startedAt: now, idleMs: this.#idleMs() };
    return () => {
      this.#remove(batch, arrival);
      this.#turns.delete(arrival);
      this.#advance();
    };
  }

  #remove(batch: Batch, arrival: Arrival): void {
    if (batch.arrivals.delete(arrival)) this.#waiting--;
    if (batch.arrivals.size > 0) return;
    this.#batches.delete(batch);
    this.#closeBatch(batch);
  }

  #closeBatch(batch: Batch): void {
    if (this.#unstarted.get(batch.name) === batch) this.#unstarted.delete(batch.name);
  }

  #advance(): void {
    const now = this.#clock.now();
    const idleMs = this.#idleMs();
    const isOver = (turn: Turn): boolean => {
      const elapsedMs = now - turn.startedAt;
      const enoughMs = Math.min(idleTurnMs.max, Math.max(idleTurnMs.min, elapsedMs / 2));
      return idleMs - turn.idleMs >= enoughMs || elapsedMs >= longestTurnMs;
    };
    for (const [arrival, turn] of this.#turns) if (isOver(turn)) this.#turns.delete(arrival);
    const hasBurstEnded = this.#waiting === 0 || now - this.#lastArrivalAt >= burstGapMs;
    if (this.#accepting !== null && (hasBurstEnded || isOver(this.#accepting))) this.#accepting = null;
    while (this.#accepting === null && this.#turns.size < maxTurns) {
      const [batch] = this.#batches;
      const [arrival] = batch?.arrivals ?? [];
      if (batch === undefined || arrival === undefined) break;
      this.#closeBatch(batch);
      this.#remove(batch, arrival);
      this.#turns.set(arrival, { startedAt: now, idleMs });
      arrival.start();
    }
    if (this.#waiting > 0) this.#stopChecking ??= this.#clock.every(checkMs, () => this.#advance());
    else {
      this.#stopChecking?.();
      this.#stopChecking = null;
    }
  }
}
