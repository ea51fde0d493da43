/**
 * Plays the user activity of a plan: users open and hide the page, suspend the computer, and close the page or crash.
 * Each has a browser whose store persists between visits. New users request to join, as `host/joining.ts` does for real
 * pages.
 */
import { isMember } from '../../../src/core/configuration.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { visiblePage } from '../../../src/member/peer-reports.ts';
import type { Presence, PresenceChange } from '../user-habits.ts';
import type { AnyGroup, AnyProcess } from './fault-context.ts';

/** The retry interval of a join request, in milliseconds. */
const askEveryMs = 1_000;

/** One in this many browsers is a phone. */
const phones = 5;

export class Visitors {
  readonly #group: AnyGroup;
  /** For each user, the process that runs the current member of that user's browser. */
  readonly #pages: Map<number, AnyProcess> = new Map();
  readonly #asleep: Set<AnyProcess> = new Set();
  /** Observers: pages that were not admitted to the configuration, because it has reached its member limit. */
  readonly #observers: Set<AnyProcess> = new Set();
  #members = 0;
  #isOver = false;

  /** Schedules the presence changes. The first user to arrive runs the group's initial member. */
  constructor(group: AnyGroup, changes: readonly PresenceChange[]) {
    this.#group = group;
    const [first] = changes;
    const [founder] = group.processes;
    if (first === undefined || founder === undefined) return;
    this.#pages.set(first.user, founder);
    for (const change of changes) {
      group.queue.after(1_000 * (change.at - first.at), () => {
        if (!this.#isOver) this.#changed(change);
      });
    }
  }

  #changed({ user, presence }: PresenceChange): void {
    const page = this.#pages.get(user);
    this.#group.watcher.hash.text(`${user} ${presence}`);
    if (page !== undefined && presence !== 'looking') this.#group.watcher.note(`${page.name} is ${presence}`);
    if (presence === 'looking' || presence === 'hidden') this.#open(user, presence);
    else if (page?.isRunning !== true) return;
    else if (presence === 'asleep') this.#sleep(page);
    else this.#close(page, presence);
  }

  #open(user: number, presence: Presence): void {
    let page = this.#pages.get(user);
    // A browser whose member was removed rejoins as a new member.
    if (page === undefined || page.isGone) {
      page = this.#group.addProcess(`v${user}-${++this.#members}`);
      this.#pages.set(user, page);
    }
    page.page = { isHidden: presence === 'hidden', isPhone: user % phones === 0 };
    this.#wake(page);
    if (page.isRunning) return;
    page.isAway = false;
    this.#observers.delete(page);
    page.start();
    this.#join(page);
  }

  #sleep(page: AnyProcess): void {
    page.freeze();
    this.#asleep.add(page);
    this.#group.network.suspend(page);
  }

  #wake(page: AnyProcess): void {
    if (!this.#asleep.delete(page)) return;
    page.thaw();
    this.#group.network.resume(page);
  }

  #close(page: AnyProcess, presence: Presence): void {
    this.#wake(page);
    const reached = (pending: number): number => pending;
    if (presence === 'left') page.leave({ reached });
    else page.crash({ reached, isAnnounced: false });
    page.isAway = true;
  }

  /** Retries a join request with the leader until the page is a member, or the configuration is full. */
  #join(page: AnyProcess): void {
    const { crashes } = page;
    this.#group.queue.after(askEveryMs, () => {
      const { member, raft } = page;
      if (page.crashes !== crashes || page.isAway || this.#observers.has(page)) return;
      if (member === null || raft === null || this.#asleep.has(page)) {
        this.#join(page);
        return;
      }
      if (isMember(raft.configuration, page.id) || member.exclusion !== null) return;
      const { leader } = this.#group;
      if (leader?.linked.has(page.id) === true) {
        leader.run(() => {
          if (leader.member?.stopped === null && !leader.member.admit(page.id, 'learner')) this.#observers.add(page);
        });
      }
      this.#join(page);
    });
  }

  /** Returns whether a member's page is open and its computer is awake. */
  isHere(id: NodeId): boolean {
    const page = this.#group.process(id);
    return page?.isRunning === true && !this.#asleep.has(page);
  }

  /**
   * Ends the simulated day: wakes all suspended pages, and allows voters to restart. Other closed pages stay closed.
   */
  gather(): void {
    this.#isOver = true;
    for (const page of [...this.#asleep]) this.#wake(page);
    const { voters = [], outgoing = [] } = this.#group.watcher.invariants.configuration ?? {};
    for (const page of this.#group.processes) {
      if ([...voters, ...outgoing].includes(page.id)) page.isAway = false;
      page.page = visiblePage;
    }
  }
}
