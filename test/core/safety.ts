/**
 * Checks the safety properties of figure 3 of the Raft paper across a cluster, and the checks of `disk-checker.ts`.
 * Tests run the checks after every step, and most steps change no log, so only the logs that changed are compared
 * again. An error's message names the property before its colon.
 */
import { fail } from 'node:assert';
import type { RaftInit } from '../../src/core/raft.ts';
import { type Rules, standardRules } from '../../src/core/safety-rules.ts';
import type { Entry, Index, NodeId, Term } from '../../src/core/types.ts';
import { failureOf, firstSeeds, type MutantRuns } from '../pinned-seeds.ts';
import type { Cluster, Member } from './cluster.ts';
import { DiskChecker } from './disk-checker.ts';

/** The `offers` of a cluster in which every member asks for commit offers, and every learner can be a second copy. */
export const allAsk: Pick<RaftInit, 'offerRequests'> = {
  offerRequests: { asksForOffers: () => true, isRecoverySource: () => true },
};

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
  /** The whole log. Committed entries stand for its compacted part. */
  log: readonly Entry[];
  commit: Index;
  /** The member's list of applied entries. It grows, or a restart or a snapshot replaces it. */
  applied: readonly Entry[];
  /** The number of entries in `applied` that were already checked. */
  appliedCount: number;
  /** The term in which the member was leader, if it was. */
  ledTerm: Term | null;
}

function hasLog({ raft }: Member, log: readonly Entry[]): boolean {
  if (raft.lastIndex !== log.length) return false;
  if (raft.lastTerm !== (log.at(-1)?.term ?? 0)) return false;
  for (let i = raft.startIndex; i < log.length; i++) if (raft.entryAt(i + 1) !== log[i]) return false;
  return true;
}

export class SafetyChecker {
  readonly #cluster: Cluster;
  readonly #disks: DiskChecker;
  readonly #leaders: Map<Term, NodeId> = new Map();
  /** Every entry that any member has considered committed. */
  readonly #committed: Entry[] = [];
  /** The highest term in which a member was the first to commit an entry. */
  #commitTerm: Term = 0;
  /** The highest index that the trace has reported as committed. */
  #tracedCommit: Index = 0;
  /** The members that committed an index before their leader did, and whose copies are not counted yet. */
  readonly #early: { readonly member: NodeId; readonly index: Index }[] = [];
  readonly #examined: Map<Member, Examined> = new Map();
  #seen = 0;
  earlyCommits = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#disks = new DiskChecker(cluster, this.#committed);
  }

  /** The highest index that any member has committed. */
  get commits(): number {
    return this.#committed.length;
  }

  /** @param changed the members that have taken a step since the last check */
  check(changed: readonly Member[] = [...this.#cluster.members.values()]): void {
    this.#readTrace();
    for (const member of changed) this.#recordCommits(member);
    for (const member of changed) {
      this.#checkLog(member);
      this.#stateMachineSafety(member);
    }
    for (const member of this.#cluster.members.values()) this.#leaderCompleteness(member);
    for (const { member, index } of this.#early.splice(0)) {
      this.#disks.checkCopies(index, member, this.#leaders.get(this.#committed[index - 1]?.term ?? 0));
      this.earlyCommits++;
    }
    this.#disks.checkElections();
  }

  #examinedOf(member: Member): Examined {
    const known = this.#examined.get(member);
    if (known !== undefined) return known;
    const examined = { log: [], commit: 0, applied: [], appliedCount: 0, ledTerm: null };
    this.#examined.set(member, examined);
    return examined;
  }

  #readTrace(): void {
    const { trace } = this.#cluster;
    for (; this.#seen < trace.length; this.#seen++) {
      const event = trace[this.#seen];
      if (event === undefined) continue;
      const { term, commit } = event.state;
      if (event.name === 'BecomeLeader') {
        if (this.#leaders.has(term)) fail(`two leaders: in term ${term}`);
        this.#leaders.set(term, event.node);
      } else if (event.name === 'Commit') {
        const first = Math.max(this.#tracedCommit, this.commits) + 1;
        if (event.role !== 'leader') {
          for (let index = first; index <= commit; index++) this.#early.push({ member: event.node, index });
        }
        this.#tracedCommit = Math.max(this.#tracedCommit, commit);
      } else if ('message' in event && event.message.kind === 'TimeoutNow' && event.message.from === event.node) {
        this.#disks.recordVote(event.message);
      }
    }
  }

  #recordCommits(member: Member): void {
    const { id, raft } = member;
    const examined = this.#examinedOf(member);
    for (let i = Math.max(examined.commit, raft.startIndex); i < raft.commit; i++) {
      const entry = raft.entryAt(i + 1) ?? fail(`a commit beyond the log: ${id} at ${i + 1}`);
      if (i === this.commits) {
        this.#committed.push(entry);
        this.#commitTerm = Math.max(this.#commitTerm, raft.term);
      }
      if (!same(this.#committed[i], entry)) fail(`two members committed different entries: ${id} at ${i + 1}`);
    }
    examined.commit = raft.commit;
  }

  /** Checks that leaders only append, and the Log Matching Property. */
  #checkLog(member: Member): void {
    const { id, raft } = member;
    const examined = this.#examinedOf(member);
    const { log: before, ledTerm } = examined;
    examined.ledTerm = raft.role === 'leader' ? raft.term : null;
    if (hasLog(member, before)) return;
    const log = [...this.#committed.slice(0, raft.startIndex), ...member.entries];
    examined.log = log;
    if (ledTerm !== null && ledTerm === examined.ledTerm && !before.every((entry, i) => same(log[i], entry))) {
      fail(`a leader rewrote its log: ${id} in term ${ledTerm}`);
    }
    for (const { log: other } of this.#examined.values()) {
      let i = Math.min(log.length, other.length) - 1;
      while (i >= 0 && log[i]?.term !== other[i]?.term) i--;
      for (; i >= 0; i--) if (!same(log[i], other[i])) fail(`two logs differ before an equal term: at ${i + 1}`);
    }
  }

  #stateMachineSafety(member: Member): void {
    const { id, applied } = member;
    const examined = this.#examinedOf(member);
    for (let i = examined.applied === applied ? examined.appliedCount : 0; i < applied.length; i++) {
      if (applied[i]?.index !== i + 1 || !same(this.#committed[i], applied[i])) {
        fail(`two members applied different entries: ${id} at ${i + 1}`);
      }
    }
    examined.applied = applied;
    examined.appliedCount = applied.length;
  }

  /** By the Log Matching Property, a leader that has the last committed entry has all of them. */
  #leaderCompleteness(member: Member): void {
    const { log, ledTerm } = this.#examinedOf(member);
    if (ledTerm === null || ledTerm < this.#commitTerm) return;
    if (!same(log[this.commits - 1], this.#committed.at(-1))) {
      fail(`a leader lacks a committed entry: ${member.id} at ${this.commits}`);
    }
  }
}
