/** Computes the group time that a leader gives its next command (C6, C16, C18). */
import type { Clock } from '../../clock.ts';
import type { Raft } from '../../core/raft.ts';
import type { Index, NodeId, Term } from '../../core/types.ts';
import { decodeHeader, type LogCommand, maxElapsedMs, sessionId } from '../../machine/log/log-command.ts';

/** What a leader would have stamped at one moment. */
export interface TimeReading {
  /** The group time of the last command in its log. */
  readonly lastTime: number;
  /** Negative while the time stands still, until the server's clock reaches `lastTime` again (C16). */
  readonly elapsedMs: number;
  /** That moment, on the local monotonic clock. */
  readonly at: number;
}

/** A reading, with the term of the leader that took it. */
export interface LeaderReading extends TimeReading {
  readonly term: Term;
}

/** A measurement by an earlier replica of this browser or by a peer, at its applied `index` (C18). */
export interface CarriedTime extends TimeReading {
  readonly index: Index;
}

export const elapsedAt = ({ elapsedMs, at }: TimeReading, now: number): number =>
  Math.floor(elapsedMs + Math.max(0, now - at));

interface LeaderTimeInit {
  readonly clock: Pick<Clock, 'now' | 'wallTime'>;
  readonly raft: Pick<Raft, 'term' | 'lastIndex' | 'lastTerm' | 'entryAt'>;
  readonly machine: { readonly time: number | null };
  readonly applier: { readonly appliedIndex: Index; readonly lastCommand: Index };
  readonly carried?: readonly CarriedTime[] | undefined;
  readonly followsWallClock: () => boolean;
}

/** The result of reading a leader's log up to `index`. That log only grows within `term`. */
interface Scan {
  readonly term: Term;
  index: Index;
  lastCommand: Index;
  /** The group time of `lastCommand`. */
  time: number | null;
}

/** About 136 years. It bounds the entries that one command can need. */
const maxGapMs = 1000 * maxElapsedMs;

export class LeaderTime {
  readonly #init: LeaderTimeInit;
  #scanned: Scan = { term: 0, index: 0, lastCommand: 0, time: null };
  /** The last reading of an earlier leader, which may have been running for longer than this member. */
  inherited: LeaderReading | null = null;
  #carried: readonly CarriedTime[];

  constructor(init: LeaderTimeInit) {
    this.#init = init;
    this.#carried = init.carried ?? [];
  }

  /** The group time of the last command in the leader's log; null if there is none, or during a restore. */
  get lastTime(): number | null {
    const { raft, machine, applier } = this.#init;
    if (this.#scanned.term !== raft.term || this.#scanned.index <= applier.appliedIndex) {
      const { appliedIndex: index, lastCommand } = applier;
      this.#scanned = { term: raft.term, index, lastCommand, time: machine.time };
    }
    const scanned = this.#scanned;
    for (; scanned.index < raft.lastIndex; scanned.index++) {
      const entry = raft.entryAt(scanned.index + 1);
      if (entry === undefined) return null;
      if (entry.kind !== 'command') continue;
      scanned.lastCommand = entry.index;
      scanned.time = timeAfter(scanned.time, entry.data);
    }
    return scanned.time;
  }

  /**
   * Returns the milliseconds since `lastTime`. Only by the wall clock can they be negative, or exceed `maxElapsedMs`.
   * @param countedMs the interval by this member's own count
   */
  elapsed(countedMs: number): number {
    const { clock, followsWallClock } = this.#init;
    const lastTime = followsWallClock() ? this.lastTime : null;
    if (lastTime !== null) return Math.min(Math.floor(clock.wallTime()) - lastTime, maxGapMs);
    // After a later command, the inherited interval would expire what that command has started.
    if (this.inherited !== null && !this.isCurrent(this.inherited, this.lastTime)) this.inherited = null;
    const inheritedMs = this.inherited === null ? 0 : elapsedAt(this.inherited, clock.now());
    const carriedMs = this.#carried.length === 0 ? 0 : this.carriedSince(this.lastTime, this.#scanned.lastCommand);
    return Math.min(Math.max(countedMs, inheritedMs, carriedMs), maxElapsedMs);
  }

  /**
   * Returns whether no command has followed `reading`, given the group time of the last one. Equal times do not prove
   * that: the leader's clock may have stood still at zero, and a later leader may have counted nothing.
   */
  isCurrent(reading: LeaderReading, lastTime: number | null): boolean {
    const { raft } = this.#init;
    if (reading.lastTime !== lastTime || reading.elapsedMs === 0) return false;
    for (let index = raft.lastIndex; ; index--) {
      const entry = raft.entryAt(index);
      if (entry === undefined) return raft.lastTerm <= reading.term;
      if (entry.term <= reading.term) return true;
      if (entry.kind === 'command') return false;
    }
  }

  /** Continues a peer's measurement in place of the shorter ones from the same command. */
  carry(time: CarriedTime): void {
    if (time.index < this.#init.applier.lastCommand) return;
    this.#carried = [...this.#carried.filter(({ lastTime }) => lastTime !== time.lastTime), time];
  }

  /**
   * Returns the milliseconds since the command at `lastTime`, continuing the count of earlier replicas; else 0.
   * @param lastCommand its index, because an earlier command can have the same time
   */
  carriedSince(lastTime: number | null, lastCommand: Index = this.#init.applier.lastCommand): number {
    const { applier, clock } = this.#init;
    this.#carried = this.#carried.filter(({ index }) => index >= applier.lastCommand);
    const current = this.#carried.filter((time) => time.lastTime === lastTime && time.index >= lastCommand);
    return Math.max(0, ...current.map((time) => elapsedAt(time, clock.now())));
  }
}

function timeAfter(time: number | null, command: Uint8Array): number | null {
  try {
    const { elapsedMs, wallTime } = decodeHeader(command);
    return time === null ? wallTime : Math.min(time + elapsedMs, Number.MAX_SAFE_INTEGER);
  } catch {
    return time;
  }
}

/**
 * Returns the entries that must precede a command so that at most `maxElapsedMs` of an interval remain. Every release
 * counts the time of an entry without a payload, and otherwise ignores it.
 */
export function timeEntries(elapsedMs: number, wallTime: number, proposer: NodeId): LogCommand[] {
  if (elapsedMs <= maxElapsedMs) return [];
  const header = { elapsedMs: maxElapsedMs, wallTime, versionLimit: 1, proposer, session: sessionId('time', 0) };
  const entry = { sequence: 1, known: 0, payload: new Uint8Array(0), ...header };
  return Array.from({ length: Math.floor(elapsedMs / maxElapsedMs) }, () => entry);
}
