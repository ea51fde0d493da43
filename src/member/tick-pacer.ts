/**
 * Decides when a member ticks, on behalf of its `Driver`. A busy member ticks its core and its other components on
 * every tick. At any other pace (`pace.ts`), it ticks the other components less often, and saves timer wake-ups:
 *
 * - With the usual timeouts, it sleeps until the core's next deadline. It delivers the skipped ticks one by one before
 *   the next input, so the core sees ticks and inputs in the same order as without the sleep.
 * - With the long timeouts of a rest or of slow heartbeats (E22), no tick needs to be on time, and the timer is slower.
 */
import type { Clock } from '../clock.ts';
import type { Applier } from './applier.ts';
import { PaceConditions, type PaceDeps } from './pace-conditions.ts';
import { hasRestingTimeouts, paceOf } from './pace.ts';
import { TickTimer } from './tick-timer.ts';
import { pauseTicks, Ticker } from './ticker.ts';

export interface TickPacerDeps extends PaceDeps {
  readonly clock: Clock;
  readonly applier: Pick<Applier<unknown, unknown, unknown>, 'isStarting'>;
  readonly tickMs: number;
}

/** The methods of `Driver` that a `TickPacer` calls. */
export interface TickTarget {
  guard(action: () => void): void;
  workLater(): void;
  tickComponents(ticks: number, isSlowLeader: boolean): void;
}

/**
 * The round-trip time that the resting leader of a visible group reports, in election timeouts (E25). By default its
 * followers then wait 1.8 to 3.6 s, so that a late heartbeat has the usual margin of 0.8 s, and a failover ends in 4 s.
 */
const visibleRoundTrip = 0.45;

export class TickPacer {
  readonly #deps: TickPacerDeps;
  readonly #driver: TickTarget;
  readonly #conditions: PaceConditions;
  readonly #ticker: Ticker;
  readonly #timer: TickTimer;
  /**
   * The number of ticks delivered to the core but not yet to the other components, which are ticked less often when
   * idle.
   */
  #deferredTicks = 0;
  #isCatchingUp = false;

  /** Starts the timer. */
  constructor(deps: TickPacerDeps, driver: TickTarget) {
    const { clock, tickMs, electionTicks } = deps;
    this.#deps = deps;
    this.#driver = driver;
    this.#conditions = new PaceConditions(deps);
    // E20: a pause of the process counts as a bounded number of ticks, here half an election timeout.
    this.#ticker = new Ticker(tickMs, Math.max(1, Math.floor(electionTicks / 2)), clock.now());
    this.#timer = new TickTimer(clock, tickMs, () => this.#timerFired());
    this.#timer.repeat(1);
  }

  /** Stops the timer permanently. */
  stop(): void {
    this.#timer.stop();
  }

  /** Ends the idle state. */
  wake(): void {
    this.#conditions.inactiveTicks = 0;
    if (this.#timer.isSleeping) this.#timer.interrupt();
    else this.#timer.repeat(this.#intervalTicks);
  }

  /** Delivers the ticks that a sleep has skipped so far. Called before every input to the core. */
  catchUp(): void {
    if (!this.#timer.isSleeping || this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    try {
      for (let at = this.#timer.takeSkipped(); at !== null; at = this.#timer.takeSkipped()) this.#tick(at);
    } finally {
      this.#isCatchingUp = false;
    }
    if (paceOf(this.#conditions) === 'busy') this.#timer.interrupt();
  }

  #timerFired(): void {
    try {
      this.catchUp();
      this.#tick(this.#deps.clock.now());
    } finally {
      // An interrupted sleep leaves no repeating timer, so even a tick that throws must set the next one.
      const interval = this.#intervalTicks;
      const sleep = interval === 1 ? this.#sleepTicks : null;
      if (sleep === null) this.#timer.repeat(interval);
      else this.#timer.sleep(sleep);
    }
  }

  /** The timer's interval. It exceeds 1 while nothing depends on single ticks: timeouts are long, and no read waits. */
  get #intervalTicks(): number {
    const { raft, electionTicks } = this.#deps;
    const pace = paceOf(this.#conditions);
    const hasLongTimeouts = raft.slowPeriod !== null || hasRestingTimeouts(raft.baselineTicks, electionTicks);
    const isSlow = (this.#conditions.isSlowLeader && raft.pendingReads === 0) || (hasLongTimeouts && pace !== 'busy');
    return isSlow ? Math.max(1, Math.floor(electionTicks / (pace === 'dormant' ? 2 : 4))) : 1;
  }

  /**
   * The number of ticks for which this member can sleep now; null if it needs the next one. Each role has one length,
   * so that the groups of a host share a timer. A closer deadline is approached in single ticks.
   */
  get #sleepTicks(): number | null {
    const { raft, electionTicks } = this.#deps;
    if (this.#ticker.hasPaused || paceOf(this.#conditions) === 'busy') return null;
    // E20: a pause within a sleep goes unnoticed. It must neither count for more ticks than a noticed one, nor reach
    // the election timeout before queued heartbeats are processed.
    const longest = (Math.min(electionTicks, raft.timing.electionTicks) >> 1) - pauseTicks;
    const isLeader = raft.role === 'leader';
    const ticks = isLeader ? Math.min(longest, raft.timing.heartbeatTicks) : longest;
    const margin = isLeader ? 0 : pauseTicks;
    return ticks > 1 && ticks + margin <= raft.ticksUntilDeadline ? ticks : null;
  }

  #tick(now: number): void {
    const { raft, applier, electionTicks } = this.#deps;
    // E20 also holds for an election timeout that is shorter than the baseline.
    const ticks = Math.min(this.#ticker.advance(now, this.#timer.ticksPerCall), raft.electionTicks >> 1);
    if (ticks === 0 || applier.isStarting) return;
    this.#driver.guard(() => {
      raft.allowSlowHeartbeats(this.#conditions.allowsSlowHeartbeats);
      for (let i = ticks - 1; i >= 0; i--) raft.tick(this.#ticker.number - i);
    });
    this.#conditions.inactiveTicks += ticks;
    this.#deferredTicks += ticks;
    // A host may have a hundred mostly unused groups open, so only a busy member ticks all components every time.
    const pace = paceOf(this.#conditions);
    if (pace === 'busy' || this.#deferredTicks >= (pace === 'dormant' ? 2 : 1) * electionTicks) this.#tickComponents();
    else if (raft.hasReady()) this.#driver.workLater();
  }

  /**
   * Delivers the ticks that were deferred while idle. Called before every event except heartbeats, so that all
   * components see the current time. A busy server skips this, and ticks them only from its timer.
   */
  deliverDeferredTicks(): void {
    this.catchUp();
    if (this.#conditions.isSlowLeader && this.#deferredTicks === 0) return;
    if (this.#timer.ticksPerCall !== 1) this.#tick(this.#deps.clock.now());
    this.#tickComponents();
  }

  #tickComponents(): void {
    if (this.#deferredTicks === 0) return;
    const { peers } = this.#deps;
    const ticks = this.#deferredTicks;
    this.#deferredTicks = 0;
    this.#conditions.wasHidden = peers.isHidden;
    this.#driver.guard(() => {
      this.#driver.tickComponents(ticks, this.#conditions.isSlowLeader);
      this.#updateRest();
    });
    this.#driver.workLater();
  }

  #updateRest(): void {
    const { raft, electionTicks } = this.#deps;
    const pace = paceOf(this.#conditions);
    if (pace === 'visible-rest') raft.rest(true, Math.ceil(visibleRoundTrip * electionTicks));
    else raft.rest(pace === 'hidden-rest');
  }
}
