/**
 * The model of the plan `receipts`: what each author was shown, and the events that excuse the loss of a result. It
 * knows only what users and operators could observe, and nothing about receipts.
 */
import type { Report } from '../report.ts';
import { describeFork, type Engine, type Marks, startsWith } from './rules.ts';

/** A browser's user, or the backend. */
export interface Author {
  readonly name: string;
  readonly engine: Engine;
}

export interface Result {
  readonly author: Author;
  readonly engine: Engine;
  readonly id: string;
  readonly proposedAt: number;
  readonly at: number;
  /** Null for a rejection or an upgrade, which competes with other results but is not checked. */
  readonly shown: Marks | null;
}

export type Excuse = 'accident' | 'race' | 'backend' | 'accepted' | 'rolled back';

export interface Loss extends Result {
  readonly shown: Marks;
  readonly excuse: Excuse;
}

/** A crash, a freeze or a loss of the network. */
export interface Accident {
  /** Null for the server. */
  readonly victim: Author | null;
  /** The longest time for which only the victim may have known of a result, whoever its author is. */
  readonly heldMs: number;
}

/** Exceeds a round trip between any two members, through a primary tab and with its writes. */
export const tripMs = 400;

/** For how long a leader holds a receipt, and a page without any link has not stored its digest. */
export const heldMs = { page: 1000, server: 2500, alone: 4000 };

export class Results {
  readonly #report: Report;
  readonly #now: () => number;
  #results: Result[] = [];
  readonly #accidents: (Accident & { readonly at: number })[] = [];
  readonly #stops: { readonly author: Author; readonly at: number }[] = [];
  readonly #excused = new Map<Result, Excuse>();
  /** The results that were lost with an excuse. */
  readonly losses: Loss[] = [];
  /** Set in a backend's group, where its state wins. */
  backend: Author | null = null;

  constructor(report: Report, now: () => number) {
    this.#report = report;
    this.#now = now;
  }

  add(author: Author, id: string, shown: Marks | null, proposedAt: number = this.#now()): void {
    this.#results.push({ author, engine: author.engine, id, proposedAt, at: this.#now(), shown });
    if (shown !== null) this.#report.count('write acknowledged');
  }

  accident(accident: Accident): void {
    this.#accidents.push({ ...accident, at: this.#now() });
  }

  /** Records that a tab of the author has stopped. */
  stopped(author: Author): void {
    this.#stops.push({ author, at: this.#now() });
  }

  /** Records that somebody has decided to give up the results since a time. */
  giveUp(since: number, excuse: Excuse): void {
    for (const result of this.#results) if (result.at >= since) this.#excused.set(result, excuse);
  }

  #hasAccident({ author, at }: Result): boolean {
    return this.#accidents.some(
      (accident) =>
        (accident.victim === author || accident.victim === null || accident.heldMs > 0) &&
        at - tripMs <= accident.at &&
        accident.at <= at + accident.heldMs + tripMs,
    );
  }

  /** Returns whether the result has raced with an earlier one, whose author an accident had delayed until just then. */
  #isOvertaken({ author, at }: Result): boolean {
    const isAtOnce = this.#stops.some((stop) => stop.author === author && at <= stop.at && stop.at <= at + tripMs);
    const rival = this.#results.findLast((other) => other.author !== author && other.at < at);
    return isAtOnce && rival !== undefined && this.#hasAccident(rival);
  }

  #excuseOf(result: Result): Excuse | undefined {
    const { author, proposedAt, at } = result;
    // A command can be in the log long before its result, while the group lacks a quorum.
    const isRival = (other: Result): boolean =>
      other.author !== author && [proposedAt, at].some((time) => Math.abs(other.at - time) <= tripMs);
    if (this.#excused.has(result)) return this.#excused.get(result);
    if (this.#hasAccident(result)) return 'accident';
    if (author === this.backend) return undefined;
    if (this.#results.some(isRival) || this.#isOvertaken(result)) return 'race';
    return this.backend === null ? undefined : 'backend';
  }

  /** Fails the run if the group's state lacks a result without an excuse. Returns each lost result once. */
  check(marks: Marks): readonly Loss[] {
    const losses: Loss[] = [];
    for (const result of this.#results) {
      const { author, id, shown } = result;
      if (shown === null) continue;
      const excuse = this.#excuseOf(result);
      if (startsWith(marks, shown)) {
        this.#report.count(excuse === undefined ? 'protected result' : 'exposed result that stays');
      } else if (excuse === undefined) {
        this.#report.fail('durability', `${author.name} was shown ${id} as saved: ${describeFork(shown, marks)}`);
      } else {
        this.#report.tell(`${author.name} has lost ${id} (${excuse}): ${describeFork(shown, marks)}`);
        this.#report.count(`result lost: ${excuse}`);
        losses.push({ ...result, shown, excuse });
      }
    }
    // Everybody has seen this state, so no earlier accident or race excuses a later loss.
    const last = this.#results.findLast(({ shown }) => shown !== null && startsWith(marks, shown));
    this.#results = last === undefined ? [] : [{ ...last, proposedAt: -Infinity, at: this.#now() - heldMs.alone }];
    this.#accidents.length = 0;
    this.losses.push(...losses);
    return losses;
  }
}
