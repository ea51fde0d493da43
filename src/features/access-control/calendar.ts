/**
 * Maps group time to wall-clock time. Group time measures elapsed time only while the group is open (C6). This host
 * records the date of the last command so that, as leader, it can add the time during which the group was closed:
 *
 * - A server, or another log-only member, adds the time for which it had the group unloaded, so that locks and leases
 *   expire. It relies on its own clock alone, so it adds at most one day.
 * - Any leader adds the time that `takeOver` requires, if the clocks of all connected users other than readers, and at
 *   least two, show that no owner has acted for 30 days (P7). One wrong clock can delay a takeover, but cannot permit
 *   one.
 */
import type { Clock } from '../../clock.ts';
import type { NodeId } from '../../core/types.ts';
import { hostOf, type InviteId, type PersonId } from '../../ids.ts';
import { proposalIn } from '../../machine/log/command-ids.ts';
import type { MissedTime } from './member/command-gate.ts';
import type { Member } from '../../member/member.ts';
import type { UserRecord } from './table/records.ts';
import type { AccessTable } from './table/access-table.ts';
import type { GroupTimes, TimeAnchor } from '../../storage/group-times.ts';
import type { WriteOptions } from '../../storage/storage.ts';
import { InviteDeadlines } from './invite-deadlines.ts';

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;
/**
 * The owner inactivity after which an editor may take over: 30 days (P7), plus a margin for the difference between
 * `Member.time` and the timestamp that the leader assigns.
 */
const takeOverMs = 30 * dayMs + minuteMs;
/** The delay before changed `GroupTimes` are written. If a crash loses that write, the group only counts less time. */
const saveAfterMs = 2000;
/** How far a command's date may be from what an anchor predicts. At half of this, a new anchor is stored at once. */
const confirmedWithinMs = 1000;

/** Returns whether the group time and the date have advanced equally between two anchors, to within `toleranceMs`. */
const isInStep = (from: TimeAnchor, to: TimeAnchor, toleranceMs: number): boolean =>
  Math.abs(to.wallTime - from.wallTime - (to.time - from.time)) <= toleranceMs;

export interface CalendarInit {
  readonly clock: Pick<Clock, 'now' | 'wallTime' | 'after'>;
  readonly isServer: boolean;
  readonly member: () => Pick<Member<unknown, never, unknown>, 'role' | 'time' | 'lastCommandAt' | 'clocks'>;
  /** Returns the access-control table of `member()`. */
  readonly table: () => AccessTable | null;
  /** In a group with `due`, returns the leader's wall-clock time in the last applied command; otherwise null. */
  readonly stampedAt?: () => number | null;
  readonly stored: GroupTimes | undefined;
  readonly save: (times: GroupTimes, options?: WriteOptions) => Promise<void>;
}

/** See `CalendarInit.stampedAt`. */
export function stampedAtIn({ components }: Pick<Member<unknown, never, unknown>, 'components'>): number | null {
  const { raft, machine, applier } = components;
  const entry = machine.running.isDueEnabled ? raft.entryAt(applier.lastCommand) : undefined;
  return (entry && proposalIn(entry))?.wallTime ?? null;
}

export class Calendar implements MissedTime {
  readonly #init: CalendarInit;
  readonly #deadlines: InviteDeadlines;
  #lastCommand: TimeAnchor | null;
  #savedCommand: TimeAnchor | null;
  #lastOwnerCommand: TimeAnchor | null;
  /**
   * Milliseconds from the last command until this host opened the group. Reset to 0 by the next command. Only a
   * log-only member records the last command, so this is 0 in a browser.
   */
  #closedMs: number;
  #owners: { readonly table: AccessTable; readonly changes: number; readonly ids: readonly PersonId[] } | null = null;
  /** For each part with unsaved changes, the monotonic time at which it must be saved. */
  readonly #saveAt = new Map<keyof GroupTimes, number>();
  #cancelSave: (() => void) | null = null;
  #isClosed = false;

  constructor(init: CalendarInit) {
    const { clock, stored } = init;
    this.#init = init;
    this.#deadlines = new InviteDeadlines(clock, stored?.inviteDeadlines ?? []);
    this.#lastCommand = stored?.lastCommand ?? null;
    this.#savedCommand = this.#lastCommand;
    this.#lastOwnerCommand = stored?.lastOwnerCommand ?? null;
    this.#closedMs = this.#lastCommand === null ? 0 : Math.max(0, clock.wallTime() - this.#lastCommand.wallTime);
  }

  /** Returns whether the invite's lifetime has run out on this host. See `InviteDeadlines`. */
  hasExpired(invite: InviteId): boolean {
    return this.#deadlines.hasExpired(invite);
  }

  /**
   * Updates the time anchors and invite deadlines from the member's applied state. Called after each change of the
   * member.
   * @param isSettled whether the whole log is applied. If false, a time before the stored anchor is ignored, because it
   *   may come from log replay.
   */
  update(isSettled = false): void {
    const { clock, isServer, member } = this.#init;
    const { role, time, lastCommandAt } = member();
    const table = this.#init.table();
    if (time === null || lastCommandAt === null) return;
    const isOutdated = (anchor: TimeAnchor | null, now: number): boolean =>
      anchor === null || (isSettled ? anchor.time !== now : anchor.time < now);
    if (isServer && (isOutdated(this.#lastCommand, lastCommandAt) || this.#isLaterAtSameTime(lastCommandAt)))
      this.#anchorCommand(lastCommandAt);
    if (table?.isEnabled !== true) return;
    if (this.#deadlines.update(table, time, role === 'leader')) this.#saveSoon('inviteDeadlines');
    const owner = this.#lastActiveOwner(table);
    if (owner !== null && isOutdated(this.#lastOwnerCommand, owner.seen)) {
      // Use the latest of all clocks, so that a slow clock that is corrected later cannot make the owner look inactive.
      this.#anchorOwner(owner.seen, Math.max(owner.lastSeen, ...member().clocks.values()));
    } else if (this.#lastOwnerCommand !== null && this.#lastOwnerCommand.wallTime > clock.wallTime() + minuteMs) {
      // The anchor is in the future, so its clock may have been fast. Correct it with the clocks of two users.
      const { time: seen, wallTime } = this.#lastOwnerCommand;
      const latest = this.#clockRange(table)?.latest ?? wallTime;
      if (latest + minuteMs < wallTime) this.#anchorOwner(seen, latest);
    }
  }

  beforeCommand(): number {
    this.update(true);
    return Math.floor(Math.min(this.#closedMs, dayMs));
  }

  beforeTakeOver(proposer: NodeId): number {
    const closedMs = this.beforeCommand();
    const { time } = this.#init.member();
    const table = this.#init.table();
    const anchor = this.#lastOwnerCommand;
    const role = table?.authorOf(hostOf(proposer))?.role;
    const clocks = table && this.#clockRange(table);
    if (table === null || time === null || anchor === null || role === undefined || clocks === null) return closedMs;
    if (!table.rules.mayTakeOver({ role, silentMs: clocks.earliest - anchor.wallTime - minuteMs })) return closedMs;
    return Math.max(closedMs, takeOverMs - (time - anchor.time));
  }

  /**
   * Returns the earliest and latest wall clock of the connected members, excluding readers. Returns null unless these
   * clocks belong to at least two users.
   */
  #clockRange(table: AccessTable): { readonly earliest: number; readonly latest: number } | null {
    const witnesses = [...this.#init.member().clocks].flatMap(([id, wallTime]) => {
      const author = table.authorOf(hostOf(id));
      return author === null || author.role === 'reader' ? [] : [{ user: author.id, wallTime }];
    });
    if (new Set(witnesses.map(({ user }) => user)).size < 2) return null;
    const dates = witnesses.map(({ wallTime }) => wallTime);
    return { earliest: Math.min(...dates), latest: Math.max(...dates) };
  }

  #lastActiveOwner(table: AccessTable): UserRecord | null {
    const { changes } = table;
    if (this.#owners?.table !== table || this.#owners.changes !== changes) {
      this.#owners = { table, changes, ids: table.users.filter(({ role }) => role === 'owner').map(({ id }) => id) };
    }
    let last: UserRecord | null = null;
    for (const id of this.#owners.ids) {
      const owner = table.user(id);
      if (owner !== null && (last === null || owner.seen > last.seen)) last = owner;
    }
    return last;
  }

  /** A page that has just started to lead counts no time, so its command can have the group time of the anchor. */
  #isLaterAtSameTime(time: number): boolean {
    const anchor = this.#lastCommand;
    return this.#closedMs > 0 && anchor?.time === time && (this.#init.stampedAt?.() ?? 0) > anchor.wallTime + 1;
  }

  /**
   * Dates the last command. After a crash, the log is ahead of the stored anchor, and a deadline must not move by the
   * downtime. The command's own date counts then, if the anchor confirms it: a page with a wrong clock may have led.
   */
  #anchorCommand(time: number): void {
    const previous = this.#lastCommand;
    const stampedAt = this.#init.stampedAt?.() ?? null;
    const mayBeReplayed = previous !== null && this.#closedMs > 0;
    if (mayBeReplayed && stampedAt !== null && isInStep(previous, { time, wallTime: stampedAt }, confirmedWithinMs)) {
      const passedMs = Math.max(0, stampedAt - previous.wallTime);
      this.#lastCommand = { time, wallTime: dateOf(previous.wallTime + passedMs) };
      this.#closedMs = Math.max(0, this.#closedMs - passedMs);
    } else {
      this.#lastCommand = { time, wallTime: dateOf(this.#init.clock.wallTime()) };
      this.#closedMs = 0;
    }
    const canBeConfirmed =
      this.#savedCommand !== null && isInStep(this.#savedCommand, this.#lastCommand, confirmedWithinMs / 2);
    if (stampedAt === null || canBeConfirmed) this.#saveSoon('lastCommand');
    else if (!this.#isClosed) this.#save();
  }

  #anchorOwner(time: number, wallTime: number): void {
    this.#lastOwnerCommand = { time, wallTime: dateOf(wallTime) };
    this.#saveSoon('lastOwnerCommand');
  }

  /**
   * Schedules a write. An anchor is saved only once it has stopped changing, because the next command would outdate
   * it. A busy group thus has no synced writes apart from those of its log.
   */
  #saveSoon(part: keyof GroupTimes): void {
    if (this.#isClosed || (part === 'inviteDeadlines' && this.#saveAt.has(part))) return;
    this.#saveAt.set(part, this.#init.clock.now() + saveAfterMs);
    if (this.#cancelSave === null) this.#saveIfDue();
  }

  #saveIfDue(): void {
    const { clock } = this.#init;
    const waitMs = Math.round(Math.min(...this.#saveAt.values()) - clock.now());
    // The owner's anchor is a hint (D19): if it is lost, `update` dates the command again, delaying a takeover.
    const isRelaxed = this.#saveAt.size === 1 && this.#saveAt.has('lastOwnerCommand');
    if (waitMs > 0) this.#cancelSave = clock.after(waitMs, () => this.#saveIfDue());
    else this.#save({ isRelaxed });
  }

  #save(options?: WriteOptions): void {
    this.#cancelSave?.();
    this.#cancelSave = null;
    this.#saveAt.clear();
    this.#savedCommand = this.#lastCommand;
    const anchors = { lastCommand: this.#lastCommand, lastOwnerCommand: this.#lastOwnerCommand };
    // Ignore a failed write: it has the same effect as a crash before the write.
    this.#init.save({ ...anchors, inviteDeadlines: this.#deadlines.stored }, options).catch(() => undefined);
  }

  close(): void {
    // Save running deadlines again, because the wall clock may have been adjusted since they were written.
    if (!this.#isClosed && (this.#cancelSave !== null || this.#deadlines.isRunning)) this.#save();
    this.#isClosed = true;
  }
}

/** Rounds a wall-clock time up to a non-negative safe integer, which is what the stores accept. */
const dateOf = (wallTime: number): number => Math.min(Math.max(0, Math.ceil(wallTime)), Number.MAX_SAFE_INTEGER);
