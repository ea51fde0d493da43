/**
 * Checks the safety properties of figure 3 of the Raft paper across a cluster. Tests run the checks after every step,
 * and most steps change no log, so only the logs that changed are compared again.
 */
import type { RaftInit } from '../../src/core/raft.ts';
import { type Rules, standardRules } from '../../src/core/safety-rules.ts';
import type { Entry, NodeId, Term } from '../../src/core/types.ts';
import { failureOf, firstSeeds, type MutantRuns } from '../pinned-seeds.ts';
import type { Cluster, Member } from './cluster.ts';

/** The `offers` of a cluster in which every member asks for commit offers, and every learner can be a second copy. */
export const allAsk: Pick<RaftInit, 'offerRequests'> = {
  offerRequests: { asksForOffers: () => true, isRecoverySource: () => true },
};

export function demand(holds: boolean, what: string): void {
  if (!holds) throw new Error(what);
}

/** Returns the runs of a random schedule with a broken rule, which count as detected if their error matches `wrong`. */
export function withBrokenRule(
  run: (seed: number, rules: Rules) => unknown,
  broken: Partial<Rules>,
  wrong?: RegExp,
): MutantRuns {
  return {
    detects: async (seed) => (wrong ?? /./).test(await failureOf(() => run(seed, { ...standardRules, ...broken }))),
    passes: async (seed) => (await failureOf(() => run(seed, standardRules))) === '',
    candidates: firstSeeds(600),
  };
}

/** Returns true if two entries have the same term, kind and data. */
export const same = (one: Entry | undefined, other: Entry | undefined): boolean =>
  one === other ||
  (one?.term === other?.term && one?.kind === other?.kind && String(one?.data) === String(other?.data));

/** The state of a member at the last check. */
interface Examined {
  log: readonly Entry[];
  /** The member's list of applied entries. It grows, or a restart or a snapshot replaces it. */
  applied: readonly Entry[];
  /** The number of entries in `applied` that were already checked. */
  appliedCount: number;
}

function hasLog({ raft }: Member, log: readonly Entry[]): boolean {
  return raft.lastIndex === log.length && log.every((entry, i) => raft.entryAt(i + 1) === entry);
}

export class SafetyChecker {
  readonly #cluster: Cluster;
  readonly #leaders: Map<Term, NodeId> = new Map();
  readonly #committed: Entry[] = [];
  /** The log of each leader at the last check, to verify that leaders only append. */
  readonly #leaderLogs: Map<string, readonly Entry[]> = new Map();
  readonly #examined: Map<string, Examined> = new Map();
  /** The last leader log verified to contain all committed entries, and the number of those entries. */
  #complete: { readonly log: readonly Entry[]; readonly count: number } = { log: [], count: 0 };
  #seen = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get commits(): number {
    return this.#committed.length;
  }

  get leaderChanges(): number {
    return this.#leaders.size;
  }

  check(): void {
    this.#electionSafety();
    const changed = this.#changedLogs();
    this.#leadersOnlyAppend();
    this.#logMatching(changed);
    this.#stateMachineSafety();
    this.#leaderCompleteness();
  }

  #electionSafety(): void {
    const { trace } = this.#cluster;
    for (; this.#seen < trace.length; this.#seen++) {
      const event = trace[this.#seen];
      if (event?.name !== 'BecomeLeader') continue;
      demand(!this.#leaders.has(event.state.term), `term ${event.state.term} has two leaders`);
      this.#leaders.set(event.state.term, event.node);
    }
  }

  #changedLogs(): Set<readonly Entry[]> {
    const changed: Set<readonly Entry[]> = new Set();
    for (const [name, member] of this.#cluster.members) {
      let examined = this.#examined.get(name);
      if (examined === undefined) {
        examined = { log: [], applied: [], appliedCount: 0 };
        this.#examined.set(name, examined);
      }
      if (hasLog(member, examined.log)) continue;
      examined.log = member.entries;
      changed.add(examined.log);
    }
    return changed;
  }

  #leadersOnlyAppend(): void {
    for (const [name, { log }] of this.#examined) {
      const { role, term } = this.#cluster.member(name).raft;
      if (role !== 'leader') continue;
      const before = this.#leaderLogs.get(`${name} ${term}`) ?? [];
      if (before === log) continue;
      demand(
        before.every((entry, i) => log[i] === entry),
        `${name} rewrote its log while it led term ${term}`,
      );
      this.#leaderLogs.set(`${name} ${term}`, log);
    }
  }

  #logMatching(changed: ReadonlySet<readonly Entry[]>): void {
    for (const one of changed) {
      for (const { log: other } of this.#examined.values()) {
        let i = Math.min(one.length, other.length) - 1;
        while (i >= 0 && one[i]?.term !== other[i]?.term) i--;
        for (; i >= 0; i--) demand(same(one[i], other[i]), `two logs differ at ${i + 1}, before an equal term`);
      }
    }
  }

  #stateMachineSafety(): void {
    for (const [name, examined] of this.#examined) {
      const { applied } = this.#cluster.member(name);
      if (examined.applied !== applied) Object.assign(examined, { applied, appliedCount: 0 });
      for (let i = examined.appliedCount; i < applied.length; i++) {
        const entry = applied[i];
        demand(entry?.index === i + 1, `${name} applied ${entry?.index} at ${i + 1}`);
        if (entry !== undefined) this.#committed[i] ??= entry;
        demand(same(this.#committed[i], entry), `two members applied different entries at ${i + 1}`);
      }
      examined.appliedCount = applied.length;
    }
  }

  #leaderCompleteness(): void {
    const name = this.#cluster.leader;
    const newest = Math.max(0, ...[...this.#cluster.members.values()].map(({ raft }) => raft.term));
    if (name === undefined || this.#cluster.member(name).raft.term < newest) return;
    const { log = [] } = this.#examined.get(name) ?? {};
    const count = this.#committed.length;
    if (this.#complete.log === log && this.#complete.count === count) return;
    this.#committed.forEach((entry, i) => demand(same(log[i], entry), `leader ${name} lacks committed entry ${i + 1}`));
    this.#complete = { log, count };
  }
}
