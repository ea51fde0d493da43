/**
 * Decides when a member ticks, on behalf of its `Driver`. A busy member ticks its core and its other components on
 * every tick. An idle or dormant member uses a slower timer, ticks the other components less often, and may allow slow
 * heartbeats (E22).
 */
import type { Clock } from '../clock.ts';
import type { Applier } from './applier.ts';
import { PaceConditions, type PaceDeps } from './pace-conditions.ts';
import { hasRestingTimeouts, paceOf } from './pace.ts';
import { Ticker } from './ticker.ts';

export interface TickPacerDeps extends PaceDeps {
  readonly clock: Clock;
  readonly applier: Pick<Applier<unknown, unknown, unknown>, 'isStarting'>;
  readonly tickMs: number;
}

/** The methods of `Driver` that a `TickPacer` calls. */
export interface TickTarget {
  guard(action: () => void): void;
  workLater(): void;
  reactPassively(action: () => void): void;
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
  #stopTicking: () => void = () => undefined;
  /** The current timer interval in ticks: 1 normally, more while the group is idle. */
  #timerTicks = 0;
  /**
   * The number of ticks delivered to the core but not yet to the other components, which are ticked less often when
   * idle.
   */
  #deferredTicks = 0;
  #isStopped = false;

  /** Starts the timer. */
  constructor(deps: TickPacerDeps, driver: TickTarget) {
    const { clock, tickMs, electionTicks } = deps;
    this.#deps = deps;
    this.#driver = driver;
    this.#conditions = new PaceConditions(deps);
    // E20: a pause of the process counts as a bounded number of ticks, here half an election timeout.
    this.#ticker = new Ticker(tickMs, Math.max(1, Math.floor(electionTicks / 2)), clock.now());
    this.#tickEvery(1);
  }

  /** Sets the timer interval to `ticks` ticks. Idle members use a longer one: wakeups are a hidden page's main cost. */
  #tickEvery(ticks: number): void {
    if (ticks === this.#timerTicks || this.#isStopped) return;
    const { clock, tickMs } = this.#deps;
    this.#stopTicking();
    this.#timerTicks = ticks;
    this.#stopTicking = clock.every(ticks * tickMs, () => this.#tick());
  }

  /** Stops the timer permanently. */
  stop(): void {
    this.#isStopped = true;
    this.#stopTicking();
  }

  /** Ends the idle state. */
  wake(): void {
    this.#conditions.inactiveTicks = 0;
    this.#adjustTimer();
  }

  /** Slows the timer down while nothing depends on single ticks: the timeouts are long, and no read is waiting. */
  #adjustTimer(): void {
    const { raft, electionTicks } = this.#deps;
    const pace = paceOf(this.#conditions);
    const hasLongTimeouts = raft.slowPeriod !== null || hasRestingTimeouts(raft.baselineTicks, electionTicks);
    const isSlow = (this.#conditions.isSlowLeader && raft.pendingReads === 0) || (hasLongTimeouts && pace !== 'busy');
    this.#tickEvery(isSlow ? Math.max(1, Math.floor(electionTicks / (pace === 'dormant' ? 2 : 4))) : 1);
  }

  #tick(): void {
    const { raft, clock, applier, electionTicks } = this.#deps;
    // E20 also holds for an election timeout that is shorter than the baseline.
    const ticks = Math.min(this.#ticker.advance(clock.now(), this.#timerTicks), raft.electionTicks >> 1);
    if (ticks === 0 || applier.isStarting) return;
    this.#driver.guard(() => {
      raft.allowSlowHeartbeats(this.#conditions.allowsSlowHeartbeats);
      for (let i = ticks - 1; i >= 0; i--) raft.tick(this.#ticker.number - i);
    });
    this.#conditions.inactiveTicks += ticks;
    this.#deferredTicks += ticks;
    this.#adjustTimer();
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
    if (this.#conditions.isSlowLeader && this.#deferredTicks === 0) return;
    if (this.#timerTicks !== 1) this.#tick();
    this.#tickComponents();
  }

  #tickComponents(): void {
    if (this.#deferredTicks === 0) return;
    const { peers } = this.#deps;
    const ticks = this.#deferredTicks;
    this.#deferredTicks = 0;
    this.#conditions.wasHidden = peers.isHidden;
    this.#driver.reactPassively(() => {
      this.#driver.tickComponents(ticks, this.#conditions.isSlowLeader);
      this.#updateRest();
    });
  }

  #updateRest(): void {
    const { raft, electionTicks } = this.#deps;
    const pace = paceOf(this.#conditions);
    if (pace === 'visible-rest') raft.rest(true, Math.ceil(visibleRoundTrip * electionTicks));
    else raft.rest(pace === 'hidden-rest' || pace === 'server-rest');
  }
}
