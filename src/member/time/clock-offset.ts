/**
 * Measures how far this computer's wall clock is ahead of one peer's, from the times in that peer's reports.
 *
 * A report has an unknown delay, which makes our clock look fast: a frozen tab reads it minutes late. One report can
 * therefore lower the offset, but raises it only by what the age of its link cannot explain. The rest is a suspicion,
 * until a second observation confirms it.
 */
import type { Clock } from '../../clock.ts';
import type { NodeId } from '../../core/types.ts';

/** A smaller difference between two offsets is jitter. */
export const jitterMs = 1000;
/** An error up to this size does not make a clock wrong. */
export const wrongClockMs = 60_000;
/** How long a tab may need to read the messages that have queued up, and to get the answer to one of its own. */
const settleMs = 5000;

/** A higher offset than the measured one. A jump of our clock may also have been a sleep, which changes no offset. */
interface Suspicion {
  readonly aheadMs: number;
  readonly source: 'report' | 'jump';
  readonly at: number;
  isConfirmed: boolean;
}

export class ClockOffset {
  readonly #clock: Pick<Clock, 'now' | 'wallTime'>;
  #aheadMs: number;
  #suspicion: Suspicion | null = null;
  /** Both clocks at the last call. */
  #seen: { readonly now: number; readonly wallTime: number };
  /** On the monotonic clock, as are the next field and `Suspicion.at`. */
  #wokeAt = -Infinity;
  /** Null if the link may be older than the monotonic clock shows. */
  #linkedAt: number | null = null;

  constructor(clock: Pick<Clock, 'now' | 'wallTime'>, aheadMs = 0) {
    this.#clock = clock;
    this.#aheadMs = aheadMs;
    this.#seen = { now: clock.now(), wallTime: clock.wallTime() };
  }

  /** Returns the offset, negative if our clock is behind, and whether it may be far from the truth. */
  read(): { readonly aheadMs: number; readonly isDoubtful: boolean } {
    this.#update();
    const aheadMs = this.#aheadMs;
    return { aheadMs, isDoubtful: (this.#suspicion?.aheadMs ?? aheadMs) - aheadMs > wrongClockMs };
  }

  linked(): void {
    const now = this.#update();
    // A tab that has just woken may be finishing a handshake from before.
    this.#linkedAt = now - this.#wokeAt < settleMs ? null : now;
  }

  /** Records the time in a report that has just arrived. */
  compare(wallTime: number): void {
    const now = this.#update();
    const atMost = this.#seen.wallTime - wallTime;
    const atLeast = this.#linkedAt === null ? -Infinity : atMost - (now - this.#linkedAt);
    if (atMost < this.#aheadMs - jitterMs) this.#aheadMs = atMost;
    else if (atLeast > this.#aheadMs + jitterMs) this.#aheadMs = atLeast;

    const suspicion = this.#suspicion;
    if (atMost <= this.#aheadMs + jitterMs) this.#suspicion = null;
    else if (suspicion !== null && Math.abs(atMost - suspicion.aheadMs) <= jitterMs) {
      // Reports that arrive together may have waited together.
      suspicion.isConfirmed ||= suspicion.source === 'jump' || now - suspicion.at >= settleMs;
    } else this.#suspicion = { aheadMs: atMost, source: 'report', at: now, isConfirmed: false };
  }

  /** Accounts for what has happened to our clocks since the last call. Returns the monotonic time. */
  #update(): number {
    const now = this.#clock.now();
    const wallTime = this.#clock.wallTime();
    const passedMs = wallTime - this.#seen.wallTime;
    const stepMs = passedMs - (now - this.#seen.now);
    this.#seen = { now, wallTime };
    if (passedMs > wrongClockMs) this.#wokeAt = now;
    if (stepMs > jitterMs) this.#jumpedForward(stepMs, now);
    else if (stepMs < -jitterMs) this.#jumpedBack(stepMs);

    const suspicion = this.#suspicion;
    if (suspicion?.isConfirmed === true && now - suspicion.at >= settleMs) {
      this.#aheadMs = suspicion.aheadMs;
      this.#suspicion = null;
    }
    return now;
  }

  #jumpedForward(stepMs: number, at: number): void {
    const aheadMs = (this.#suspicion?.aheadMs ?? this.#aheadMs) + stepMs;
    const isCorrection = this.#aheadMs < -wrongClockMs && Math.abs(aheadMs) <= wrongClockMs;
    if (isCorrection) this.#aheadMs = aheadMs;
    this.#suspicion = isCorrection ? null : { aheadMs, source: 'jump', at, isConfirmed: false };
    this.#linkedAt = null;
  }

  /** No sleep moves a clock back, so somebody has set it. That may undo a suspected jump. */
  #jumpedBack(stepMs: number): void {
    const suspicion = this.#suspicion;
    const suspectedMs = (suspicion?.aheadMs ?? this.#aheadMs) + stepMs;
    if (Math.abs(suspectedMs - this.#aheadMs) <= wrongClockMs) {
      this.#aheadMs = suspectedMs;
      this.#suspicion = null;
      return;
    }
    this.#aheadMs += stepMs;
    this.#suspicion = suspicion && { ...suspicion, aheadMs: suspectedMs };
  }
}

/** The offsets to the servers that have been connected. Each outlasts its link. */
export class ServerClocks {
  readonly #clock: Pick<Clock, 'now' | 'wallTime'>;
  readonly #servers = new Map<NodeId, { readonly offset: ClockOffset; hasReported: boolean }>();

  constructor(clock: Pick<Clock, 'now' | 'wallTime'>) {
    this.#clock = clock;
  }

  linked(id: NodeId): void {
    const server = this.#servers.get(id) ?? { offset: new ClockOffset(this.#clock), hasReported: false };
    this.#servers.set(id, server);
    server.offset.linked();
  }

  /** Ignores the report of a peer that is no server. */
  compare(id: NodeId, wallTime: number): void {
    const server = this.#servers.get(id);
    if (server === undefined) return;
    server.hasReported = true;
    server.offset.compare(wallTime);
  }

  /** Null before the server's first report. */
  of(id: NodeId): ClockOffset | null {
    const server = this.#servers.get(id);
    return server?.hasReported === true ? server.offset : null;
  }
}
