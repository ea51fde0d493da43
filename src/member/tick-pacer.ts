/**
 * Decides when a member ticks, on behalf of its `Driver`. A busy member ticks its core and its other components on
 * every tick. An idle or dormant member uses a slower timer, ticks the other components less often, and may allow slow
 * heartbeats (E22).
 */
import type { Clock } from '../clock.ts';
import { isOnlyVoter } from '../core/configuration.ts';
import { isPair } from '../core/two-voters.ts';
import type { Applier } from './applier.ts';
import type { PeerDeps } from './peer-reports.ts';
import type { PeerServices } from './peer-services.ts';
import type { Proposals } from './commands/proposals.ts';
import { Ticker } from './ticker.ts';

export interface TickPacerDeps extends PeerDeps {
  readonly clock: Clock;
  readonly applier: Pick<Applier<unknown, unknown, unknown>, 'isStarting'>;
  readonly proposals: Pick<Proposals<unknown>, 'pending' | 'isAwaitingOutcome'>;
  readonly peerServices: PeerServices;
  readonly tickMs: number;
  /** The baseline election timeout in ticks (E24), before the core extends it for slow links or idle groups. */
  readonly electionTicks: number;
}

/** The methods of `Driver` that a `TickPacer` calls. */
export interface TickTarget {
  guard(action: () => void): void;
  workLater(): void;
  reactPassively(action: () => void): void;
  tickComponents(ticks: number, isSlowLeader: boolean): void;
}

/** The number of election timeouts without activity after which a member counts as idle. */
const timeoutsUntilIdle = 2;
/** The same for a dormant member. It exceeds the delays of the last commit write and the last report. */
const timeoutsUntilDormant = 8;
/**
 * The round-trip time that the resting leader of a visible group reports, in election timeouts (E25). By default its
 * followers then wait 1.8 to 3.6 s, so that a late heartbeat has the usual margin of 0.8 s, and a failover ends in 4 s.
 */
const visibleRoundTrip = 0.45;

export class TickPacer {
  readonly #deps: TickPacerDeps;
  readonly #driver: TickTarget;
  readonly #ticker: Ticker;
  #stopTicking: () => void = () => undefined;
  /** The current timer interval in ticks: 1 normally, more while the group is idle. */
  #timerTicks = 0;
  /** The number of ticks since the last activity. Heartbeats and their responses do not count as activity. */
  #idleTicks = 0;
  /**
   * The number of ticks delivered to the core but not yet to the other components, which are ticked less often when
   * idle.
   */
  #deferredTicks = 0;
  /** Whether the page was hidden when `#tickComponents` last ran. */
  #wasHidden = false;
  #isStopped = false;

  /** Starts the timer. */
  constructor(deps: TickPacerDeps, driver: TickTarget) {
    const { clock, tickMs, electionTicks } = deps;
    this.#deps = deps;
    this.#driver = driver;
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
    this.#idleTicks = 0;
    this.#adjustTimer();
  }

  /** Slows the timer down while nothing depends on single ticks: the timeouts are long, and no read is waiting. */
  #adjustTimer(): void {
    const { raft, electionTicks } = this.#deps;
    const hasLongTimeouts = raft.slowPeriod !== null || raft.baselineTicks > 1.5 * electionTicks;
    const isSlow = (this.#isSlowLeader && raft.pendingReads === 0) || (hasLongTimeouts && this.#isIdle);
    this.#tickEvery(isSlow ? Math.max(1, Math.floor(electionTicks / (this.#isDormant ? 2 : 4))) : 1);
  }

  /** Whether this is a server's member that has long been idle. A server has many, so they wake up half as often. */
  get #isDormant(): boolean {
    return this.#idleTicks > timeoutsUntilDormant * this.#deps.electionTicks && this.#isSlowLeader && this.#isIdle;
  }

  get #isSlowLeader(): boolean {
    const { raft } = this.#deps;
    return raft.role === 'leader' && raft.slowPeriod !== null;
  }

  /**
   * Whether slow heartbeats are allowed (E22). A server with at most one other voter cannot be replaced without its
   * vote. A follower expects the leader to respond once its commands have been delivered.
   */
  get #allowsSlowHeartbeats(): boolean {
    const { id, raft, peers, proposals, transport } = this.#deps;
    const { leader, configuration } = raft;
    if (leader === null) return false;
    if (leader !== id) return !proposals.isAwaitingOutcome || (transport.progress?.(leader)?.pendingBytes ?? 0) > 0;
    const isIrreplaceable = isPair(configuration) || isOnlyVoter(configuration, id);
    return isIrreplaceable && peers.isAlwaysOn(id) && peers.supportSlowHeartbeats;
  }

  #tick(): void {
    const { raft, clock, applier, electionTicks } = this.#deps;
    // E20 also holds for an election timeout that is shorter than the baseline.
    const ticks = Math.min(this.#ticker.advance(clock.now(), this.#timerTicks), raft.electionTicks >> 1);
    if (ticks === 0 || applier.isStarting) return;
    this.#driver.guard(() => {
      raft.allowSlowHeartbeats(this.#allowsSlowHeartbeats);
      for (let i = ticks - 1; i >= 0; i--) raft.tick(this.#ticker.number - i);
    });
    this.#idleTicks += ticks;
    this.#deferredTicks += ticks;
    this.#adjustTimer();
    if (!this.#isIdle || this.#deferredTicks >= (this.#isDormant ? 2 : 1) * electionTicks) this.#tickComponents();
    else if (raft.hasReady()) this.#driver.workLater();
  }

  /**
   * Whether this member is idle: only the core needs regular ticks. A host may have a hundred mostly unused groups
   * open, so an idle member ticks its other components only once per election timeout.
   */
  get #isIdle(): boolean {
    const { raft, proposals, peers, electionTicks } = this.#deps;
    if (this.#idleTicks <= timeoutsUntilIdle * electionTicks || peers.isHidden !== this.#wasHidden) return false;
    const { autopilot, stateComparison } = this.#deps.peerServices;
    const isWorking = autopilot.isWaiting || stateComparison.isBusy;
    return raft.upstream !== null && proposals.pending === 0 && !isWorking;
  }

  /**
   * Delivers the ticks that were deferred while idle. Called before every event except heartbeats, so that all
   * components see the current time. A busy server skips this, and ticks them only from its timer.
   */
  deliverDeferredTicks(): void {
    if (this.#isSlowLeader && this.#deferredTicks === 0) return;
    if (this.#timerTicks !== 1) this.#tick();
    this.#tickComponents();
  }

  #tickComponents(): void {
    if (this.#deferredTicks === 0) return;
    const { peers } = this.#deps;
    const ticks = this.#deferredTicks;
    this.#deferredTicks = 0;
    this.#wasHidden = peers.isHidden;
    this.#driver.reactPassively(() => {
      this.#driver.tickComponents(ticks, this.#isSlowLeader);
      this.#updateRest();
    });
  }

  #updateRest(): void {
    const { raft, peerServices, electionTicks } = this.#deps;
    // Slow heartbeats supersede the idle mode, which remains for groups with tabs of earlier releases.
    const hasSlowHeartbeats = raft.role === 'leader' ? this.#allowsSlowHeartbeats : raft.slowPeriod !== null;
    if (!this.#isIdle || hasSlowHeartbeats) raft.rest(false);
    else if (this.#toleratesSlowFailover) raft.rest(true);
    else raft.rest(peerServices.restTimer.isDue, Math.ceil(visibleRoundTrip * electionTicks));
  }

  /**
   * Whether slow detection of a failed leader is acceptable: either all pages are hidden, or the leader is a server and
   * the other of two voters could not take over anyway (W1). Fewer heartbeats let a server host five times as many idle
   * pages.
   */
  get #toleratesSlowFailover(): boolean {
    const { raft, peers } = this.#deps;
    if (raft.leader !== null && peers.isAlwaysOn(raft.leader) && isPair(raft.configuration)) return true;
    return this.#wasHidden && peers.areAllHidden;
  }
}
