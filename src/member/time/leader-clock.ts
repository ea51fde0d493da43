/**
 * Estimates the wall clock of a server that leads, so that predictions see the time that their commands will get. The
 * estimate lasts until a page leads, and so outlasts a lost link and a hibernation.
 *
 * A member measures the server's reports. A replica that gets none takes the measurement of another tab, or else
 * continues the time of the last command. Without either, the estimate is doubtful.
 */
import type { Clock } from '../../clock.ts';
import type { Raft } from '../../core/raft.ts';
import type { Entry, Index, NodeId } from '../../core/types.ts';
import { decodeHeader } from '../../machine/log/log-command.ts';
import type { PeerReports } from '../peer-reports.ts';
import { ClockOffset, jitterMs, wrongClockMs } from './clock-offset.ts';

export interface ServerClock {
  /** Milliseconds by which this computer's wall clock is ahead; negative if it is behind. */
  readonly aheadMs: number;
  /** Whether that may be far from the truth. A refusal that has read the clock is then no prediction. */
  readonly isDoubtful: boolean;
  readonly source: 'reports' | 'other-tab' | 'log';
}

export interface CommandTimes {
  readonly time: number;
  readonly wallTime: number;
}

interface LeaderClockInit {
  readonly id: NodeId;
  readonly clock: Pick<Clock, 'now' | 'wallTime'>;
  readonly raft: Pick<Raft, 'contact' | 'entryAt'>;
  readonly peers: Pick<PeerReports, 'isAlwaysOn' | 'isConnected' | 'serverClocks'>;
  readonly machine: { readonly time: number | null };
  readonly applier: { readonly lastCommand: Index };
  readonly timeEstimate: { readonly time: number | null };
  /** Whether the group's address is a server's, so that a leader without a link is probably that server. */
  readonly hasServer: boolean;
}

export class LeaderClock {
  readonly #init: LeaderClockInit;
  /** The last known leader; null before the first. */
  #leader: { readonly id: NodeId; readonly isServer: boolean } | null = null;
  #ofOtherTab: ClockOffset | null = null;
  #server: ServerClock | null = null;
  /** The times of the commands that were predicted with `#server`. */
  #times = new WeakMap<CommandTimes, CommandTimes>();
  #lastCommand: { readonly entry: Entry; readonly wallTime: number | null } | null = null;

  constructor(init: LeaderClockInit) {
    this.#init = init;
  }

  /** Null while predictions use this computer's clock. Returns the same object until it changes by more than jitter. */
  get server(): ServerClock | null {
    const last = this.#server;
    const next = this.#isLedByServer() ? this.#estimate() : null;
    const isSameKind = last?.source === next?.source && last?.isDoubtful === next?.isDoubtful;
    if (isSameKind && Math.abs((last?.aheadMs ?? 0) - (next?.aheadMs ?? 0)) <= jitterMs) return last;
    this.#times = new WeakMap();
    return (this.#server = next);
  }

  /** Takes over what another tab of this browser, which has the same wall clock, has measured. */
  adopt(aheadMs: number): void {
    this.#ofOtherTab = new ClockOffset(this.#init.clock, aheadMs);
  }

  /**
   * Returns the times with which to predict a command. With a server, those of its proposal are not used, because the
   * clock may have been set since.
   */
  timesOf(proposed: CommandTimes): CommandTimes {
    const { clock, timeEstimate } = this.#init;
    const { server } = this;
    if (server === null) return proposed;
    const wallTime = Math.floor(clock.wallTime() - server.aheadMs);
    const time = Math.min(proposed.time, timeEstimate.time ?? wallTime);
    const times = this.#times.get(proposed) ?? { time, wallTime };
    this.#times.set(proposed, times);
    return times;
  }

  #isLedByServer(): boolean {
    const { raft, peers, hasServer } = this.#init;
    // A server predicts nothing.
    if (peers.isAlwaysOn(this.#init.id)) return false;
    const id = raft.contact?.leader;
    if (id !== undefined) {
      const presumed = id === this.#leader?.id ? this.#leader.isServer : hasServer;
      this.#leader = { id, isServer: peers.isConnected(id) ? peers.isAlwaysOn(id) : presumed };
    }
    return this.#leader?.isServer ?? hasServer;
  }

  #estimate(): ServerClock {
    const reported = this.#leader && this.#init.peers.serverClocks.of(this.#leader.id);
    if (reported) return { ...reported.read(), source: 'reports' };
    if (this.#ofOtherTab) return { ...this.#ofOtherTab.read(), source: 'other-tab' };
    return { ...this.#estimateFromLog(), source: 'log' };
  }

  #estimateFromLog(): Omit<ServerClock, 'source'> {
    const { clock, raft, machine, applier, timeEstimate } = this.#init;
    const unknown = { aheadMs: this.#server?.aheadMs ?? 0, isDoubtful: true };
    const entry = raft.entryAt(applier.lastCommand);
    const stampedAt = entry === undefined ? null : this.#wallTimeOf(entry);
    const { time } = timeEstimate;
    if (stampedAt === null || time === null || machine.time === null) return unknown;
    const aheadMs = clock.wallTime() - (stampedAt + time - machine.time);
    if (Math.abs(aheadMs) <= wrongClockMs) return { aheadMs: 0, isDoubtful: false };
    // An earlier leader may have had a wrong clock, and the group time omits long pauses between two leaders.
    return entry?.term === raft.contact?.term ? { aheadMs, isDoubtful: false } : unknown;
  }

  #wallTimeOf(entry: Entry): number | null {
    if (this.#lastCommand?.entry !== entry) this.#lastCommand = { entry, wallTime: stampOf(entry) };
    return this.#lastCommand.wallTime;
  }
}

function stampOf(entry: Entry): number | null {
  try {
    return entry.kind === 'command' ? decodeHeader(entry.data).wallTime : null;
  } catch {
    return null;
  }
}
