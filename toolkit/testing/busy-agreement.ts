/** For `Cluster.untilConverged` in chaos tests: decides that members agree although commands are always in flight. */
import type { Index } from '../../src/core/types.ts';
import type { GroupStatus } from '../../src/group/status.ts';
import { haveSameContent } from './difference.ts';
import { haltOf } from './disagreement.ts';

/** How long a chaos test waits for an instant without commands in flight, in milliseconds. */
export const quietWaitsMs = {
  /** While the application itself proposes commands. */
  application: 1000,
  /** Otherwise. The kit's clients pause often, and a shorter wait would change what a seed does. */
  clients: 10_000,
};

const readTimeoutMs = 5000;

export interface Reader {
  readonly name: string;
  read(options: { readonly timeoutMs: number }): Promise<unknown>;
}

export interface View {
  readonly applied: Index;
  readonly state: unknown;
}

export interface BusyAgreementInit<Member> {
  readonly members: readonly Member[];
  readonly viewOf: (member: Member) => Promise<View>;
  readonly now: () => number;
  readonly quietWaitMs: () => number;
}

/**
 * Busy members agree if all have caught up, none has halted, no two were last seen with different states at one index,
 * and a linearizable read succeeds on each. They first get time to become quiet, because that comparison is complete.
 */
export class BusyAgreement<Member extends Reader> {
  readonly #init: BusyAgreementInit<Member>;
  /** The commit index at the start, which every member must reach. */
  #target: Index | null = null;
  #caughtUp: { readonly at: number; readonly commit: Index } | null = null;
  /** The states that other members may still reach. */
  #seen: (View & { readonly name: string })[] = [];
  readonly #differingPairs = new Set<string>();

  constructor(init: BusyAgreementInit<Member>) {
    this.#init = init;
  }

  /** Call it repeatedly, with the members' current statuses. */
  async holds(statuses: readonly GroupStatus[]): Promise<boolean> {
    const { members, now, quietWaitMs } = this.#init;
    const commit = Math.max(...statuses.map(({ member }) => member.commit));
    const target = (this.#target ??= commit);
    if (statuses.some((status) => haltOf(status) !== null || status.member.applied < target)) return false;
    this.#caughtUp ??= { at: now(), commit };
    if (commit === this.#caughtUp.commit) return false;
    try {
      await this.#compareStates();
      if (this.#differingPairs.size > 0 || now() - this.#caughtUp.at < quietWaitMs()) return false;
      await Promise.all(members.map((member) => member.read({ timeoutMs: readTimeoutMs })));
      return true;
    } catch {
      // A member cannot answer yet. If that lasts, the wait times out and describes it.
      return false;
    }
  }

  async #compareStates(): Promise<void> {
    const { members, viewOf } = this.#init;
    const views = await Promise.all(members.map(async (member) => ({ ...(await viewOf(member)), name: member.name })));
    for (const view of views) {
      const atSameIndex = this.#seen.filter(({ applied }) => applied === view.applied);
      if (atSameIndex.some(({ name }) => name === view.name)) continue;
      for (const other of atSameIndex) {
        const pair = [view.name, other.name].sort().join(' ');
        if (haveSameContent(view.state, other.state)) this.#differingPairs.delete(pair);
        else this.#differingPairs.add(pair);
      }
      this.#seen.push(view);
    }
    const oldest = Math.min(...views.map(({ applied }) => applied));
    this.#seen = this.#seen.filter(({ applied }) => applied >= oldest);
  }
}
