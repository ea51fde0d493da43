/**
 * Checks a follower that commits an entry before any leader has (R28, W9). The check reads the disks and what the
 * members have declared to each other. It looks neither at the offer nor at the leader's counts.
 */
import { isOnlyVoter } from '../../../src/core/configuration.ts';
import { isQuorum } from '../../../src/core/quorum.ts';
import { isPair } from '../../../src/core/two-voters.ts';
import type { Configuration, Index, NodeId, Term } from '../../../src/core/types.ts';
import type { DiskView } from '../../world/sim-disk.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import type { EarlyCommitCounts } from './probes.ts';
import type { Fail } from './violation.ts';

export interface EarlyCommit {
  readonly follower: MemberRun;
  /** The follower's current term, and the instance that was elected in it. */
  readonly term: Term;
  readonly leader: MemberRun | undefined;
  readonly index: Index;
  /** All configurations that any member has applied, oldest first. */
  readonly configurations: readonly Configuration[];
}

export class EarlyCommitChecker {
  readonly counts: EarlyCommitCounts = { 'early-commit': 0, 'early-commit-by-learner': 0 };
  readonly #fail: Fail;
  readonly #diskOf: (id: NodeId) => DiskView | null;

  constructor(fail: Fail, diskOf: (id: NodeId) => DiskView | null) {
    this.#fail = fail;
    this.#diskOf = diskOf;
  }

  /** Returns false, and checks nothing, if the follower has not asked its leader for offers. */
  accepts({ follower, term, leader, index, configurations }: EarlyCommit): boolean {
    const { id, raft } = follower;
    const configuration = configurations.at(-1);
    if (configuration === undefined || leader?.askingPeers.has(id) !== true) return false;
    const commits = `${id} commits ${index} before its leader`;
    const entryTerm = raft.entryAt(index)?.term;
    if (entryTerm !== term) this.#fail('S4', `${commits} of term ${term}, but the entry has term ${String(entryTerm)}`);
    // The newest configuration decides only about the entries before the next change.
    for (let i = Math.max(configuration.version, raft.appliedIndex) + 1; i <= index; i++) {
      if (raft.entryAt(i)?.kind !== 'configuration') continue;
      this.#fail('S6', `${commits}, although nobody has applied the membership change at ${i}`);
    }
    const holds = (member: NodeId): boolean => this.#diskOf(member)?.termAt(index) === entryTerm;
    if (isQuorum(configuration, holds)) {
      this.counts['early-commit']++;
      return true;
    }
    const fault = this.#secondCopyFault(id, leader, configurations, holds);
    if (fault !== null) this.#fail('S6', `${commits}, but it is not on the disks of a quorum, and ${fault}`);
    this.counts['early-commit-by-learner']++;
    return true;
  }

  /** Returns why the copies of the leader and of `id` are not enough under W9; null if they are. */
  #secondCopyFault(
    id: NodeId,
    leader: MemberRun,
    configurations: readonly Configuration[],
    holds: (member: NodeId) => boolean,
  ): string | null {
    const configuration = configurations.at(-1);
    if (configuration === undefined || !isPair(configuration) || !configuration.voters.includes(leader.id)) {
      return `${leader.id} is not one of two voters`;
    }
    if (!leader.home.isServer) return `${leader.id} is no server`;
    if (!holds(leader.id) || !holds(id)) return `not on those of both ${leader.id} and ${id}`;
    if (!configuration.learners.includes(id) || configuration.readers.includes(id)) {
      return `${id} is no learner with write access`;
    }
    if (leader.askingPeers.get(id) === 'guest') return `${id} is a guest`;
    return this.#isPairConfirmed(leader.id, configurations) ? null : 'the other voter may not know that there are two';
  }

  /** Returns whether the other voter of a pair can no longer be elected under an earlier configuration (W1). */
  #isPairConfirmed(leader: NodeId, configurations: readonly Configuration[]): boolean {
    const last = configurations.findLastIndex((configuration) => !isPair(configuration));
    const before = configurations[last];
    const firstPair = configurations[last + 1];
    if (before === undefined || firstPair === undefined || isOnlyVoter(before, leader)) return true;
    return firstPair.voters.every((voter) => {
      const disk = this.#diskOf(voter);
      const knownCommit = disk === null ? 0 : Math.max(disk.hardState.commit, disk.start.index);
      return voter === leader || knownCommit >= firstPair.version;
    });
  }
}
